// What STOMP clients send.

import type { Dialect } from '../input.ts'
import { password, user } from '../input.ts'
import { stompVariants } from '../variants.ts'

/** `head` has spaces in place of line feeds. */
const frame = (head: string, body = ''): Buffer =>
  Buffer.from(`${head.replaceAll(' ', '\n')}\n\n${body}\0`)
const send = (headers: string): Buffer => frame(`SEND ${headers}`, 'payload')
const fromQueue = frame('SUBSCRIBE id:q destination:/amq/queue/q ack:client prefetch-count:9')

export const stomp: Dialect = {
  service: 'stomp',
  login: [
    frame(
      `CONNECT accept-version:1.0,1.1,1.2 host:/ heart-beat:9000,9000 login:${user} passcode:${password}`,
    ),
  ],
  // The ids of messages contain the random id of the session.
  repair(bytes, received) {
    const [, session] = /^session:(.*)$/m.exec(received) ?? []
    return Buffer.from(bytes.toString('latin1').replace('@session@', `@${session}@`), 'latin1')
  },
  variants: stompVariants,
  consume: [
    fromQueue,
    frame(
      'SUBSCRIBE id:s destination:/amq/queue/s ack:client prefetch-count:9 x-stream-offset:offset=0',
    ),
  ],
  publish: [
    send(
      'destination:/topic/t receipt:1 content-length:7 content-type:text/plain persistent:true priority:3 ' +
        `expiration:1000 timestamp:17 correlation-id:c amqp-message-id:m user-id:${user} reply-to:/queue/r k\\c:v\\n`,
    ),
  ],
  conversations: {
    transaction: [
      fromQueue,
      frame('BEGIN transaction:t'),
      send('destination:/amq/queue/q transaction:t receipt:1'),
      frame('COMMIT transaction:t'),
      frame('NACK id:T_q@@session@@1 requeue:true'),
      frame('BEGIN transaction:t'),
      frame('ACK id:T_q@@session@@2 transaction:t'),
      frame('ABORT transaction:t'),
      frame('ACK id:T_q@@session@@2'),
    ],
    queue: [
      send('destination:/queue/a%2F x-max-length:5 x-message-ttl:99 reply-to:/temp-queue/r'),
      frame('SUBSCRIBE id:a destination:/queue/a%2F x-max-length:5 x-message-ttl:99 x-priority:1'),
    ],
    topic: [
      frame('SUBSCRIBE id:d destination:/topic/* durable:true auto-delete:false x-queue-name:n'),
      frame('SUBSCRIBE id:e destination:/exchange/amq.topic/# ack:client-individual'),
      send('destination:/exchange/amq.topic/t'),
      Buffer.from('\r\n'),
      frame('UNSUBSCRIBE id:d durable:true'),
      frame('DISCONNECT receipt:2'),
    ],
    refused: [frame('STOMP accept-version:1.1')],
  },
}
