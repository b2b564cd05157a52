// Describes the endpoints of queues, and of the messages in them.

import type { Chapter } from '../operation.ts'
import { does, lists, sets, shows, withHistories } from '../operation.ts'
import type { Schema } from '../schema.ts'
import {
  allFields,
  anything,
  fields,
  flag,
  integer,
  listOf,
  named,
  number,
  oneOf,
  orNull,
  table,
  text,
  told,
} from '../schema.ts'

const encoding = told(oneOf('auto', 'base64'), '`auto` gives text as it is, and the rest in base64')
const truncate = told(integer, 'how many bytes of each body to give')
const configures = 'permission to configure the queue'
const reads = 'permission to read the queue'
const keepsReplicas = {
  summary: 'Is refused: the cluster places the replicas itself',
  answers: { 400: named('Error') },
}

const search = told(
  text,
  'only messages that have this text, whatever its case, in the body, the routing key, a property or a header',
)
const mark = told(text, 'only the messages that waited when `peek` or `mark` gave this mark')
const hasChanged = { 412: 'The queue is no longer as `mark` or `ids` say, and nothing was done' }
const rate = told(integer, 'how many messages a second; without it, as many as possible')
const jobOptions: Readonly<Record<string, Schema>> = {
  ids: told(listOf(text), 'only these messages, as `peek` tells their ids; all have to wait still'),
  positions: told(
    listOf(integer),
    'whichever messages are at these positions; a restart gives positions out again',
  ),
  search,
  mark,
  rate,
  count: told(integer, 'how many messages in all'),
  from: told(integer, 'the position to begin at, as `next` in an earlier answer'),
}

const content = {
  exchange: text,
  routing_key: text,
  properties: anything,
  payload_bytes: integer,
  payload: text,
  payload_encoding: oneOf('string', 'base64'),
}

const peekOptions: Readonly<Record<string, Schema>> = {
  count: told(integer, 'how many messages (50); with `search`, 0 only counts the matches'),
  search,
  mark,
  after: told(text, 'only messages that have come after this mark'),
  from: told(
    integer,
    'the position to begin at, as `next` in the answer before; in a stream an offset, and a negative one counts from the end',
  ),
  since: told(text, 'in a stream, the time to begin at: ISO 8601, or milliseconds since 1970'),
  truncate: told(integer, 'how many bytes of each body to give (1024)'),
  unacked: told(flag, 'messages that consumers hold, instead of those that wait'),
  encoding,
}

