global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # The fourth port of every machine: plain HTTP, no token.
  - job_name: hyperscale
    static_configs:
      - targets: ["one:7403", "two:7403", "three:7403"]
        labels: {datacenter: dc1}
