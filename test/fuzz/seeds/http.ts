// A request to each endpoint of the HTTP API. They are made from its OpenAPI description, so a new endpoint
// is fuzzed too.

import { chapters } from '../../../gateways/http/openapi/document.ts'
import type { Schema } from '../../../gateways/http/openapi/schema.ts'

const vhost = 'v'
const secret = 'a secret of sixteen bytes'
const durable = { vhost, durable: true, auto_delete: false }
const all = { configure: '.*', write: '.*', read: '.*' }
const definition = { 'max-length': 5, 'message-ttl': 100_000 }
const source = { 'src-uri': 'amqp:///v', 'src-queue': 'q' }

/** What is there before each input. */
export const definitions: object = {
  vhosts: [{ name: vhost, description: 'd', tags: ['t'] }],
  users: [{ name: 'u', password: 'p', tags: ['management'], limits: { 'max-channels': 1 } }],
  permissions: [{ vhost, user: 'u', ...all }],
  topic_permissions: [{ vhost, user: 'u', exchange: 'e', write: '.*', read: '.*' }],
  queues: [
    { ...durable, name: 'q', arguments: { 'x-dead-letter-exchange': 'e' } },
    { ...durable, name: 'r', arguments: { 'x-queue-type': 'quorum' } },
  ],
  exchanges: [
    { ...durable, name: 'e', type: 'x-delayed-message', arguments: { 'x-delayed-type': 'topic' } },
  ],
  bindings: [
    {
      vhost,
      source: 'e',
      destination: 'q',
      destination_type: 'queue',
      routing_key: 'k',
      arguments: {},
    },
  ],
  policies: [{ vhost, name: 'n', pattern: 'r', 'apply-to': 'queues', priority: 1, definition }],
  parameters: [{ vhost, component: 'http-source', name: 'n', value: { queue: 'q', secret } }],
  global_parameters: [{ name: 'n', value: 1 }],
}

export const publishes: readonly string[] = [{}, { 'x-delay': 60_000 }].map((headers) =>
  request('POST /exchanges/v/e/publish', {
    routing_key: 'k',
    payload: 'p',
    payload_encoding: 'string',
    properties: { headers },
  }),
)

/** Valid values, by the name of a field or of a part of the path. */
const examples: Readonly<Record<string, unknown>> = {
  ...all,
  vhost,
  definition,
  user: 'u',
  queue: 'q',
  exchange: 'e',
  source: 'e',
  destination: 'q',
  component: 'http-source',
  id: 1,
  'apply-to': 'queues',
  'binding-keys': undefined,
  rates: 'queues/v/q',
  type: 'topic',
  pattern: 'q',
  routing_key: 'k',
  password_hash: undefined,
  hashing_algorithm: 'rabbit_password_hashing_sha512',
  expires_at: '2100-01-01',
  password_expires_at: '2100-01-01',
  arguments: { 'x-max-length': 5, 'x-dead-letter-exchange': 'e', 'x-match': 'any', list: [1] },
  properties: {
    delivery_mode: 2,
    priority: 1,
    expiration: '9000',
    timestamp: 1,
    message_id: 'm',
    headers: { CC: ['k'], a: 1 },
  },
}

const parameters = [
  [
    'shovel',
    {
      ...source,
      'dest-uri': 'amqps://u:p@h:1/v?heartbeat=1',
      'dest-publish-properties': { priority: 1 },
    },
  ],
  [
    'shovel',
    {
      ...source,
      'dest-uri': 'https://u:p@h/p?q',
      'dest-secret': secret,
      'dest-headers': { a: 'b' },
    },
  ],
  ['federation-upstream', { uri: ['amqp://h'], 'max-hops': 2, 'ack-mode': 'on-confirm' }],
  ['federation-upstream-set', [{ upstream: 'n' }]],
  ['mqtt-bridge', { uri: 'mqtt://h', topics: ['a/# both 1 b/ c/'] }],
  ['operator_policy', { pattern: 'q', definition, priority: 1, 'apply-to': 'queues' }],
  ['vhost-limits', { 'max-queues': 5 }],
] as const

export function requests(): string[] {
  const described = chapters.flatMap(({ operations }) => Object.entries(operations))
  const form = `--b\r\nContent-Disposition: form-data; name="file"\r\n\r\n{"queues":[]}\r\n--b--\r\n`
  return [
    ...described.map(([route, { body, query = {} }]) => {
      const path = route.replaceAll(/:(\w+)/g, (_, name) => String(examples[name] ?? 'n'))
      const pairs = Object.entries(query).map(
        ([name, schema]) => `${name}=${exampleOf(name, schema)}`,
      )
      return request(`${path}?${pairs.join('&')}`, body && exampleOf('', body))
    }),
    ...parameters.map(([component, value]) =>
      request(`PUT /parameters/${component}/v/n`, { value }),
    ),
    ...Object.entries(definitions).map(([list, items]) =>
      request('POST /definitions', { [list]: items }),
    ),
    request('PUT /queues/v/new', { durable: true, arguments: examples['arguments'] }),
    request('PUT /exchanges/v/new', { type: 'headers', arguments: { 'alternate-exchange': 'e' } }),
    request('PUT /vhost-limits/v/max-queues', { value: 5 }),
    request('POST /queues/v/q/move', { destination: 'r', count: 1 }),
    'GET /api/queues?page=1&page_size=5&name=q&use_regex=true&sort=n&columns=n,arguments.note\nx-vhost: v',
    'GET /api/queues/v/q?lengths_age=60&lengths_incr=5&msg_rates_age=60&msg_rates_incr=5',
    'OPTIONS /api/queues\norigin: http://a\naccess-control-request-method: PUT',
    'POST /api/login\n\nusername=u&password=p',
    `POST /api/definitions/v?prune=true\ncontent-type: multipart/form-data; boundary=b\n\n${form}`,
    'POST /api/http-sources/v/n\nwebhook-id: 1\nwebhook-timestamp: 1\nwebhook-signature: v1,AAAA\n\n{}',
    'GET /api/whoami\nauthorization: Bearer eyJ.e.e',
    'GET /metrics/detailed?family=queue_coarse_metrics&vhost=v',
    'GET /assets/n\naccept-encoding: br, gzip\nif-none-match: "1"',
  ]
}

function request(route: string, body: unknown): string {
  return `${route.replace(' ', ' /api')}\ncontent-type: application/json\n\n${JSON.stringify(body) ?? ''}`
}

function exampleOf(name: string, schema: Schema): unknown {
  if (Array.isArray(schema['enum'])) return schema['enum'][0]
  if (name in examples) return examples[name]
  const [type] = [schema['type']].flat()
  if (type === 'array') return [exampleOf('', schema['items'] as Schema)]
  if (type === 'boolean') return name === 'durable'
  if (type === 'integer' || type === 'number') return 1
  if (type !== 'object') return 'n'
  const fields = Object.entries((schema['properties'] ?? {}) as Record<string, Schema>)
  return Object.fromEntries(fields.map(([field, inner]) => [field, exampleOf(field, inner)]))
}