export const queues: Chapter = {
  name: 'Queues',
  about: 'Queues and streams, and the messages in them.',
  schemas: {
    Queue: fields(
      {
        name: text,
        vhost: text,
        type: oneOf('classic', 'quorum', 'stream'),
        durable: flag,
        auto_delete: flag,
        exclusive: flag,
        arguments: table,
        earlier_arguments: told(
          listOf(table),
          'clients may still declare it with any of these; missing if there are none',
        ),
        sorting: told(
          flag,
          'there while its messages are sorted for other priorities or another type',
        ),
        state: told(text, '`running`, `paused`, or `down` while its shard group has no majority'),
        condition: told(text, 'as `state`, or `no_consumer` while messages wait for one'),
        node: told(text, 'its leader, or while it has none, one of its holders'),
        shard_group: told(integer, 'only in a cluster'),
        leader: told(orNull(text), 'not of classic queues, like `members` and `online`'),
        members: told(listOf(text), 'the nodes that hold its shard group'),
        online: told(listOf(text), 'those of them that run'),
        holders: told(
          listOf(
            allFields({ name: text, role: oneOf('leader', 'follower', 'down'), in_sync: flag }),
          ),
          'only in a cluster, and not in lists',
        ),
        policy: orNull(text),
        operator_policy: orNull(text),
        dead_letter_exchange: told(text, 'the one that holds, by argument or policy'),
        dead_letter_routing_key: text,
        effective_policy_definition: table,
        effective_settings: told(
          table,
          'what holds for the queue, by the keys of policies: each `value`, and its `source`, which is `argument`, `policy`, `operator_policy` or `default`; only for a single queue',
        ),
        messages: told(integer, 'all messages: those that wait and those that consumers hold'),
        messages_ready: integer,
        messages_unacknowledged: integer,
        messages_delayed: told(
          integer,
          'of a quorum queue: those that wait for their delivery time or a retry, and are not ready',
        ),
        message_bytes: integer,
        consumers: integer,
        message_stats: named('MessageStats'),
        consumer_details: listOf(named('Consumer')),
        permissions: told(
          fields({ configure: flag, write: flag, read: flag, publish: flag }),
          'what the user who asks may do; `publish` is about the default exchange; only for a single queue',
        ),
      },
      [],
    ),
    MessageStats: told(
      table,
      'counters such as `publish`, `deliver_get` and `ack`, each with its rate: `publish_details.rate`',
    ),
    ReceivedMessage: allFields({
      payload: text,
      payload_encoding: oneOf('string', 'base64'),
      payload_bytes: integer,
      redelivered: flag,
      exchange: text,
      routing_key: text,
      message_count: told(integer, 'how many messages are left in the queue'),
      properties: told(anything, 'an object; an empty list if there are none'),
    }),
    PeekedMessages: fields(
      {
        items: listOf(
          fields({
            id: told(text, 'never names another message; only of those that wait'),
            position: integer,
            offset: told(integer, 'in a stream, in place of the position'),
            arrived_at: told(integer, 'in a stream, in milliseconds since 1970'),
            persistent: flag,
            delivery_count: integer,
            consumer_tag: text,
            held_ms: number,
            connection_details: told(table, 'of the client that holds it'),
            channel_number: integer,
            ...content,
          }),
        ),
        next: told(integer, 'where the next page begins; missing on the last one'),
        mark: told(text, 'stands for all messages that waited when the first page was asked for'),
        messages_ready: told(integer, 'how many these are'),
        messages_on_disk: integer,
        scanned: told(integer, 'how many messages this step of a search has looked into'),
        matches: told(integer, 'how many of them have the text'),
        first_offset: told(orNull(integer), 'of a stream; null if it is empty'),
        last_offset: orNull(integer),
      },
      ['items'],
    ),
    MoveProgress: fields({
      action: told(
        oneOf('redrive', 'move', 'delete', 'replay'),
        'missing if there was no job since the last restart or takeover',
      ),
      running: flag,
      stopped: told(flag, 'whether somebody has ended it early'),
      moved: integer,
      skipped: integer,
      skipped_because: told(
        listOf(fields({ code: text, count: integer, text })),
        'why messages were left out, if any were: `no_destination`, `unroutable`, `refused` or `alarm`; in a replay `unroutable`, `own_stream`, `retention` or `unreadable`',
      ),
      ended_because: told(
        fields({ code: text, text }),
        'why a replay has ended early by itself: `refused`, `alarm` or `destination_deleted`',
      ),
      left: told(integer, 'how many messages the job has still to look at, at most'),
      next: told(integer, 'what to give as `from` to go on'),
    }),
  },
  operations: {
    'GET /queues': lists('Lists queues', named('Queue'), withHistories),
    'GET /queues/detailed': lists('Lists queues', named('Queue'), withHistories),
    'GET /queues/:vhost': lists(
      'Lists the queues of a virtual host',
      named('Queue'),
      withHistories,
    ),
    'GET /users/:user/queues': lists(
      'Lists the queues that a user has created',
      named('Queue'),
      withHistories,
    ),
    'GET /queues/:vhost/:queue': shows('Shows a queue and its consumers', named('Queue'), {
      shared: ['columns', 'history'],
    }),
    'PUT /queues/:vhost/:queue': sets(
      'Declares a queue',
      fields({
        durable: told(flag, 'true by default'),
        auto_delete: told(flag, 'false by default'),
        arguments: told(table, 'such as `{"x-queue-type": "quorum"}`'),
      }),
      { rights: configures },
    ),
    'PATCH /queues/:vhost/:queue': {
      summary: 'Changes the arguments of a queue, which keeps its messages and clients',
      query: { preview: told(flag, 'only tell what it would do') },
      body: allFields({
        arguments: told(table, 'those to set; `null` removes one, and `x-queue-type` is the type'),
      }),
      answers: {
        200: allFields({
          type: oneOf('classic', 'quorum', 'stream'),
          arguments: told(table, 'all that it would have'),
          messages_dropped: told(integer, 'how many a lower limit would drop or dead-letter now'),
          notes: told(listOf(text), 'what else follows, in sentences'),
        }),
        204: undefined,
      },
      rights: `${configures}; with a dead-letter exchange, also to read the queue and write to that`,
    },
    'DELETE /queues/:vhost/:queue/earlier-arguments': does(
      'Ends that clients may declare a queue with the arguments that it had before a change',
      { rights: configures },
    ),
    'DELETE /queues/:vhost/:queue': does('Deletes a queue and its messages', {
      query: {
        'if-empty': told(flag, 'only if it has no messages'),
        'if-unused': told(flag, 'only if it has no consumers'),
        mark: told(text, 'only if it is the queue of this mark, and has no later messages'),
        'with-later': told(flag, 'with `mark`: also if it has later messages'),
      },
      refusals: hasChanged,
      rights: configures,
    }),
    'POST /queues/quorum/:vhost/:queue/replicas/add': does(
      'Changes nothing, and succeeds if the node has a replica of the queue that is in sync',
      { body: allFields({ node: text }) },
    ),
    'POST /queues/quorum/replicas/on/:node/grow': does(
      'Changes nothing, and succeeds if the node has a replica of every shard group that is in sync',
    ),
    'DELETE /queues/quorum/:vhost/:queue/replicas/delete': keepsReplicas,
    'DELETE /queues/quorum/replicas/on/:node/shrink': keepsReplicas,
    'GET /queues/:vhost/:queue/bindings': lists('Lists the bindings of a queue', named('Binding')),
    'DELETE /queues/:vhost/:queue/contents': {
      summary: 'Deletes the messages that wait in a queue',
      query: { mark },
      answers: {
        200: allFields({ messages: told(integer, 'with `mark`: how many were deleted') }),
        204: undefined,
      },
      refusals: hasChanged,
      rights: reads,
    },
    'GET /queues/:vhost/:queue/mark': {
      summary: 'Counts the messages of a queue now, and gives a mark that stands for them',
      answers: {
        200: allFields({
          mark: text,
          messages_ready: integer,
          messages_unacknowledged: integer,
          consumers: integer,
        }),
      },
    },
    'POST /queues/:vhost/:queue/get': {
      summary: 'Takes messages from a queue',
      description:
        'To look at messages without changing anything, use `peek`. At most 64 MiB are given at a time.',
      body: fields(
        {
          count: told(integer, 'how many messages at most'),
          ackmode: oneOf(
            'ack_requeue_true',
            'ack_requeue_false',
            'reject_requeue_true',
            'reject_requeue_false',
          ),
          encoding,
          truncate,
        },
        ['count', 'ackmode', 'encoding'],
      ),
      answers: { 200: listOf(named('ReceivedMessage')) },
      rights: reads,
    },
    'GET /queues/:vhost/:queue/peek': {
      summary: 'Shows messages without taking them',
      query: peekOptions,
      answers: { 200: named('PeekedMessages') },
      refusals: hasChanged,
      rights: reads,
    },
    'POST /queues/:vhost/:queue/peek': {
      summary: 'Shows messages without taking them',
      body: fields(peekOptions),
      answers: { 200: named('PeekedMessages') },
      refusals: hasChanged,
      rights: reads,
    },
    'GET /queues/:vhost/:queue/tail': {
      summary:
        'Shows the latest messages that have come to a queue, also those that were consumed at once',
      description:
        'Messages are recorded from the first request until 30 seconds after the last: 20 a second at most, with 4 KiB of each body. The last 50 are kept. A stream gives its last 50 at any time.',
      query: { from: told(integer, '`next` of the answer before') },
      answers: {
        200: allFields({
          items: listOf(
            fields({
              sequence: told(integer, 'a gap tells how many messages were left out'),
              arrived_at: told(number, 'milliseconds since 1970'),
              ...content,
            }),
          ),
          next: integer,
        }),
      },
      rights: reads,
    },
    'PUT /queues/:vhost/:queue/pause': does('Pauses a queue: it takes messages and gives none', {
      rights: configures,
    }),
    'GET /queues/:vhost/:queue/publishers': {
      summary: 'Watches for a second who publishes to a queue',
      description: 'Of many messages, only the first 1000 are counted.',
      answers: {
        200: allFields({
          messages: integer,
          items: listOf(
            allFields({ connection: text, user: text, exchange: text, messages: integer }),
          ),
        }),
      },
    },
    'PUT /queues/:vhost/:queue/resume': does('Lets a paused queue go on', { rights: configures }),
    'POST /queues/:vhost/:queue/redrive': {
      summary: 'Sends dead letters back to where they died',
      body: fields({
        ...jobOptions,
        to: told(oneOf('queue', 'exchange'), 'back to the queue, or to the exchange before it'),
        keep_deaths: told(flag, 'whether they keep the headers that tell of their death'),
      }),
      answers: { 200: named('MoveProgress') },
      refusals: hasChanged,
      rights: `${reads} and to write to the exchanges that messages go through`,
    },
    'GET /queues/:vhost/:queue/redrive': progress('Shows how far the last job of a queue has come'),
    'DELETE /queues/:vhost/:queue/redrive': progress('Ends the job of a queue'),
    'POST /queues/:vhost/:queue/move': {
      summary: 'Moves messages to another queue',
      body: fields(
        {
          ...jobOptions,
          destination: told(text, 'a queue of the same virtual host, or at `destination_uri`'),
          destination_uri: told(
            text,
            'another broker, or `amqp:///vhost`; a shovel moves the messages there, which needs the tag policymaker',
          ),
        },
        ['destination'],
      ),
      answers: {
        200: named('MoveProgress'),
        202: fields({
          shovel: told(text, 'the name of the shovel; it deletes itself when it has finished'),
          messages: integer,
        }),
      },
      refusals: hasChanged,
      rights: `${reads} and to write to the default exchange`,
    },
    'GET /queues/:vhost/:queue/move': progress('Shows how far the last job of a queue has come'),
    'DELETE /queues/:vhost/:queue/move': progress('Ends the job of a queue'),
    'POST /queues/:vhost/:queue/delete-messages': {
      summary: 'Deletes the messages that ids, a search or positions name',
      body: fields(jobOptions),
      refusals: hasChanged,
      answers: { 200: named('MoveProgress') },
      rights: reads,
    },
    'GET /queues/:vhost/:queue/delete-messages': progress(
      'Shows how far the last job of a queue has come',
    ),
    'DELETE /queues/:vhost/:queue/delete-messages': progress('Ends the job of a queue'),
    'POST /queues/:vhost/:queue/replay': {
      summary: 'Copies a part of a stream to a queue or an exchange, in order',
      body: fields({
        destination: told(text, 'a queue; the messages keep their exchange and routing key'),
        exchange: told(text, 'an exchange, in place of `destination`'),
        routing_key: told(text, 'with `exchange`; without it, each message keeps its own'),
        from: told(anything, 'the first offset, or a time in ISO 8601 (the oldest message)'),
        to: told(anything, 'the last offset or time, which is included (the newest message)'),
        search,
        filter: told(
          listOf(text),
          'only messages whose header `x-stream-filter-value` is one of these',
        ),
        rate,
      }),
      answers: { 200: named('MoveProgress') },
      rights:
        'permission to read the stream and to write to the exchange, which for a queue is the default exchange',
    },
    'GET /queues/:vhost/:queue/replay': progress('Shows how far the last job of a queue has come'),
    'DELETE /queues/:vhost/:queue/replay': progress('Ends the job of a queue'),
    'GET /queues/quorum/:vhost/:queue/status': {
      summary: 'Shows the members of a quorum queue',
      refusals: { 503: 'It is no quorum queue' },
      answers: { 200: listOf(table) },
    },
    'POST /queues/:vhost/:queue/actions': {
      summary: 'Refuses every action: RabbitMQ had some for mirrored queues',
      body: fields({ action: text }, ['action']),
      answers: {},
    },
  },
}

function progress(summary: string): Chapter['operations'][string] {
  return { summary, answers: { 200: named('MoveProgress') } }
}
