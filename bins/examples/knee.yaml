# At which rate does it give in? The rate rises until ten seconds in a row are slow or fail, which
# ends the run with exit code 99. The timeline of `--report knee.html` shows where that began.
base_url: ${env.BASE_URL:-demo}

workflows:
  climb:
    # Arrivals: VUs that wait for their answers would ease off just as the target gets slow.
    executor: ramping-arrival-rate
    start_rate: 10
    stages: ${env.STAGES:-5m:5000}
    pre_allocated_vus: 50
    max_vus: 2000
    flow:
      - {get: /items, timeout: 5s}

thresholds:
  # Over the whole run, the good minutes would hide the first bad seconds.
  http_req_duration: [{threshold: "p(95)<500", over: 10s, abort_on_fail: true}]
  http_req_failed: [{threshold: "rate<0.05", over: 10s, abort_on_fail: true}]
