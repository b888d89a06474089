# How does it take uploads? A form with a file, which is found beside the plan and held once for
# all VUs. `body: {file: ..}` sends one without a form.
base_url: ${env.BASE_URL:-demo}

workflows:
  upload:
    executor: constant-vus
    vus: 5
    duration: ${env.DURATION:-10s}
    flow:
      - post: /upload
        multipart:
          title: "import ${iteration}"
          sheet: {file: users.csv, type: text/csv, filename: "${uuid()}.csv"}
        expect: {status: 201}
      - think: 200ms

thresholds:
  http_req_failed: ["rate==0"]
  http_req_sending: ["p(95)<1000"]
