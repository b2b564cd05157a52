/** Real client libraries with messages of 400 bytes of JSON, as applications send them. */

import type { LoadOptions } from '../load/options.ts'
import type { Scenario } from './scenario.ts'

const loads: readonly (readonly [name: string, title: string, options: Partial<LoadOptions>])[] = [
  ['typical', 'typical', { mode: 'library-typical' }],
  ['quorum', 'typical, in a quorum queue', { mode: 'library-typical', queueType: 'quorum' }],
  ['large', 'typical, with bodies of 50 KB', { mode: 'library-typical', size: 50_000 }],
  ['tls', 'typical, over TLS', { mode: 'library-typical', tls: true }],
  ['delay', 'typical, delayed by 50 to 250 ms', { mode: 'library-delay' }],
  ['deduplication', 'typical, of which a tenth are duplicates', { mode: 'library-deduplication' }],
  ['ttl', 'typical, with an expiration', { mode: 'library-ttl' }],
  [
    'priorities',
    'typical, with 10 priorities, filled and then drained',
    { mode: 'library-drain', priorities: 10, messages: 5000 },
  ],
  ['rejected', 'typical, rejected into a dead-letter queue', { mode: 'library-rejected' }],
  ['headers', 'typical, by a headers exchange to 50 queues', { mode: 'library-headers' }],
  ['get', '`basic.get` and ack', { mode: 'library-get', messages: 50_000 }],
  ['transaction', 'a transaction for each message', { mode: 'library-transaction' }],
  ['request', 'connect, declare, publish, close', { mode: 'library-request' }],
  ['mqtt', 'MQTT.js, QoS 1', { mode: 'library-mqtt' }],
  ['mqtt-large', 'MQTT.js, QoS 1, 50 KB', { mode: 'library-mqtt', size: 50_000 }],
  ['web-mqtt', 'MQTT.js over WebSocket, QoS 1', { mode: 'library-mqtt', web: true }],
  ['amqp10', 'rhea, AMQP 1.0, durable and unsettled', { mode: 'library-amqp10' }],
  ['stomp', 'stompit, persistent, ack each', { mode: 'library-stomp' }],
  ['web-stomp', 'STOMP.js over WebSocket, the same', { mode: 'library-stomp', web: true }],
  ['stream', 'rabbitmq-stream-js-client', { mode: 'library-stream' }],
  ['http-publish', 'HTTP publish, persistent', { mode: 'library-http-publish' }],
  ['http-get', 'HTTP get', { mode: 'library-http-get', messages: 15_000 }],
]

export const applicationScenarios: readonly Scenario[] = loads.map(([name, title, options]) => ({
  name: `application-${name}`,
  metrics: [{ id: 'rate', title, unit: 'msg/s', better: 'more' }],
  // With Nagle's algorithm, some peers would wait 40 ms in each round, and the row would show nothing else.
  run: async ({ load }) => ({
    rate: (await load({ size: 400, noDelay: true, ...options })).roundsPerS,
  }),
}))
