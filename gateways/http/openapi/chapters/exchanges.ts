// Describes the endpoints of exchanges and bindings.

import type { Chapter, Operation } from '../operation.ts'
import { does, lists, listsAll, marked, sets, shows, withHistories } from '../operation.ts'
import { allFields, fields, flag, named, oneOf, table, text, told } from '../schema.ts'

const configures = 'permission to configure the exchange'
const binds = 'permission to write to the destination and to read the source'
const bindingFields = {
  routing_key: text,
  arguments: told(table, 'what a headers exchange compares, for example'),
}

const implicit = told(
  flag,
  '`false` leaves out the binding that every queue has to the default exchange',
)

export const exchanges: Chapter = {
  name: 'Exchanges and bindings',
  about: 'In paths, the default exchange has the name `amq.default`.',
  schemas: {
    Exchange: fields({
      name: text,
      vhost: text,
      type: told(text, '`direct`, `fanout`, `topic`, `headers` and others'),
      durable: flag,
      auto_delete: flag,
      internal: flag,
      arguments: table,
      policy: text,
      alternate_exchange: told(text, 'the one that holds, by argument or policy'),
      mark: told(text, 'for its deletion; only for a single exchange'),
      message_stats: named('MessageStats'),
      permissions: told(
        fields({ configure: flag, write: flag, read: flag }),
        'what the user who asks may do; only for a single exchange',
      ),
    }),
    Binding: fields({
      source: text,
      vhost: text,
      destination: text,
      destination_type: oneOf('queue', 'exchange'),
      routing_key: text,
      arguments: table,
      properties_key: told(text, 'what the binding is called in paths'),
      mark: told(text, 'for its deletion'),
    }),
  },
  operations: {
    'GET /exchanges': lists('Lists exchanges', named('Exchange'), withHistories),
    'GET /exchanges/:vhost': lists(
      'Lists the exchanges of a virtual host',
      named('Exchange'),
      withHistories,
    ),
    'GET /exchanges/:vhost/:exchange': shows('Shows an exchange', named('Exchange'), {
      shared: ['columns', 'history'],
    }),
    'PUT /exchanges/:vhost/:exchange': sets(
      'Declares an exchange',
      fields({
        type: told(text, '`direct` by default'),
        durable: told(flag, 'false by default'),
        auto_delete: flag,
        internal: told(flag, 'whether only other exchanges can send to it'),
        arguments: table,
      }),
      { rights: configures },
    ),
    'DELETE /exchanges/:vhost/:exchange': does('Deletes an exchange', {
      query: { 'if-unused': told(flag, 'only if nothing is bound to it'), ...marked.query },
      refusals: marked.refusals,
      rights: configures,
    }),
    'GET /exchanges/:vhost/:exchange/bindings/source': lists(
      'Lists the bindings that lead away from an exchange',
      named('Binding'),
    ),
    'GET /exchanges/:vhost/:exchange/bindings/destination': lists(
      'Lists the bindings that lead to an exchange',
      named('Binding'),
    ),
    'POST /exchanges/:vhost/:exchange/publish': {
      summary: 'Publishes a message',
      description:
        'Meant for single messages: for many, use a client library. The answer comes when the message is safe.',
      body: fields(
        {
          routing_key: text,
          properties: told(table, 'such as `{"delivery_mode": 2, "headers": {}}`'),
          payload: text,
          payload_encoding: oneOf('string', 'base64'),
        },
        ['routing_key', 'properties', 'payload', 'payload_encoding'],
      ),
      answers: { 200: allFields({ routed: told(flag, 'whether any queue has got it') }) },
      rights: 'permission to write to the exchange',
    },
    'GET /bindings': listsAll('Lists bindings', named('Binding'), { query: { implicit } }),
    'GET /bindings/:vhost': listsAll('Lists the bindings of a virtual host', named('Binding'), {
      query: { implicit },
    }),
    ...bindingsTo('q', 'a queue'),
    ...bindingsTo('e', 'another exchange'),
  },
}

function bindingsTo(letter: string, kind: string): Record<string, Operation> {
  const path = `/bindings/:vhost/e/:source/${letter}/:destination`
  return {
    [`GET ${path}`]: listsAll(`Lists the bindings from an exchange to ${kind}`, named('Binding')),
    [`POST ${path}`]: {
      summary: `Binds an exchange to ${kind}`,
      description: 'The header `location` of the answer has the path of the binding.',
      body: fields(bindingFields),
      answers: { 201: undefined },
      rights: binds,
    },
    [`GET ${path}/:key`]: {
      summary: `Shows a binding from an exchange to ${kind}`,
      answers: { 200: named('Binding') },
    },
    [`DELETE ${path}/:key`]: does(`Deletes a binding from an exchange to ${kind}`, {
      ...marked,
      rights: binds,
    }),
  }
}
