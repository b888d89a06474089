# `promtool test rules alerts.test.yaml`: each alert fires when it should, and not for what is beside it.
rule_files: [alerts.yaml]

tests:
  - name: gates have one leader in all, managers one in each datacenter
    interval: 1m
    input_series:
      - {series: 'hyperscale_group_leader{role="gate",datacenter="a"}', values: 1x9 0x9}
      - {series: 'hyperscale_group_leader{role="gate",datacenter="b"}', values: 0x19}
      - {series: 'hyperscale_group_leader{role="manager",datacenter="a"}', values: 1x19}
      - {series: 'hyperscale_group_leader{role="manager",datacenter="b"}', values: 1 0 1x3 0x3 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: HyperscaleNoQuorum}
      - eval_time: 8m
        alertname: HyperscaleNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, role: manager, datacenter: b}
            exp_annotations:
              summary: "The managers have no leader"
              runbook: bins/docs/runbook.md#hyperscalenoquorum
      - eval_time: 12m
        alertname: HyperscaleNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, role: gate}
            exp_annotations:
              summary: "The gates have no leader"
              runbook: bins/docs/runbook.md#hyperscalenoquorum

  - name: three of three bear a loss; two of three and one of one do not
    interval: 1m
    input_series:
      - {series: 'hyperscale_ready{role="gate",node="n1"}', values: 1x40}
      - {series: 'hyperscale_ready{role="gate",node="n2"}', values: 1x40}
      - {series: 'hyperscale_ready{role="gate",node="n3"}', values: 1x19 stale}
      - {series: 'hyperscale_group_voters{role="gate",node="n1"}', values: 3x40}
      - {series: 'hyperscale_ready{role="manager",datacenter="a"}', values: 1x19 stale}
      - {series: 'hyperscale_group_voters{role="manager",datacenter="a"}', values: 1x19 stale}
    alert_rule_test:
      - eval_time: 19m
        alertname: HyperscaleNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, role: manager, datacenter: a}
            exp_annotations:
              summary: "The managers cannot bear another loss"
              runbook: bins/docs/runbook.md#hyperscalenoredundancy
      - {eval_time: 30m, alertname: HyperscaleNoRedundancy}
      - eval_time: 36m
        alertname: HyperscaleNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, role: gate}
            exp_annotations:
              summary: "The gates cannot bear another loss"
              runbook: bins/docs/runbook.md#hyperscalenoredundancy

  - name: a machine is silent when no gate hears it
    interval: 1m
    input_series:
      - {series: 'hyperscale_machines_silent{instance="a"}', values: 2x9}
      - {series: 'hyperscale_machines_silent{instance="b"}', values: 0x4 1x4}
      - {series: 'up{job="hyperscale",instance="c"}', values: 1x4 0x4}
      - {series: 'up{job="other"}', values: 0x9}
    alert_rule_test:
      - {eval_time: 4m, alertname: HyperscaleMachineSilent}
      - eval_time: 8m
        alertname: HyperscaleMachineSilent
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Machines that the gates do not hear: 1"
              runbook: bins/docs/runbook.md#hyperscalemachinesilent
      - eval_time: 8m
        alertname: HyperscaleTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, job: hyperscale, instance: c}
            exp_annotations:
              summary: "c does not answer Prometheus"
              runbook: bins/docs/runbook.md#hyperscaletargetdown

  - name: each trouble has one alert
    interval: 1m
    input_series:
      - {series: 'hyperscale_trouble{instance="a",role="gate",reason="stalled"}', values: 1x9}
      - {series: 'hyperscale_trouble{instance="b",role="gate",reason="withdrawn"}', values: 1x9}
      - {series: 'hyperscale_trouble{instance="c",role="worker",reason="unanswered"}', values: 1x9}
      - {series: 'hyperscale_trouble{instance="d",role="gate",reason="joining"}', values: 1x2 stale}
    alert_rule_test:
      - eval_time: 6m
        alertname: HyperscaleDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, role: gate, reason: stalled}
            exp_annotations:
              summary: "The disk of the gate on a is full or hangs"
              runbook: bins/docs/runbook.md#hyperscalediskstalled
      - eval_time: 6m
        alertname: HyperscaleNodeUnready
        exp_alerts:
          - exp_labels: {severity: warning, instance: b, role: gate, reason: withdrawn}
            exp_annotations:
              summary: "The gate on b is withdrawn"
              runbook: bins/docs/runbook.md#hyperscalenodeunready
      - eval_time: 6m
        alertname: HyperscaleWorkerUnanswered
        exp_alerts:
          - exp_labels: {severity: warning, instance: c, role: worker, reason: unanswered}
            exp_annotations:
              summary: "No manager answers the worker on c"
              runbook: bins/docs/runbook.md#hyperscaleworkerunanswered

  - name: half of the syncs are slow, or one in a hundred
    interval: 1m
    input_series:
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="a",role="gate",le="0.128"}', values: 0+50x20}
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="a",role="gate",le="0.512"}', values: 0+100x20}
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="a",role="gate",le="+Inf"}', values: 0+100x20}
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="b",role="gate",le="0.128"}', values: 0+99x20}
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="b",role="gate",le="0.512"}', values: 0+100x20}
      - {series: 'hyperscale_fsync_duration_seconds_bucket{instance="b",role="gate",le="+Inf"}', values: 0+100x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: HyperscaleDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, role: gate}
            exp_annotations:
              summary: "The gate on a waits long for its disk"
              runbook: bins/docs/runbook.md#hyperscalediskslow

  - name: a short margin, a pause between two scrapes, a lost run
    interval: 1m
    input_series:
      - {series: 'hyperscale_lease_margin_seconds{instance="a"}', values: 2.5 0.4 2.5x20}
      - {series: 'hyperscale_run_parked_total{instance="b"}', values: 0 1x20}
      - {series: 'hyperscale_run_lost_total{datacenter="a"}', values: 0 2x20}
    alert_rule_test:
      - eval_time: 3m
        alertname: HyperscaleLeaseShort
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Load of a has paused, or nearly"
              runbook: bins/docs/runbook.md#hyperscaleleaseshort
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "Load of b has paused, or nearly"
              runbook: bins/docs/runbook.md#hyperscaleleaseshort
      - eval_time: 3m
        alertname: HyperscaleRunsLost
        exp_alerts:
          - exp_labels: {severity: warning, datacenter: a}
            exp_annotations:
              summary: "Load was lost with a worker"
              runbook: bins/docs/runbook.md#hyperscalerunslost
      - {eval_time: 15m, alertname: HyperscaleLeaseShort}
      - {eval_time: 15m, alertname: HyperscaleRunsLost}

  - name: 13 days are left, or 60
    interval: 1m
    input_series:
      - {series: 'hyperscale_certificate_expiry_timestamp_seconds{instance="a",role="gate"}', values: 1123200x20}
      - {series: 'hyperscale_certificate_expiry_timestamp_seconds{instance="b",role="gate"}', values: 5184000x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: HyperscaleCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, role: gate}
            exp_annotations:
              summary: "The certificate of the gate on a ends within 14 days"
              runbook: bins/docs/runbook.md#hyperscalecertificateexpires

  - name: many refusals, a few, and one that is forged
    interval: 1m
    input_series:
      - {series: 'hyperscale_peers_refused_total{instance="a",role="gate",reason="handshake"}', values: 0+20x9}
      - {series: 'hyperscale_peers_refused_total{instance="a",role="gate",reason="unlisted"}', values: 0 5x9}
      - {series: 'hyperscale_peers_refused_total{instance="a",role="gate",reason="forged"}', values: 0 1x9}
    alert_rule_test:
      - eval_time: 9m
        alertname: HyperscalePeersRefused
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, role: gate, reason: handshake}
            exp_annotations:
              summary: "The gate on a refuses peers: handshake"
              runbook: bins/docs/runbook.md#hyperscalepeersrefused
          - exp_labels: {severity: warning, instance: a, role: gate, reason: forged}
            exp_annotations:
              summary: "The gate on a refuses peers: forged"
              runbook: bins/docs/runbook.md#hyperscalepeersrefused

  - name: clients are turned away for long, or in one burst
    interval: 1m
    input_series:
      - {series: 'hyperscale_api_requests_total{instance="a",code="429"}', values: 0+600x20}
      - {series: 'hyperscale_api_displaced_total{instance="b"}', values: 0+600x20}
      - {series: 'hyperscale_api_requests_total{instance="c",code="429"}', values: 0 5000x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: HyperscaleApiOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The gate on a turns clients away"
              runbook: bins/docs/runbook.md#hyperscaleapioverloaded
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "The gate on b turns clients away"
              runbook: bins/docs/runbook.md#hyperscaleapioverloaded
