// Describes the endpoints of the migration from another broker.

import type { Chapter, Operation } from '../operation.ts'
import {
  allFields,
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

const sentences = listOf(text)
const answers = { 200: named('Migration') }

const source = fields(
  {
    from: told(text, 'the HTTP API of the old broker, as `http://user:password@host:15672`'),
    user: told(text, 'if `from` has none'),
    password: told(text, 'if `from` has none'),
    vhosts: told(listOf(text), 'all by default'),
    amqp: told(text, 'its listener, as `amqps://host:5671`, if that is not where it says'),
    stream: told(text, 'the same for the stream protocol; with `none`, streams are copied by AMQP'),
    mqtt: told(text, 'the same for MQTT'),
  },
  ['from'],
)

const clients = allFields({
  count: integer,
  items: told(
    listOf(allFields({ name: text, user: text, host: text, protocol: text, vhost: text })),
    'the first 100',
  ),
})

function step(summary: string, side: string): Operation {
  return {
    summary,
    description: 'The step goes on after the answer. To ask again does no harm.',
    body: fields({ force: told(flag, 'wait neither for clients nor for delayed messages') }),
    answers,
    refusals: { 409: `\`error\` is \`clients_connected\`: the ${side} broker still has clients` },
  }
}

export const migration: Chapter = {
  name: 'Migration',
  about: 'Moves in from RabbitMQ, LavinMQ or another Warren. A node has one migration at a time.',
  schemas: {
    Migration: fields(
      {
        phase: oneOf(
          ...['none', 'joined', 'finishing', 'closing', 'releasing', 'switching', 'checking'],
          ...['finished', 'undoing', 'undone'],
        ),
        description: told(text, 'the phase in plain words'),
        next_step: text,
        from: told(text, 'without a login'),
        product: text,
        vhosts: listOf(text),
        started_at: told(integer, 'milliseconds since 1970'),
        ended_at: integer,
        forced: flag,
        abandoned: flag,
        counts: listOf(
          allFields({
            vhost: text,
            fetched: told(integer, 'messages that have come from the old broker'),
            sent: told(integer, 'messages that have gone to it'),
            there: told(orNull(integer), 'messages in its queues; null if it does not answer'),
            here: told(integer, 'messages in the queues here'),
            waiting: told(integer, 'publishes in the queue `amq.migration`'),
          }),
        ),
        waits_for: sentences,
        problems: sentences,
        clients_there: told(orNull(clients), 'null if the old broker does not answer in time'),
        clients_here: clients,
      },
      ['phase', 'description', 'next_step'],
    ),
  },
  operations: {
    'GET /migration': {
      summary: 'Shows the migration that is under way, or the last one',
      query: { clients: told(flag, 'whether to list the clients of both brokers (true)') },
      answers,
    },
    'POST /migration/plan': {
      summary: 'Tells what a migration would move, and changes nothing',
      body: source,
      answers: {
        200: allFields({
          from: text,
          product: text,
          listeners: fields({ amqp: text, stream: text, mqtt: text }),
          vhosts: listOf(
            allFields({
              vhost: text,
              users: integer,
              queues: integer,
              messages: integer,
              bytes: integer,
              also: told(sentences, 'its streams, MQTT sessions and retained messages'),
            }),
          ),
          seconds: told(integer, 'how long the messages take to move'),
          estimate: told(text, 'the same in words, with what it assumes'),
          clients: told(table, 'how many are connected there, by protocol'),
          differences: told(sentences, 'what will be otherwise here'),
          cannot_move: sentences,
          obstacles: told(sentences, 'why a start would be refused'),
        }),
      },
    },
    'POST /migration/start': {
      summary: 'Copies the definitions of the old broker, and joins it',
      description:
        'For the migration that is under way, it takes a new password, and copies the users, permissions and policies that are missing.',
      body: source,
      answers,
      refusals: { 409: 'Another migration is under way, or is being started' },
    },
    'POST /migration/finish': step('Moves the rest, and leaves the old broker', 'old'),
    'POST /migration/undo': step('Gives all messages back to the old broker', 'new'),
    'POST /migration/abandon': {
      summary: 'Ends the migration without the old broker',
      description: 'The messages that it still has do not move.',
      answers,
    },
  },
}
