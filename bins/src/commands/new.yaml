# yaml-language-server: $schema=hyperscale.schema.json

# Where paths lead: https://shop.example. `demo` is a small shop inside the process.
# `-e BASE_URL=..` on the command line goes before it.
base_url: ${env.BASE_URL:-demo}

# k6's scenarios. They run at the same time, unless one says `after: other`.
workflows:
  shop:
    # Users who ask again when they have their answer. For a rate that holds however slow
    # the answers are: `executor: constant-arrival-rate` with `rate: 100/s` and `max_vus`.
    # For ramps: `executor: ramping-vus` with `stages: [{duration: 30s, target: 50}]`.
    executor: constant-vus
    vus: 10
    duration: 10s

    # Once for each user. Cookies and what is captured here last.
    on_start:
      - post: /login
        json: {u: "user-${vu}"}
        capture: {token: $.token}

    # Again and again.
    flow:
      - get: /items
        capture: {item: "$.items[0].id"}
        # A check is counted, and fails no request.
        check: {has items: json("$.total") > 0}
      - think: 200ms..1s
      - post: /cart
        auth: {bearer: "${token}"}
        json: {item: "${item}"}
        # Any other status is a failed request.
        expect: {status: 201}

# If one does not hold, the exit code is 99. Times are milliseconds.
thresholds:
  http_req_failed: ["rate<0.01"]
  http_req_duration: ["p(95)<500"]
  checks: ["rate>0.99"]
