# The same for the pods of the Helm chart, a job for each release.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: hyperscale-pods
    kubernetes_sd_configs:
      - role: pod
    relabel_configs:
      - source_labels:
          - __meta_kubernetes_pod_label_app_kubernetes_io_name
          - __meta_kubernetes_pod_container_port_name
        regex: hyperscale;monitor
        action: keep
      - source_labels:
          - __meta_kubernetes_namespace
          - __meta_kubernetes_pod_label_app_kubernetes_io_instance
        separator: /
        replacement: hyperscale/$1
        target_label: job
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
