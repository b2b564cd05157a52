// Describes the endpoints that tell where messages would go, and who depends on a queue or exchange.

import type { Chapter, Operation } from '../operation.ts'
import { lists } from '../operation.ts'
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

const steps = {
  steps: told(listOf(named('RouteStep')), 'each is followed by all that it leads to'),
  truncated: told(flag, 'whether steps are left out, as beyond 1000'),
}

const payloadBytes = told(integer, 'the size of the body, for queues that limit their bytes (0)')

const tryRoute: Operation = {
  summary: 'Tells where a message would go, and why',
  description: 'Nothing is published, and nothing changes.',
  answers: { 200: named('Route') },
}

export const routing: Chapter = {
  name: 'Routes',
  about: 'Where messages would go, as the router of real messages finds it.',
  schemas: {
    Route: allFields({
      outcome: told(
        oneOf('routed', 'unroutable', 'nacked', 'refused'),
        'what the publisher would hear',
      ),
      text: told(text, 'the answer in words'),
      queues: told(listOf(text), 'those that would get the message'),
      possible_queues: told(
        listOf(text),
        'those for which that depends on chance, or on ids seen before',
      ),
      full_queues: told(listOf(text), 'those that would refuse it'),
      mqtt_subscribers: told(
        orNull(flag),
        'whether subscribers of QoS 0 would get it; null without the tag `monitoring` or permission to publish any key to the exchange',
      ),
      ...steps,
    }),
    RouteStep: fields(
      {
        from: told(integer, 'the index of the step that leads here'),
        by: oneOf('start', 'binding', 'name', 'alternate', 'dead_letter'),
        type: told(
          oneOf('exchange', 'queue', 'subscribers', 'requester'),
          '`subscribers` are those of MQTT with QoS 0, and a `requester` waits for a direct reply',
        ),
        name: text,
        when: told(oneOf('always', 'maybe', 'if_dead'), 'whether the message comes here'),
        result: oneOf(
          'passed',
          'delayed',
          'taken',
          'again',
          'no_binding',
          'missing',
          'internal',
          'too_costly',
          'full',
          'other_topic',
          'cycle',
        ),
        depends_on: told(
          oneOf('chance', 'duplicate', 'key', 'content'),
          'why it is open what follows',
        ),
        bindings: told(
          listOf({
            allOf: [
              named('Binding'),
              fields({ further_key: told(text, 'the key from CC or BCC that it matches') }),
            ],
          }),
          'up to 10 of those that lead here',
        ),
        delay: told(integer, 'for how many milliseconds the exchange keeps the message'),
        dead_letter: fields({
          reason: oneOf('rejected', 'expired', 'maxlen'),
          routing_key: text,
          loss: told(oneOf('dropped', 'kept'), 'what becomes of it, if no queue takes it'),
        }),
        reason: told(text, 'why the message comes here, in words'),
        text: told(text, 'what becomes of it here, in words'),
      },
      ['by', 'type', 'name', 'when', 'result', 'bindings', 'reason', 'text'],
    ),
    Dependant: fields({
      type: told(
        oneOf('queue', 'exchange', 'policy'),
        'a policy is listed while nothing gets the setting from it',
      ),
      name: text,
      setting: oneOf('dead-letter-exchange', 'alternate-exchange'),
      exchange: told(text, 'the value of the setting'),
      source: oneOf('argument', 'policy'),
      policy: text,
      text,
    }),
  },
  operations: {
    'GET /exchanges/:vhost/:exchange/route': {
      ...tryRoute,
      query: { routing_key: text, properties: told(text, 'as JSON'), payload_bytes: payloadBytes },
    },
    'POST /exchanges/:vhost/:exchange/route': {
      ...tryRoute,
      body: fields({
        routing_key: text,
        properties: told(
          table,
          'as for a publish, such as `{"headers": {"size": 3, "CC": ["audit"]}}`',
        ),
        payload_bytes: payloadBytes,
        payload: told(text, 'in place of `payload_bytes`'),
        payload_encoding: oneOf('string', 'base64'),
      }),
    },
    'GET /queues/:vhost/:queue/dead-letter-route': {
      summary: 'Tells where the dead letters of a queue can go',
      answers: { 200: allFields(steps) },
    },
    'GET /exchanges/:vhost/:exchange/dependants': lists(
      'Lists whose dead letters or unrouted messages can come to an exchange',
      named('Dependant'),
    ),
    'GET /queues/:vhost/:queue/dependants': lists(
      'Lists whose dead letters or unrouted messages can come to a queue',
      named('Dependant'),
    ),
  },
}
