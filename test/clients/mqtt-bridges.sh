#!/usr/bin/env bash
# Tests MQTT bridges with real brokers of other makers. Run `npm run build` first.
#
#   test/clients/mqtt-bridges.sh          with mosquitto, which the tests start (WARREN_TEST_MOSQUITTO, or that of the PATH)
#   test/clients/mqtt-bridges.sh 1883     also with the broker on that port of this machine, such as RabbitMQ with
#                                         rabbitmq_mqtt; the login is guest with the password guest
set -eu
cd "$(dirname "$0")/../.."

WARREN_TEST_MOSQUITTO=${WARREN_TEST_MOSQUITTO:-$(PATH=$PATH:/usr/sbin command -v mosquitto)} || {
  echo 'mosquitto is not installed; on Debian: apt-get install mosquitto' >&2
  exit 1
}
export WARREN_TEST_MOSQUITTO WARREN_TEST_MQTT_PORT=${1:-}
exec npx vitest run --config test/vitest.config.ts test/links/mqtt-peers.test.ts
