# Does it get over a rush? Fifty times the usual rate for a while, and then the usual one again,
# which has thresholds of its own.
base_url: ${env.BASE_URL:-demo}

workflows:
  rush:
    executor: ramping-arrival-rate
    start_rate: 20
    stages: ${env.STAGES:-20s:20, 2s:1000, 20s:1000, 2s:20}
    max_vus: 1000
    flow:
      - get: /items

  recovery:
    after: rush
    executor: constant-arrival-rate
    rate: 20/s
    duration: ${env.DURATION:-20s}
    max_vus: 100
    flow:
      - get: /items

thresholds:
  http_req_failed: ["rate<0.05"]
  http_req_duration{workflow:recovery}: ["p(95)<500"]
  http_req_failed{workflow:recovery}: ["rate==0"]
