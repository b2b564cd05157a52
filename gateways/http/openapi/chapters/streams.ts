// Describes the endpoints that tell how far the consumers of a stream have come.

import type { Chapter } from '../operation.ts'
import { does } from '../operation.ts'
import { allFields, fields, flag, integer, listOf, orNull, text, told } from '../schema.ts'

const reads = 'permission to read the stream'
const lag = 'how many messages of the stream are still to come'

export const streams: Chapter = {
  name: 'Offsets of streams',
  about: 'The size of a stream, and how far its consumers have come. `peek` shows its messages.',
  operations: {
    'GET /queues/:vhost/:queue/offsets': {
      summary: 'Shows the size and the offsets of a stream, and the lag of its consumers',
      query: {
        limit: told(integer, 'how many of each list, those furthest behind first (100)'),
        name: told(text, 'only stored offsets whose names contain this'),
      },
      answers: {
        200: allFields({
          stream_id: told(integer, 'a stream that is declared again has another'),
          first_offset: told(orNull(integer), 'null if the stream is empty'),
          last_offset: orNull(integer),
          messages: integer,
          bytes: told(integer, 'the size of its segments'),
          consumer_count: integer,
          consumers: listOf(
            allFields({
              consumer_tag: text,
              name: orNull(text),
              connection_name: text,
              user_provided_name: told(orNull(text), 'what the client calls its connection'),
              user: text,
              next_offset: told(orNull(integer), 'null while it waits for its turn'),
              lag: told(orNull(integer), lag),
              messages_unacknowledged: integer,
            }),
          ),
          stored_offset_count: integer,
          stored_offsets: listOf(
            allFields({
              name: text,
              offset: told(orNull(integer), 'null if only the place where it began is stored'),
              next_offset: told(integer, 'where a consumer of that name goes on'),
              lag: told(integer, lag),
              in_use: told(flag, 'whether a consumer of that name is connected'),
            }),
          ),
        }),
      },
      rights: reads,
    },
    'POST /queues/:vhost/:queue/reset-offset': does(
      'Makes a named consumer go on at another offset',
      {
        description:
          'The stream stores the offset before `next_offset`. For 0 it removes the stored offset.',
        body: fields(
          {
            name: text,
            next_offset: told(integer, 'from the first offset to the one behind the last'),
            expected: told(integer, '`next_offset` of that name, as it was listed'),
            stream_id: told(integer, 'as it was listed'),
          },
          ['name', 'next_offset', 'expected'],
        ),
        refusals: { 412: 'The offset or the stream has changed, or the consumer is connected' },
        rights: reads,
      },
    ),
  },
}
