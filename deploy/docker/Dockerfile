# All of QuorumFS in one image: it runs quorumfs-server, and has the other commands too.
# From the top of the clone: docker build -f deploy/docker/Dockerfile -t quorumfs .
FROM node:22-bookworm-slim AS build
WORKDIR /clone
COPY . .
RUN node scripts/pack.mjs /

FROM node:22-bookworm-slim
COPY --from=build /quorumfs-[0-9]*.tgz /tmp/quorumfs.tgz
# Includes OpenTelemetry, because it cannot be added to a container later.
RUN npm install --global /tmp/quorumfs.tgz \
    @opentelemetry/api@1 @opentelemetry/exporter-trace-otlp-http@0.208 @opentelemetry/resources@2 @opentelemetry/sdk-trace-base@2 \
 && npm cache clean --force && rm /tmp/quorumfs.tgz
ENV NODE_ENV=production \
    QUORUMFS_DATA_DIR=/var/lib/quorumfs \
    QUORUMFS_LOG_DIR=/var/lib/quorumfs/logs \
    QUORUMFS_LISTEN=0.0.0.0
# A new volume that is mounted here gets its owner and mode from the image.
RUN install -d -o node -g node -m 0700 /var/lib/quorumfs
# The user node, by number, so that Kubernetes can tell that it is not root.
USER 1000:1000
WORKDIR /var/lib/quorumfs
VOLUME /var/lib/quorumfs
# S3 and the console.
EXPOSE 9000 7080
CMD ["quorumfs-server"]
