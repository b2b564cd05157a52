// Describes the endpoints of shovels and federation links.

import type { Chapter } from '../operation.ts'
import { does, listsAll, shows } from '../operation.ts'
import { anything, fields, integer, named, oneOf, orNull, text, told } from '../schema.ts'

const common = {
  node: text,
  vhost: text,
  timestamp: told(text, 'when it got into its state, in UTC'),
  blocked_status: told(
    oneOf('running', 'flow', 'blocked'),
    '`flow`: messages wait for the destination; `blocked`: that has an alarm or refuses them',
  ),
  next_attempt_in: told(
    orNull(integer),
    'only of a link that has failed: seconds until it tries again; 0: it is trying; null: it waits for a change or a restart',
  ),
  forwarded: told(integer, 'messages that the destination has taken'),
  rejected: told(
    integer,
    'messages that the destination will never take; their source has dead-lettered or dropped them',
  ),
  pending: told(integer, 'messages that were received and are not sent yet'),
  remaining_unacked: told(integer, 'messages that wait for their confirm'),
}

const ends = ['src', 'dest'].flatMap((side) =>
  ['protocol', 'uri', 'queue', 'exchange', 'exchange_key', 'address'].map(
    (field) => [`${side}_${field}`, text] as const,
  ),
)

const readers = { rights: 'the tag monitoring or policymaker' }
const shovel = named('Shovel')
const link = named('FederationLink')

export const links: Chapter = {
  name: 'Shovels and federation',
  about:
    'Links that move messages between brokers. They are defined by the runtime parameters `shovel`, `mqtt-bridge`, `http-source`, `federation-upstream` and `federation-upstream-set`. URIs are shown without credentials.',
  schemas: {
    Shovel: fields({
      name: text,
      type: oneOf('dynamic', 'static'),
      state: oneOf('starting', 'running', 'terminated'),
      reason: told(text, 'why it has terminated, or why the last request of a webhook has failed'),
      ...Object.fromEntries(ends),
      remaining: told(anything, 'messages until it deletes itself, or `unlimited`'),
      unroutable: told(
        integer,
        'forwarded messages that the exchange at the destination has dropped',
      ),
      unroutable_at: told(integer, 'when it has dropped the last one, in milliseconds since 1970'),
      ...common,
    }),
    MqttBridge: fields({
      name: text,
      type: oneOf('dynamic'),
      uri: text,
      client_id: text,
      state: oneOf('starting', 'running', 'terminated'),
      reason: told(text, 'why it has terminated, or why a message was rejected'),
      ...common,
    }),
    FederationLink: fields({
      id: text,
      type: oneOf('exchange', 'queue'),
      exchange: text,
      queue: text,
      upstream: text,
      upstream_exchange: text,
      upstream_queue: text,
      consumer_tag: text,
      uri: text,
      status: oneOf('starting', 'running', 'error'),
      error: told(text, 'why it has failed'),
      local_connection: text,
      ...common,
    }),
  },
  operations: {
    'GET /shovels': listsAll('Lists shovels', shovel, readers),
    'GET /shovels/:vhost': listsAll('Lists the shovels of a virtual host', shovel, readers),
    'GET /shovels/vhost/:vhost/:name': shows('Shows a shovel', shovel, readers),
    'DELETE /shovels/vhost/:vhost/:name': does('Deletes a dynamic shovel'),
    'DELETE /shovels/vhost/:vhost/:name/restart': does('Restarts a shovel'),
    'GET /federation-links': listsAll('Lists federation links', link, readers),
    'GET /federation-links/:vhost': listsAll(
      'Lists the federation links of a virtual host',
      link,
      readers,
    ),
    'GET /federation-links/state/down': listsAll('Lists failed federation links', link, readers),
    'GET /federation-links/:vhost/state/down': listsAll(
      'Lists the failed federation links of a virtual host',
      link,
      readers,
    ),
    'DELETE /federation-links/vhost/:vhost/:id/:node/restart': does('Restarts a federation link'),
    'GET /mqtt-bridges': listsAll('Lists MQTT bridges', named('MqttBridge'), readers),
    'GET /mqtt-bridges/:vhost': listsAll(
      'Lists the MQTT bridges of a virtual host',
      named('MqttBridge'),
      readers,
    ),
    'DELETE /mqtt-bridges/vhost/:vhost/:name/restart': does('Restarts an MQTT bridge'),
    'POST /http-sources/:vhost/:name': does('Publishes the body of a signed request', {
      description:
        'In place of a login, the request has the headers `webhook-id`, `webhook-timestamp` and `webhook-signature` of Standard Webhooks, or those of GitHub.',
      body: anything,
      bodyType: '*/*',
      refusals: {
        401: 'The signature is missing, wrong or too old.',
        413: 'The body is larger than the source allows.',
        503: 'The message was not confirmed. Send it again later.',
      },
    }),
  },
}
