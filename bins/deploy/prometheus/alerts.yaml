# One job for each cluster, whose name begins with `hyperscale`. With several datacenters every
# target needs a label `datacenter`. `runbook` is a place in Hyperscale's source.
groups:
  - name: hyperscale
    rules:
      - alert: HyperscaleNoQuorum
        expr: |
          max by (job, role) (hyperscale_group_leader{role="gate"}) == 0
          or max by (job, role, datacenter) (hyperscale_group_leader{role="manager"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.role }}s have no leader"
          runbook: bins/docs/runbook.md#hyperscalenoquorum

      # No more are ready than a majority takes.
      - alert: HyperscaleNoRedundancy
        expr: |
          sum by (job, role) (hyperscale_ready{role="gate"})
            <= floor(max by (job, role) (hyperscale_group_voters) / 2) + 1
          or sum by (job, role, datacenter) (hyperscale_ready{role="manager"})
            <= floor(max by (job, role, datacenter) (hyperscale_group_voters) / 2) + 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }}s cannot bear another loss"
          runbook: bins/docs/runbook.md#hyperscalenoredundancy

      # `min`, since a gate that is cut off hears nobody.
      - alert: HyperscaleMachineSilent
        expr: min by (job) (hyperscale_machines_silent) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Machines that the gates do not hear: {{ $value }}"
          runbook: bins/docs/runbook.md#hyperscalemachinesilent

      - alert: HyperscaleTargetDown
        expr: up{job=~"hyperscale.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          runbook: bins/docs/runbook.md#hyperscaletargetdown

      - alert: HyperscaleNodeUnready
        expr: hyperscale_trouble{reason!~"stalled|unanswered"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }} on {{ $labels.instance }} is {{ $labels.reason }}"
          runbook: bins/docs/runbook.md#hyperscalenodeunready

      - alert: HyperscaleDiskStalled
        expr: hyperscale_trouble{reason="stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of the {{ $labels.role }} on {{ $labels.instance }} is full or hangs"
          runbook: bins/docs/runbook.md#hyperscalediskstalled

      - alert: HyperscaleDiskSlow
        expr: histogram_quantile(0.9, rate(hyperscale_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }} on {{ $labels.instance }} waits long for its disk"
          runbook: bins/docs/runbook.md#hyperscalediskslow

      - alert: HyperscaleWorkerUnanswered
        expr: hyperscale_trouble{reason="unanswered"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No manager answers the worker on {{ $labels.instance }}"
          runbook: bins/docs/runbook.md#hyperscaleworkerunanswered

      # The gauge misses what lies between two scrapes; the counter does not.
      - alert: HyperscaleLeaseShort
        expr: |
          min_over_time(hyperscale_lease_margin_seconds[5m]) < 1
          or increase(hyperscale_run_parked_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Load of {{ $labels.instance }} has paused, or nearly"
          runbook: bins/docs/runbook.md#hyperscaleleaseshort

      - alert: HyperscaleRunsLost
        expr: sum by (job, datacenter) (increase(hyperscale_run_lost_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Load was lost with a worker
          runbook: bins/docs/runbook.md#hyperscalerunslost

      - alert: HyperscaleCertificateExpires
        expr: hyperscale_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of the {{ $labels.role }} on {{ $labels.instance }} ends within 14 days"
          runbook: bins/docs/runbook.md#hyperscalecertificateexpires

      # Some are refused whenever a machine comes or goes; `forged` and `twin` are never harmless.
      - alert: HyperscalePeersRefused
        expr: |
          increase(hyperscale_peers_refused_total[10m]) > 50
          or increase(hyperscale_peers_refused_total{reason=~"forged|twin"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }} on {{ $labels.instance }} refuses peers: {{ $labels.reason }}"
          runbook: bins/docs/runbook.md#hyperscalepeersrefused

      - alert: HyperscaleApiOverloaded
        expr: |
          sum by (job, instance) (rate(hyperscale_api_requests_total{code="429"}[5m])) > 1
          or sum by (job, instance) (rate(hyperscale_api_displaced_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The gate on {{ $labels.instance }} turns clients away"
          runbook: bins/docs/runbook.md#hyperscaleapioverloaded
