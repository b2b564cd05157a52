# In the top folder of the repository: docker build -t warren -f .packaging/Dockerfile .

# The same version as in .ci/node-path. Node.js is nine tenths of the image.
ARG BUILD_IMAGE=docker.io/library/node:26.15.1-bookworm-slim

FROM ${BUILD_IMAGE} AS build
RUN apt-get update && apt-get install --yes --no-install-recommends binutils busybox
WORKDIR /source
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm pack && .packaging/build-image-root warren-broker-*.tgz /image

FROM scratch
LABEL org.opencontainers.image.title="Warren" \
      org.opencontainers.image.description="A message broker that speaks RabbitMQ's protocols" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image /
ENV PATH=/usr/bin:/bin XDG_STATE_HOME=/var/lib
USER 999:999
VOLUME /var/lib/warren
# The other ports can be published too. With Podman 4, Testcontainers would wait for each one that is listed.
EXPOSE 5672 15672
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["warren", "ping", "--quiet"]
ENTRYPOINT ["/bin/entrypoint"]
