# For Prometheus on the machine of the SuperNode, which tells it where every process of the cluster is.
# A cluster with TLS needs prometheus-tls.yml instead, unless all of it listens on loopback.
# Copy it and alerts.yml to /etc/prometheus/.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: quorumfs
    # Every process of the cluster, with labels process, node and zone. While the SuperNode is down, the last known
    # targets stay.
    http_sd_configs:
      - url: http://127.0.0.1:7080/metrics/targets
        refresh_interval: 15s

  # The S3 gateways. They are not among those targets, so list them all: [10.0.0.11:7180, 10.0.0.12:7180]
  - job_name: quorumfs-s3
    static_configs:
      - targets: []
        labels:
          process: s3-gateway

  # The workload generator: quorumfs-workload --metrics-port 7190. It only exists during a run, so no alert depends on it.
  - job_name: quorumfs-workload
    static_configs:
      - targets: [127.0.0.1:7190]
        labels:
          process: workload
