# The same as deploy/prometheus/prometheus-tls.yml, for compose.yaml. It does not verify the server's certificate, because the
# authority is created only at the first start. The two containers are on a private network.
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
        tls_config: { insecure_skip_verify: true }
    scheme: https
    tls_config: { insecure_skip_verify: true }

  - job_name: quorumfs-s3
    static_configs:
      - targets: [quorumfs:7180]
        labels:
          process: s3-gateway
    scheme: https
    tls_config: { insecure_skip_verify: true }
