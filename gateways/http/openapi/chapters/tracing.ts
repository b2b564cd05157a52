// Describes the endpoints of traces.

import type { Chapter, Operation } from '../operation.ts'
import { does } from '../operation.ts'
import { allFields, fields, integer, listOf, named, oneOf, table, text, told } from '../schema.ts'

const filter = {
  exchange: text,
  queue: told(text, 'a queue that the message goes to'),
  routing_key: told(text, 'as in a binding of a topic exchange: `orders.#`'),
  message_id: text,
  headers: told(table, 'headers that the message has, with these values'),
  one_of: told(integer, 'follows only one of so many messages'),
  messages: told(integer, 'how many messages to follow at most (100)'),
}

const start: Operation = {
  summary: 'Starts a trace',
  description: 'It replaces the trace of that name, if there is one.',
  body: fields({ ...filter, seconds: told(integer, 'when it ends (60)') }),
  answers: { 201: named('Trace') },
}

export const tracing: Chapter = {
  name: 'Traces',
  about: 'What happens to single messages on their way, and when.',
  schemas: {
    Trace: fields({
      vhost: text,
      name: text,
      ...filter,
      started_at: told(integer, 'milliseconds since 1970, like all times here'),
      ends_at: integer,
    }),
    TracedMessage: fields({
      message_id: text,
      exchange: text,
      routing_key: text,
      payload_bytes: integer,
      steps: listOf(
        fields({
          event: oneOf(
            'published',
            'delayed',
            'released',
            'delivered',
            'redelivered',
            'acknowledged',
            'returned',
            'rejected',
            'expired',
            'maxlen',
            'delivery_limit',
          ),
          timestamp: integer,
          queues: listOf(text),
          connection: text,
          user: text,
          exchange: told(text, 'the exchange that has delayed or released the message'),
          due_at: told(integer, 'when its delay is over'),
        }),
      ),
    }),
  },
  operations: {
    'GET /traces': { summary: 'Lists traces', answers: { 200: listOf(named('Trace')) } },
    'GET /traces/:vhost': {
      summary: 'Lists the traces of a virtual host',
      answers: { 200: listOf(named('Trace')) },
    },
    'PUT /traces/:vhost/:name': start,
    'POST /traces/:vhost/:name': start,
    'GET /traces/:vhost/:name': {
      summary: 'Shows what a trace has seen',
      answers: {
        200: { allOf: [named('Trace'), allFields({ items: listOf(named('TracedMessage')) })] },
      },
    },
    'DELETE /traces/:vhost/:name': does('Ends and forgets a trace'),
  },
}
