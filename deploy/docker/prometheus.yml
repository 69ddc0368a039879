# The same as deploy/prometheus/prometheus-tls.yml, for compose.yaml. Its service prometheus-key writes the files
# in /run/quorumfs.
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
      - url: https://quorumfs:7080/metrics/targets
        refresh_interval: 15s
        tls_config: { ca_file: /run/quorumfs/authority.pem }
    scheme: https
    basic_auth: { username: compose-prometheus, password_file: /run/quorumfs/secret }
    tls_config: { ca_file: /run/quorumfs/authority.pem }

  - job_name: quorumfs-s3
    static_configs:
      - targets: [quorumfs:7180]
        labels:
          process: s3-gateway
    scheme: https
    tls_config: { ca_file: /run/quorumfs/authority.pem }
