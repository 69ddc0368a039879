# One of three machines. Put this file and the cluster's secret (`quorumfs secret > secret`) on each, and run there:
#
#   chown 1000 secret
#   echo QUORUMFS_PEERS=10.0.0.11,10.0.0.12,10.0.0.13 > .env
#   docker compose -f compose.cluster.yaml up --detach
#
# Each machine serves S3 over HTTPS on port 9000, and the console on port 7080. Further settings go into .env, too.
name: quorumfs

services:
  quorumfs:
    image: quorumfs
    user: "1000:1000"
    # The server finds itself among the peers by the machine's addresses, and clients reach each DataNode directly.
    network_mode: host
    env_file: .env
    environment:
      QUORUMFS_PEERS: ${QUORUMFS_PEERS:?list the machines in .env}
      QUORUMFS_SECRET_FILE: /run/secrets/secret
    secrets: [secret]
    volumes:
      - data:/var/lib/quorumfs
    restart: unless-stopped
    stop_grace_period: 1m

secrets:
  secret:
    file: secret

volumes:
  data:
