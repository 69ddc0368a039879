# All of QuorumFS in one image: it runs quorumfs-server, and has the other commands too.
# From the top of the clone: docker build -f deploy/docker/Dockerfile -t quorumfs .
FROM node:22-bookworm-slim AS build
WORKDIR /clone
COPY . .
RUN node scripts/pack.mjs /

FROM node:22-bookworm-slim
# Health checks in Compose files call curl.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl && rm -rf /var/lib/apt/lists/*
COPY --from=build /quorumfs-[0-9]*.tgz /tmp/quorumfs.tgz
# Includes OpenTelemetry, because it cannot be added to a container later.
RUN npm install --global /tmp/quorumfs.tgz \
    @opentelemetry/api@1 @opentelemetry/exporter-trace-otlp-http@0.208 @opentelemetry/resources@2 @opentelemetry/sdk-trace-base@2 \
 && npm cache clean --force && rm /tmp/quorumfs.tgz
# At the paths that they have in MinIO's image.
COPY deploy/docker/bin/ /usr/bin/
ENV NODE_ENV=production \
    QUORUMFS_DATA_DIR=/var/lib/quorumfs \
    QUORUMFS_LOG_DIR=/var/lib/quorumfs/logs \
    QUORUMFS_LISTEN=0.0.0.0
# The server uses whichever of them has a volume that outlasts the container.
ENV QUORUMFS_IMAGE_VOLUMES=/var/lib/quorumfs,/data
# A new volume that is mounted here gets its owner and mode from the image.
RUN install -d -o node -g node -m 0700 /var/lib/quorumfs && install -d -m 1777 /data
WORKDIR /var/lib/quorumfs
VOLUME /var/lib/quorumfs /data
# S3, and the console: on 9001 with MinIO's usual command.
EXPOSE 9000 7080 9001
# It chooses the user.
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
CMD ["quorumfs-server"]
