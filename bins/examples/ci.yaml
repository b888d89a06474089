# How do I stop a bad release? Any exit code but 0 fails the pipeline: 99 is a threshold, 111 a run
# that lacks load and proves nothing. `.github/actions/load-test` runs a plan for a pull request.
base_url: ${env.BASE_URL:-demo}
timeout: 5m

workflows:
  smoke:
    executor: constant-arrival-rate
    rate: 20/s
    duration: ${env.DURATION:-30s}
    max_vus: 50
    flow:
      - name: items
        get: /items
        timeout: 5s
        check: {lists some: json("$.total") > 0}

thresholds:
  # What is broken need not be waited for.
  http_req_failed: [{threshold: "rate<0.01", abort_on_fail: true, delay_abort_eval: 5s}]
  # From when a request was due: a target that stalls cannot hide behind those that never left.
  http_req_latency: ["p(95)<500"]
  checks: ["rate==1"]
