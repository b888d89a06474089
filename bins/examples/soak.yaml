# Does it stay well for hours? A steady rate, and thresholds that must hold of every minute: a leak
# shows in the last ones, and hardly in the whole.
base_url: ${env.BASE_URL:-demo}

workflows:
  steady:
    executor: constant-arrival-rate
    rate: 50/s
    duration: ${env.DURATION:-4h}
    max_vus: 200
    flow:
      - get: /items
      - {name: item, get: "/items/${random(1, 100)}"}

thresholds:
  http_req_duration: [{threshold: "p(95)<500", over: 1m}]
  http_req_failed: [{threshold: "rate<0.01", over: 1m}]
