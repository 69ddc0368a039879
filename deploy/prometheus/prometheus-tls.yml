# For a cluster with TLS. Copy this file, alerts.yml and the certificate of the cluster's authority to /etc/prometheus/.
# The certificate is not secret:
#   quorumfs cert authority
#   install -m 644 quorumfs-authority.pem /etc/prometheus/
# Only an access key gets the metrics of each bucket. Without basic_auth below, they are summed over all buckets.
#   quorumfs secret > quorumfs-secret
#   quorumfs key create prometheus --allow 'observe:*' --access-key prometheus --secret-key-file quorumfs-secret
#   install -m 600 -o prometheus quorumfs-secret /etc/prometheus/
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: quorumfs
    # Any one SuperNode names all SuperNodes and DataNodes, with labels process, node and zone. While it is down, the
    # last known targets stay. Replace localhost with the address at which that SuperNode's console listens.
    http_sd_configs:
      - url: https://localhost:7080/metrics/targets
        refresh_interval: 15s
        tls_config:
          ca_file: quorumfs-authority.pem
    scheme: https
    basic_auth:
      username: prometheus
      password_file: quorumfs-secret
    tls_config:
      ca_file: quorumfs-authority.pem

  # The S3 gateways. They are not among those targets, so list them all: [10.0.0.11:7180, 10.0.0.12:7180]
  - job_name: quorumfs-s3
    static_configs:
      - targets: []
        labels:
          process: s3-gateway
    scheme: https
    tls_config:
      ca_file: quorumfs-authority.pem
