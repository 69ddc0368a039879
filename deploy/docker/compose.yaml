# A durable store on one machine: S3 at http://127.0.0.1:9000, and the console at https://127.0.0.1:7080.
#
#   QUORUMFS_ACCESS_KEY=NAME QUORUMFS_SECRET_KEY=PASSWORD docker compose -f deploy/docker/compose.yaml up
#
# With --profile monitoring, also Prometheus at http://127.0.0.1:9090 and Grafana at http://127.0.0.1:3000.
name: quorumfs

services:
  quorumfs:
    image: quorumfs
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    user: "1000:1000"
    command: [quorumfs-server, --host=quorumfs, --allow-http, --public-url=http://127.0.0.1:9000]
    environment:
      # These come from your shell, and the key is kept. There is no default, which every user of the machine would know.
      QUORUMFS_ACCESS_KEY:
      QUORUMFS_SECRET_KEY:
      QUORUMFS_BUCKETS: uploads
    ports:
      - 127.0.0.1:9000:9000
      - 127.0.0.1:7080:7080
    volumes:
      - data:/var/lib/quorumfs
    healthcheck:
      test: [CMD, curl, --fail-with-body, --silent, "http://127.0.0.1:7090/readyz"]
      interval: 5s
      start_period: 5m
    restart: unless-stopped
    stop_grace_period: 1m

  # Gives Prometheus an access key, and the certificate by which it recognizes the server.
  prometheus-key:
    image: quorumfs
    pull_policy: never
    profiles: [monitoring]
    user: "1000:1000"
    depends_on:
      quorumfs: { condition: service_healthy }
    environment:
      HOME: /tmp
    command:
      - sh
      - -euc
      - |
        quorumfs login quorumfs --secret-file /var/lib/quorumfs/secret
        quorumfs cert authority - > /data/authority.pem
        [ -s /data/secret ] || quorumfs secret > /data/secret
        # Prometheus runs as another user. No other container has this volume.
        chmod 644 /data/secret /data/authority.pem
        echo '{ name: compose, keys: [{ name: compose-prometheus, allow: ["observe:*"], secretKey: { file: /data/secret } }] }' | quorumfs apply -
    volumes:
      - data:/var/lib/quorumfs:ro
      - prometheus-key:/data

  prometheus:
    image: prom/prometheus:v2.53.2
    profiles: [monitoring]
    restart: unless-stopped
    depends_on:
      prometheus-key: { condition: service_completed_successfully }
    ports:
      - 127.0.0.1:9090:9090
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus-key:/run/quorumfs:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:11.2.0
    profiles: [monitoring]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      # The dashboards need no login, and Grafana's user admin has a password that everybody knows.
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/overview.json
    ports:
      - 127.0.0.1:3000:3000
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana

volumes:
  data:
  prometheus:
  prometheus-key:
  grafana:
