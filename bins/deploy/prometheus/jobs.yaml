# The numbers of jobs, scraped from the gates: see bins/docs/outputs.md.
scrape_configs:
  - job_name: hyperscale-jobs
    scrape_interval: 5s
    scheme: https
    metrics_path: /v1/metrics
    # hyperscale token create prometheus --role viewer >hyperscale.token
    authorization: {credentials_file: hyperscale.token}
    # jq -r .issued.authority.certificate machine.json >hyperscale-ca.pem
    tls_config: {ca_file: hyperscale-ca.pem}
    # The first port of every machine that has a gate.
    static_configs:
      - targets: ["one:7400", "two:7400", "three:7400"]
