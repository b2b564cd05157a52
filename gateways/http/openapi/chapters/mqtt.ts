// Describes the endpoints of MQTT's sessions and retained messages.

import type { Chapter } from '../operation.ts'
import { does, lists, sets, shows } from '../operation.ts'
import {
  fields,
  flag,
  integer,
  listOf,
  named,
  oneOf,
  orNull,
  table,
  text,
  told,
} from '../schema.ts'

const time = (when: string): ReturnType<typeof told> =>
  told(orNull(integer), `${when}, in milliseconds since 1970`)
const payload = {
  payload: told(text, 'its beginning'),
  payload_encoding: oneOf('string', 'base64'),
  payload_bytes: told(integer, 'the size of all of it'),
}
const retained = { qos: integer, expires_at: time('when it expires'), ...payload }
const ofOne = {
  version: told(text, 'not in lists; for the `DELETE`'),
  permissions: told(fields({ delete: flag }), 'not in lists; what the user who asks may do'),
}
const version = told(text, 'only if it still has this `version`')
const toSee = {
  rights: 'read access to `mqtt-subscription-CLIENTIDqos1` or `...qos0`, or the tag `monitoring`',
}
const toRead = { rights: 'read access to the exchange of MQTT, and to each topic' }
const tree = {
  ...toRead,
  description: 'A search gives the messages that it finds, without the levels above them.',
  query: { open: told(text, 'a topic whose next level is listed too; can be given many times') },
}

export const mqtt: Chapter = {
  name: 'MQTT',
  about:
    'Sessions and retained messages. In pages of a list of 5,000 or more, what is new can be missing for up to 30 seconds.',
  schemas: {
    MqttSession: fields({
      client_id: text,
      vhost: text,
      online: flag,
      user: told(orNull(text), 'of other users, only those who monitor are told it'),
      connection: told(orNull(text), 'the name of its connection; told as `user` is'),
      disconnected_at: time('when its last connection has ended'),
      expiry_interval: told(
        orNull(integer),
        'seconds that it outlives a connection; null: for ever',
      ),
      expires_at: time('when it ends unless the client comes back'),
      messages: told(integer, 'those that wait for this client alone, or are not acknowledged'),
      messages_unacknowledged: integer,
      queues: told(listOf(text), 'where these are'),
      subscriptions: told(listOf(named('Subscription')), 'in lists only the first ones'),
      more_subscriptions: told(flag, 'some are left out, or the user may not read them'),
      will: orNull(
        fields({
          topic: told(orNull(text), 'null if the user may not read it'),
          qos: integer,
          retain: flag,
          delay_interval: told(integer, 'seconds'),
          due_at: time('when it is published'),
          ...payload,
        }),
      ),
      ...ofOne,
    }),
    RetainedMessage: fields({
      topic: text,
      vhost: text,
      ...retained,
      stored_bytes: told(integer, 'only in lists; what it counts towards the limit'),
      properties: told(table, 'not in lists; as a client of AMQP would get them'),
      ...ofOne,
    }),
    MqttTopic: fields({
      topic: text,
      vhost: text,
      depth: told(integer, 'how many levels of the list are above it'),
      open: flag,
      messages_below: integer,
      stored_bytes: told(integer, 'of its own message and those below'),
      message: orNull(fields(retained)),
    }),
  },
  operations: {
    'GET /mqtt/sessions': lists('Lists the sessions of MQTT', named('MqttSession'), toSee),
    'GET /mqtt/sessions/:vhost': lists(
      'Lists the MQTT sessions of a virtual host',
      named('MqttSession'),
      toSee,
    ),
    'GET /mqtt/sessions/:vhost/:client': shows(
      'Shows the session of a client id',
      named('MqttSession'),
      toSee,
    ),
    'PUT /mqtt/sessions/:vhost/:client': sets(
      'Stores the session of a client id, as a migration does',
      fields({
        expiry_interval: told(orNull(integer), 'seconds; null: for ever'),
        disconnected_at: time('when its expiry has begun; null: its client is at another broker'),
        subscriptions: told(listOf(named('Subscription')), 'they replace those that it has'),
        has_queue: told(flag, 'it gets its queue even if no subscription needs one'),
        take_over: told(flag, 'its connection is closed, and its delayed will is dropped'),
      }),
      { description: 'Its waiting messages stay.', refusals: { 412: 'The client is connected' } },
    ),
    'DELETE /mqtt/sessions/:vhost/:client': does('Ends the session of a client id', {
      description:
        'Its connection is closed, its subscriptions and waiting messages are deleted, and its will is published.',
      query: { version, max_messages: told(integer, 'only if no more messages wait') },
      refusals: { 412: 'The session has changed' },
      rights:
        'configure access to its queues, read access to its topics, and the tag `administrator` if another user is connected to it',
    }),
    'GET /mqtt/retained': lists('Lists retained messages', named('RetainedMessage'), toRead),
    'GET /mqtt/retained/:vhost': lists(
      'Lists the retained messages of a virtual host',
      named('RetainedMessage'),
      toRead,
    ),
    'GET /mqtt/retained/:vhost/:topic': shows(
      'Shows the retained message of a topic',
      named('RetainedMessage'),
      {
        ...toRead,
        query: { truncate: told(integer, 'bytes of the payload at most; 65,536 by default') },
      },
    ),
    'DELETE /mqtt/retained/:vhost/:topic': does('Deletes the retained message of a topic', {
      description: 'Subscribers are not told.',
      query: { version },
      refusals: { 412: 'The topic has another message' },
      rights: 'read and write access to the exchange of MQTT, and to the topic',
    }),
    'GET /mqtt/topics': lists('Lists retained messages as a tree', named('MqttTopic'), tree),
    'GET /mqtt/topics/:vhost': lists(
      'Lists the retained messages of a virtual host as a tree',
      named('MqttTopic'),
      tree,
    ),
  },
}
