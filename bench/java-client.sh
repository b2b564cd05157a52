#!/bin/bash
# RabbitMQ's Java client against brokers that are running, in turns: a publisher that waits for each
# confirm, and consumers with a small prefetch.
#
#   PERF_TEST='java -jar perf-test.jar' bench/java-client.sh 5672 5673
#
# PERF_TEST starts RabbitMQ's PerfTest. ROUNDS (3) and RUN_SECONDS (10) say how long it is measured.
set -euo pipefail
if [ $# -eq 0 ] || [ -z "${PERF_TEST:-}" ]; then
  sed -n '2,7s/^# \{0,1\}//p' "$0" >&2
  exit 2
fi

loads=(
  '--confirm 1 --autoack'
  '--confirm 1 --autoack --flag persistent'
  '--confirm 100 --qos 1'
  '--confirm 100 --qos 10'
  '--confirm 100 --qos 100'
)
for load in "${loads[@]}"; do
  for round in $(seq "${ROUNDS:-3}"); do
    for port; do
      rates=$($PERF_TEST --uri "amqp://127.0.0.1:$port" --queue "bench.java.$$.$RANDOM" --size 16 \
        --time "${RUN_SECONDS:-10}" $load | grep -o '[a-z]* rate avg.*' | paste -sd ' ' -)
      echo "$load | round $round | port $port | $rates"
    done
  done
done
