# What if a machine dies during the test? Another goes on with its load, nothing is sent twice, and
# the result says what is missing (exit code 111). With the cluster of `cluster/up.sh`:
#
#   hyperscale submit losses.yaml --watch --report losses.html
#   kill -9 $(cat hyperscale-state/cluster/worker1.pid)      # in another terminal
base_url: ${env.BASE_URL:-demo}

# Or `shrink`: go on with less; or `abort`.
on_worker_loss: replace
# Every request says which iteration it is, so that the target's log can check all that.
index_header: true

workflows:
  browse:
    executor: constant-vus
    vus: 48
    duration: ${env.DURATION:-40s}
    flow:
      - get: /items
      - think: 100ms..300ms

thresholds:
  coverage: ["rate>=0.9"]
