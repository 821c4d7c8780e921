# Scrapes the nodes of a cluster. Each node needs metrics.listen=0.0.0.0:9404 in its configuration.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml
  - kafka-names.yml # only needed for dashboards and alerts that were written for Kafka

scrape_configs:
  - job_name: odradek
    static_configs:
      - targets: [node1:9404, node2:9404, node3:9404]
        labels:
          cluster: main
