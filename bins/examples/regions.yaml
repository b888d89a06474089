# How do I send from several regions? The rate is that of all together, they start at one instant,
# and percentiles are of all their requests: `hyperscale submit regions.yaml -e REGIONS=2 --watch`.
# `run` has one datacenter.
base_url: ${env.BASE_URL:-demo}

# So many, whichever are well. By name: [east, west]; with shares: {east: 3, west: 1}.
datacenters: ${env.REGIONS:-1}

workflows:
  everywhere:
    executor: constant-arrival-rate
    rate: 200/s
    duration: ${env.DURATION:-1m}
    max_vus: 200
    flow:
      - get: /items

thresholds:
  http_req_duration: ["p(95)<800"]
