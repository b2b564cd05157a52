/** What the manual's page of benchmarks shows, and what a reader has to know about each part. */

export type Section = {
  readonly title: string
  readonly text: string
  readonly scenarios: readonly string[]
}

/** The rows of bench/cluster/rows.ts that stand for the scenario `cluster`. */
export const clusterRows: RegExp =
  /^(typical|throughput, 1 KiB of JSON|single confirm|failover, (process|machine|drained))/

export const sections: readonly Section[] = [
  {
    title: 'Applications',
    text: `"Typical" is amqplib with persistent messages of 400 bytes of JSON, which have ids and four headers. The publisher waits for its confirms after every 500. The consumer has a prefetch of 200, and acknowledges each message. The client is often the limit, so the processor time says more than the rate. Nagle's algorithm is off, since it would make the peers wait 40 ms for each single answer.

Warren and LavinMQ confirm a persistent message only after it is synced. RabbitMQ's quorum queues do so too, but its classic queues confirm before the sync.`,
    scenarios: [
      'application-typical',
      'application-large',
      'application-tls',
      'application-quorum',
      'application-ttl',
      'application-priorities',
      'application-rejected',
      'application-headers',
      'application-delay',
      'application-deduplication',
      'application-get',
      'application-transaction',
      'application-request',
    ],
  },
  {
    title: 'Round trips',
    text: 'These clients wait for each answer, or hold few unacknowledged messages. So the rows tell how short the way through a broker is, and depend on how fast the host wakes a processor.',
    scenarios: [
      'library-reply',
      'library-confirm-persistent',
      'library-prefetch-1',
      'library-prefetch-10',
      'library-prefetch-100',
      'library-declare',
    ],
  },
  {
    title: 'Other protocols',
    text: `One publisher and one consumer use a common library, with 400 bytes of JSON unless the row says otherwise. The MQTT clients have clean sessions. Warren syncs a stream before it confirms and RabbitMQ does not, so a slow disk favours RabbitMQ there.`,
    scenarios: [
      'application-mqtt',
      'application-mqtt-large',
      'application-web-mqtt',
      'application-amqp10',
      'application-stomp',
      'application-web-stomp',
      'application-stream',
      'link-shovel-1kib',
    ],
  },
  {
    title: 'The HTTP API and the command line',
    text: "A client sends one request after the other, unless the row says otherwise. Warren answers the publish of a persistent message after the sync, and the peers before it. The brokers list different numbers of fields for a queue. LavinMQ's command line is a program of its own, and has a dash if it was not installed.",
    scenarios: ['application-http-publish', 'application-http-get', 'http-overview', 'operating'],
  },
  {
    title: 'Highest rates',
    text: `A generator sends publishes that it has encoded beforehand, and only counts deliveries, so that the broker is the limit. The queues are durable, and the messages transient unless the row says otherwise. "1:10" means one publisher and ten consumers.`,
    scenarios: [
      'throughput-16b',
      'throughput-1mib',
      'fan-out-1kib',
      'ten-queues-confirms-acks',
      'persistent-1kib-classic',
      'persistent-1kib-publish-classic',
    ],
  },
  {
    title: 'Starts and memory',
    text: 'Warren compiles its code while it runs, and so is slower at first. The other rows are measured after these 15 s. Anonymous memory is the part of the resident memory that no file backs, and that the system therefore cannot take back. Memory is measured once.',
    scenarios: ['start', 'start-later', 'memory-idle', 'memory-busy', 'memory-rested', 'embedded'],
  },
  {
    title: 'Many messages, queues and connections',
    text: 'Each of these has a new broker, and is measured once.',
    scenarios: ['recovery-1m-1kib', 'scale-queues', 'scale-connections', 'scale-storm'],
  },
  {
    title: 'Who slows whom',
    text: 'An amqplib client publishes to its own queue and waits for each delivery, while another process puts a load on the broker.',
    scenarios: ['beside-16b'],
  },
  {
    title: 'A cluster',
    text: `Three nodes of Warren and three of RabbitMQ share this one machine and its disk, so the rates say little about three machines. LavinMQ's cluster is not measured. Warren has one group of shards here, and [a page of its own](cluster-sizes.md) for more. The queues are quorum queues, and the clients are on the node that leads theirs unless the row says otherwise. The processor time is that of all nodes, for Warren with its nats-servers.

Most of a single confirm is JetStream's commit. A failover is the longest pause between two confirms for a client of another node. It grows with the number of streams, connections and declarations.`,
    scenarios: ['cluster'],
  },
]
