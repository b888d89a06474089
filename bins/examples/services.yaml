# Does one service suffer while another is busy? Two workflows at the same time, each with its own
# target and its own thresholds.
workflows:
  catalog:
    base_url: ${env.CATALOG_URL:-demo}
    executor: constant-arrival-rate
    rate: 200/s
    duration: ${env.DURATION:-10s}
    max_vus: 200
    flow:
      - get: /items

  accounts:
    base_url: ${env.ACCOUNTS_URL:-demo}
    executor: constant-vus
    vus: 5
    duration: ${env.DURATION:-10s}
    flow:
      - {post: /login, json: {u: "user-${vu}"}}
      - think: 300ms

thresholds:
  http_req_duration{workflow:catalog}: ["p(95)<500"]
  http_req_duration{workflow:accounts}: ["p(95)<800"]
  http_req_failed: ["rate<0.01"]
