# Users with sessions, against the shop inside the process: each signs in once, is redirected to its
# account, and goes on with its own cookie and its own row.
name: login
base_url: demo

data:
  users: {csv: users.csv, order: per_vu}

workflows:
  customers:
    executor: constant-vus
    vus: 5
    duration: ${env.DURATION:-5s}
    headers: {Accept: application/json}
    on_start:
      - name: sign in
        post: /signin
        form: {user: "${users.user}"}
        capture: {id: $.user}
        expect: {status: 200}
    flow:
      - {name: account, get: /account, expect: {status: 200, body: user}}
      - {name: item, get: "/items/${users.item}"}
      - {think: 100ms..500ms}

thresholds:
  http_req_failed: ["rate==0"]
  "http_reqs{step:sign in}": ["count==10"]
