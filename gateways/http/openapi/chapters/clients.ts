// Describes the endpoints of connections, channels, consumers, and clients of the stream protocol.

import type { Chapter } from '../operation.ts'
import { does, lists, listsAll, shows } from '../operation.ts'
import {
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

const closes = {
  description: 'The client is told the reason that the header `x-reason` of the request has.',
}

export const clients: Chapter = {
  name: 'Clients',
  about: 'Connections, channels and consumers. Who is no monitoring user sees their own.',
  schemas: {
    Connection: fields({
      name: told(text, 'as `127.0.0.1:50000 -> 127.0.0.1:5672`'),
      user_provided_name: told(text, 'its `connection_name`, or the client id of MQTT'),
      mqtt_session: told(text, 'the `client_id` in the list of MQTT sessions'),
      is_told_close_reason: told(
        flag,
        'only of MQTT, whose versions before 5 have no place for one',
      ),
      protocol: text,
      state: text,
      user: text,
      vhost: text,
      host: text,
      port: integer,
      peer_host: text,
      peer_port: integer,
      ssl: flag,
      connected_at: told(integer, 'milliseconds since 1970'),
      channels: integer,
      client_properties: table,
      recv_oct: told(integer, 'bytes received'),
      send_oct: told(integer, 'bytes sent'),
    }),
    Channel: fields({
      name: text,
      number: integer,
      user: text,
      vhost: text,
      state: text,
      condition: told(text, 'as `state`, or `prefetch_full` while its consumers can get no more'),
      connection_details: table,
      prefetch_count: integer,
      consumer_count: integer,
      confirm: flag,
      transactional: flag,
      messages_unacknowledged: integer,
      messages_unconfirmed: integer,
      message_stats: named('MessageStats'),
      consumer_details: listOf(named('Consumer')),
    }),
    Consumer: fields({
      consumer_tag: text,
      queue: fields({ name: text, vhost: text }),
      channel_details: table,
      ack_required: flag,
      exclusive: flag,
      prefetch_count: integer,
      active: flag,
      activity_status: text,
      arguments: table,
      consumer_timeout: number,
      messages_unacknowledged: integer,
      message_stats: table,
    }),
    Subscription: fields({
      name: told(text, 'the topic filter of MQTT, or the destination of STOMP'),
      queue: told(orNull(text), 'null if messages go straight to the client'),
      qos: told(integer, 'only of MQTT, as the next three'),
      no_local: flag,
      retain_as_published: flag,
      identifier: told(integer, 'only if the client has given one'),
      id: told(orNull(text), 'only of STOMP, as the next one'),
      ack: oneOf('auto', 'client', 'client-individual'),
    }),
    Session: fields({
      channel_number: integer,
      handle_max: integer,
      incoming_links: listOf(table),
      outgoing_links: listOf(table),
    }),
    StreamPublisher: fields({
      connection_details: table,
      queue: fields({ name: text, vhost: text }),
      publisher_id: integer,
      reference: orNull(text),
      published: integer,
      confirmed: integer,
      errored: integer,
    }),
    StreamConsumer: fields({
      connection_details: table,
      queue: fields({ name: text, vhost: text }),
      subscription_id: integer,
      credits: integer,
      consumed: integer,
      offset: integer,
      offset_lag: integer,
      active: flag,
      activity_status: text,
      properties: table,
    }),
  },
  operations: {
    'GET /connections': lists('Lists connections', named('Connection'), {
      description:
        '`search` also looks at the name that the client has given, its MQTT client id or container id, its user and its protocol.',
    }),
    'GET /vhosts/:vhost/connections': lists(
      'Lists the connections to a virtual host',
      named('Connection'),
    ),
    'GET /connections/username/:user': lists(
      'Lists the connections of a user',
      named('Connection'),
    ),
    'DELETE /connections/username/:user': does('Closes all connections of a user', closes),
    'GET /connections/:connection': {
      summary: 'Shows a connection',
      answers: { 200: named('Connection') },
    },
    'DELETE /connections/:connection': does('Closes a connection', {
      ...closes,
      query: { connected_at: told(integer, 'only if it is the connection that began then') },
      refusals: { 412: 'Another connection has the name now' },
    }),
    'GET /connections/:connection/subscriptions': lists(
      'Lists the subscriptions of an MQTT or STOMP connection',
      named('Subscription'),
    ),
    'GET /connections/:connection/channels': lists(
      'Lists the channels of a connection',
      named('Channel'),
    ),
    'GET /connections/:connection/sessions': listsAll(
      'Lists the sessions of an AMQP 1.0 connection',
      named('Session'),
    ),
    'GET /channels': lists('Lists channels', named('Channel')),
    'GET /vhosts/:vhost/channels': lists('Lists the channels of a virtual host', named('Channel')),
    'GET /channels/:channel': shows('Shows a channel and its consumers', named('Channel'), {
      shared: [],
    }),
    'GET /consumers': listsAll('Lists consumers', named('Consumer')),
    'GET /consumers/:vhost': listsAll('Lists the consumers in a virtual host', named('Consumer')),
    'GET /stream/connections': lists(
      'Lists the connections of the stream protocol',
      named('Connection'),
    ),
    'GET /stream/connections/:vhost': lists(
      'Lists the connections of the stream protocol to a virtual host',
      named('Connection'),
    ),
    'GET /stream/connections/:vhost/:connection': {
      summary: 'Shows a connection of the stream protocol',
      answers: { 200: named('Connection') },
    },
    'DELETE /stream/connections/:vhost/:connection': does(
      'Closes a connection of the stream protocol',
      closes,
    ),
    'GET /stream/connections/:vhost/:connection/publishers': listsAll(
      'Lists the publishers of a connection',
      named('StreamPublisher'),
    ),
    'GET /stream/connections/:vhost/:connection/consumers': listsAll(
      'Lists the stream consumers of a connection',
      named('StreamConsumer'),
    ),
    'GET /stream/publishers': listsAll('Lists publishers to streams', named('StreamPublisher')),
    'GET /stream/publishers/:vhost': listsAll(
      'Lists publishers to the streams of a virtual host',
      named('StreamPublisher'),
    ),
    'GET /stream/publishers/:vhost/:stream': listsAll(
      'Lists the publishers to a stream',
      named('StreamPublisher'),
    ),
    'GET /stream/consumers': listsAll('Lists consumers of streams', named('StreamConsumer')),
    'GET /stream/consumers/:vhost': listsAll(
      'Lists consumers of the streams of a virtual host',
      named('StreamConsumer'),
    ),
    'GET /stream/:vhost/:queue/tracking': {
      summary: 'Shows what a stream remembers of its publishers and consumers',
      query: { type: told(oneOf('all', 'offset', 'writer'), 'one of the two only') },
      answers: {
        200: fields({
          offsets: told(table, 'the stored offset of each consumer'),
          writers: told(table, 'the last publishing id of each publisher'),
        }),
      },
    },
    'PUT /stream/super-streams/:vhost/:name': does('Makes a super stream', {
      body: fields({
        partitions: told(integer, 'how many streams; either this or `binding-keys`'),
        'binding-keys': told(text, 'names of the partitions, with commas between them'),
        arguments: told(table, 'for each of the streams, as `{"max-age": "1D"}`'),
      }),
    }),
    'DELETE /stream/super-streams/:vhost/:name': does('Deletes a super stream and its partitions'),
  },
}
