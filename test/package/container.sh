#!/usr/bin/env bash
# Usage: test/package/container.sh IMAGE
# Tests a container image with the RabbitMQ module of Testcontainers. It needs Docker, or Podman behind
# DOCKER_HOST, and Node.js.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")/container.js" "$work/container.mjs"
npm install --prefix "$work" --ignore-scripts --loglevel error @testcontainers/rabbitmq@12.2.2 amqplib@2
IMAGE=${1:?Usage: $0 IMAGE} node "$work/container.mjs"
