# Is the new version slower? Run both in turn, so that whatever else happens hits both:
#
#   mkdir old new
#   for n in 1 2 3 4 5; do
#     hyperscale run -q versions.yaml -e WORK=20 --summary-export old/$n.json
#     hyperscale run -q versions.yaml -e WORK=22 --summary-export new/$n.json
#   done
#   hyperscale compare old new
#
# Here the shop inside plays both; yours differ by `-e BASE_URL=..`.
base_url: ${env.BASE_URL:-demo}
# Both get the same requests.
seed: 1

workflows:
  same:
    executor: constant-arrival-rate
    rate: 100/s
    duration: ${env.DURATION:-5s}
    warm_up: 500ms
    max_vus: 100
    flow:
      - {name: search, get: "/slow?ms=${env.WORK:-20}"}

thresholds:
  http_req_failed: ["rate<0.01"]
