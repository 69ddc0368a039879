# All of QuorumFS in one image: it runs quorumfs-server, and has the other commands too.
# From the top of the clone: docker build -f deploy/docker/Dockerfile -t quorumfs .
# Use nothing here that needs BuildKit: Debian 12's Docker builds without it.
FROM node:26-bookworm-slim AS base
# The health checks in other people's Compose files call curl or wget.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl wget \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/lib/dpkg/*-old /var/log/apt
# Any user may write to a new volume, which gets its mode from here.
RUN install -d -o node -g node -m 1777 /var/lib/quorumfs && install -d -m 1777 /data

FROM node:26-bookworm-slim AS build
COPY . /context
# The context is a clone, or what `npm run release` has built from one.
RUN if [ -e /context/scripts/stage.mjs ]; then node /context/scripts/stage.mjs /opt/quorumfs; \
    else cp -a /context /opt/quorumfs; fi \
 && sh /opt/quorumfs/deploy/docker/install.sh /image

FROM base
COPY --from=build /image/ /
ENV NODE_ENV=production \
    NODE_OPTIONS=--require=/opt/quorumfs/deploy/docker/bytecode.cjs \
    QUORUMFS_DATA_DIR=/var/lib/quorumfs \
    QUORUMFS_LOG_DIR=/var/lib/quorumfs/logs \
    QUORUMFS_LISTEN=0.0.0.0
# The server uses whichever of them has a volume that outlasts the container.
ENV QUORUMFS_IMAGE_VOLUMES=/var/lib/quorumfs,/data
LABEL org.opencontainers.image.title=QuorumFS org.opencontainers.image.licenses=Apache-2.0
WORKDIR /var/lib/quorumfs
VOLUME /var/lib/quorumfs /data
# S3, and the console: on 9001 with MinIO's usual command.
EXPOSE 9000 7080 9001
HEALTHCHECK --interval=5s --timeout=10s --start-period=5m CMD ["/opt/quorumfs/deploy/docker/healthcheck.sh"]
# It chooses the user.
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
CMD ["quorumfs-server"]
