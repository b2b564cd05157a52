// Describes the endpoints of messages that wait for their time.

import type { Chapter } from '../operation.ts'
import { does } from '../operation.ts'
import {
  allFields,
  anything,
  fields,
  flag,
  integer,
  listOf,
  named,
  oneOf,
  orNull,
  text,
  told,
} from '../schema.ts'

const query = {
  limit: told(integer, 'how many to list, the next ones first (100)'),
  from: told(text, '`next` of the answer before'),
  search: told(text, 'only those with this text in body, routing key, properties or headers'),
  truncate: told(integer, 'how many bytes of each body to give (1024)'),
  encoding: oneOf('auto', 'base64'),
}
const page = {
  items: listOf(named('DelayedMessage')),
  next: told(text, 'where the next page begins, also after an empty one; missing on the last'),
}
const acts = 'permission to read the exchange and to write to it'

export const delays: Chapter = {
  name: 'Delayed messages',
  about: 'Messages that exchanges deliver later, and those that queues delay.',
  schemas: {
    DelayedMessage: fields(
      {
        id: told(text, 'no other message ever has it; a restart or a takeover changes it'),
        due_at: told(integer, 'milliseconds since 1970'),
        delayed_by: told(orNull(text), 'the exchange that keeps it; null for a retry'),
        on_disk: told(flag, 'whether it is on disk only'),
        only_to: told(text, 'the queue that it waits for, if the others have it already'),
        delivery_count: told(integer, 'of a retry: how many deliveries have failed'),
        exchange: text,
        routing_key: text,
        properties: anything,
        payload_bytes: integer,
        payload: told(text, 'missing, like the other content, if it cannot be read'),
        payload_encoding: oneOf('string', 'base64'),
      },
      ['id', 'due_at', 'delayed_by'],
    ),
  },
  operations: {
    'GET /exchanges/:vhost/:exchange/delayed': {
      summary: 'Lists messages that an exchange delivers later',
      query,
      answers: {
        200: fields({ count: told(integer, 'how many wait in all'), ...page }, ['count', 'items']),
      },
      rights: 'permission to read the exchange',
    },
    'GET /queues/:vhost/:queue/delayed': {
      summary: 'Lists the messages that a queue delays, and those that exchanges keep for it',
      query,
      answers: {
        200: fields(
          {
            retries: told(
              integer,
              'how many messages of the queue wait for a retry or a delivery time',
            ),
            exchanges: told(
              listOf(
                fields({
                  name: text,
                  count: told(integer, 'how many it keeps, for any queue'),
                  permissions: allFields({ read: flag, write: flag }),
                }),
              ),
              'the exchanges that delay messages and lead to the queue',
            ),
            ...page,
          },
          ['retries', 'exchanges', 'items'],
        ),
      },
      rights: 'permission to read the queue; exchanges that the user may not read are left out',
    },
    'DELETE /exchanges/:vhost/:exchange/delayed/:id': does('Drops a delayed message', {
      rights: acts,
    }),
    'POST /exchanges/:vhost/:exchange/delayed/:id/deliver': {
      summary: 'Delivers a delayed message now',
      description:
        'The answer is 204 when all its queues have it, and 202 if the broker still holds it back after 5 seconds.',
      answers: { 202: allFields({ reason: text }), 204: undefined },
      refusals: {
        409: '`error` is `unroutable` or `refused`, and the message stays until its time for the queues that lack it; or `duplicate` or `dropped`, and it is gone',
      },
      rights: acts,
    },
  },
}
