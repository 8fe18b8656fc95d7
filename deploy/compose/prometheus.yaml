global:
  scrape_interval: 5s
  evaluation_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: walnut
    static_configs:
      - targets: ["n1:7422", "n2:7422", "n3:7422"]
