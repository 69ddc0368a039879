# Moves what is on a volume of MinIO to a new volume of QuorumFS, and compares the two. See docs/guides/FROM-MINIO.md.
#
#   export OLD_VOLUME=app_minio-data MINIO_ROOT_USER=... MINIO_ROOT_PASSWORD=...
#   docker compose -f compose.from-minio.yaml run --rm import
#   docker compose -f compose.from-minio.yaml down
name: quorumfs-from-minio

x-root: &root
  MINIO_ROOT_USER: ${MINIO_ROOT_USER:?the root user that MinIO had}
  MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?its password}

services:
  # Any image of MinIO that you still have will do. For several drives, mount them all and name them as you did before.
  old:
    image: ${OLD_IMAGE:-docker.io/pgsty/silo}
    command: [server, /data]
    environment: *root
    volumes:
      - old:/data

  new:
    image: ${QUORUMFS_IMAGE:-quorumfs}
    command: [server, /data, --minio-rules]
    environment: *root
    volumes:
      - new:/data
    stop_grace_period: 1m

  import:
    image: ${QUORUMFS_IMAGE:-quorumfs}
    depends_on: [old, new]
    # The import writes to the DataNodes, which listen on loopback.
    network_mode: service:new
    environment:
      QUORUMFS_ACCESS_KEY: ${MINIO_ROOT_USER}
      QUORUMFS_SECRET_KEY: ${MINIO_ROOT_PASSWORD}
      AWS_ACCESS_KEY_ID: ${MINIO_ROOT_USER}
      AWS_SECRET_ACCESS_KEY: ${MINIO_ROOT_PASSWORD}
      MC_HOST_old: http://old:9000
      MC_HOST_new: http://localhost:9000
    command:
      - sh
      - -exc
      - |
        timeout 600 mc ready old
        timeout 600 mc ready new
        quorumfs login localhost:7000
        quorumfs import http://old:9000
        quorumfs import http://old:9000 --verify

volumes:
  # Compose never creates or removes an external volume.
  old:
    external: true
    name: ${OLD_VOLUME:?the name of the old volume}
  new:
    name: ${NEW_VOLUME:-quorumfs-data}
