// Definitions files of several versions of RabbitMQ, and what is wrong with others.

import { describe, expect, test } from 'vitest'
import { readDefinitions } from '../../../shared/definitions/reader.ts'

const user = {
  name: 'app',
  password_hash: 'kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR',
  hashing_algorithm: 'rabbit_password_hashing_sha256',
  tags: ['monitoring', 'policymaker'],
}

function read(file: object): ReturnType<typeof readDefinitions>['definitions'] {
  return readDefinitions(file).definitions
}

describe('a definitions file', () => {
  test('may have tags as a list or in one text, and none', () => {
    const tagsOf = (tags: unknown): unknown => read({ users: [{ ...user, tags }] }).users[0]?.tags
    expect(tagsOf(['a', 'b'])).toEqual(['a', 'b'])
    expect(tagsOf('a,b')).toEqual(['a', 'b'])
    expect(tagsOf('a, b')).toEqual(['a', 'b'])
    expect(tagsOf('')).toEqual([])
  })

  test('of a version before 3.6 has MD5 hashes without saying so', () => {
    const { hashing_algorithm: _, ...old } = user
    const algorithmIn = (version: string, bytes = 36): unknown =>
      read({
        rabbit_version: version,
        users: [{ ...old, password_hash: Buffer.alloc(bytes).toString('base64') }],
      }).users[0]?.hashingAlgorithm
    expect(algorithmIn('3.5.7')).toBe('rabbit_password_hashing_md5')
    expect(algorithmIn('3.6.0')).toBe('rabbit_password_hashing_sha256')
    expect(algorithmIn('3.10.1')).toBe('rabbit_password_hashing_sha256')
    expect(algorithmIn('4.0.5')).toBe('rabbit_password_hashing_sha256')
    expect(algorithmIn('4.4.0', 48)).toBeUndefined()
  })

  test('names the type of a queue in its arguments, in a field, or not at all', () => {
    const argumentsOf = (queue: object): unknown =>
      read({ queues: [{ vhost: '/', name: 'q', ...queue }] }).queues[0]?.arguments
    const quorum = [['x-queue-type', { type: 'S', value: 'quorum' }]]
    expect(argumentsOf({ arguments: { 'x-queue-type': 'quorum' }, type: 'classic' })).toEqual(
      quorum,
    )
    expect(argumentsOf({ type: 'quorum' })).toEqual(quorum)
    expect(argumentsOf({ type: 'rabbit_quorum_queue', arguments: [] })).toEqual(quorum)
    expect(argumentsOf({ type: 'undefined' })).toEqual([])
    expect(argumentsOf({})).toEqual([])
  })

  test('has the description, tags and queue type of a vhost in either of two places', () => {
    const facts = { description: 'shop', tags: ['eu'], default_queue_type: 'quorum' }
    const expected = { description: 'shop', tags: ['eu'], defaultQueueType: 'quorum' }
    expect(read({ vhosts: [{ name: 'v', ...facts }] }).vhosts[0]).toMatchObject(expected)
    expect(read({ vhosts: [{ name: 'v', metadata: facts }] }).vhosts[0]).toMatchObject(expected)
    const undefinedType = { name: 'v', metadata: { default_queue_type: 'undefined' } }
    expect(read({ vhosts: [undefinedType] }).vhosts[0]?.defaultQueueType).toBeUndefined()
  })

  test('has limits of vhosts and operator policies among its parameters', () => {
    const value = { pattern: '.*', 'apply-to': 'queues', priority: 3, definition: { expires: 9 } }
    const { parameters, policies, vhosts } = read({
      vhosts: [{ name: 'v', limits: [] }, { name: 'w' }],
      parameters: [
        { vhost: 'v', component: 'vhost-limits', name: 'limits', value: { 'max-queues': 5 } },
        { vhost: 'v', component: 'operator_policy', name: 'op', value },
        { vhost: 'v', component: 'shovel', name: 's', value: { 'src-uri': 'amqp://' } },
      ],
    })
    expect(vhosts.map(({ limits }) => limits)).toEqual([{ 'max-queues': 5 }, undefined])
    expect(policies).toMatchObject([{ name: 'op', operator: true, priority: 3 }])
    expect(parameters.map(({ name }) => name)).toEqual(['s'])
  })

  test('loses what mirrored queues, with a warning', () => {
    const policy = { vhost: '/', pattern: '.*', priority: 0 }
    const { definitions, warnings } = readDefinitions({
      policies: [
        { ...policy, name: 'ha', definition: { 'ha-mode': 'all', 'ha-sync-mode': 'automatic' } },
        { ...policy, name: 'both', definition: { 'ha-mode': 'all', expires: 5 } },
      ],
    })
    expect(definitions.policies).toMatchObject([{ name: 'both', definition: { expires: 5 } }])
    expect(warnings).toHaveLength(2)
    expect(warnings[0]).toMatch(/^policies\[0\] 'ha' is left out: mirrored queues/)
  })

  test('loses what only a broker can declare', () => {
    const { definitions, warnings } = readDefinitions({
      global_parameters: [
        { name: 'internal_cluster_id', value: 'x' },
        { name: 'cluster_name', value: 'shop' },
      ],
      exchanges: [
        { vhost: '/', name: '', type: 'direct' },
        { vhost: '/', name: 'amq.other', type: 'direct' },
      ],
      queues: [{ vhost: '/', name: 'amq.gen-x' }],
      bindings: [{ vhost: '/', source: '', destination: 'q', destination_type: 'queue' }],
    })
    expect(definitions).toMatchObject({ exchanges: [], queues: [], bindings: [] })
    expect(definitions.globalParameters).toEqual([{ name: 'cluster_name', value: 'shop' }])
    expect(warnings).toHaveLength(2)
  })

  test('of a single vhost can be read for any vhost, and for that alone', () => {
    const file = {
      rabbitmq_definition_format: 'single_virtual_host',
      queues: [{ name: 'q', durable: true, arguments: {} }],
      exchanges: [{ name: 'x', type: 'topic' }],
      bindings: [{ source: 'x', destination: 'q', destination_type: 'queue', routing_key: 'k' }],
      users: [user],
    }
    const { definitions } = readDefinitions(file, 'shop')
    expect(definitions.queues[0]?.vhost).toBe('shop')
    expect(definitions.bindings[0]?.vhost).toBe('shop')
    expect(definitions.users).toEqual([])
    expect(readDefinitions(file).faults[0]).toMatch(/^exchanges\[0\] 'x': vhost is missing/)
  })

  test('may have the further keys of exports, and comments', () => {
    const exported = {
      ...{ rabbit_version: '4.4.2', product_name: 'RabbitMQ', product_version: '4.4.2' },
      ...{ rabbitmq_definition_format: 'cluster', original_cluster_name: 'c', explanation: '' },
      ...{ original_vhost_name: '/', metadata: {}, description: '', limits: [] },
      vhosts: [{ name: '/', dir: '42', tracing: false, cluster_state: {} }],
      bindings: [{ vhost: '/', source: 'x', destination: 'q', properties_key: '~' }],
      mqtt_permissions: [],
    }
    expect(readDefinitions(exported)).toMatchObject({ faults: [], warnings: [] })
    const queues = ['a', 'b'].map((name) => ({ vhost: '/', name, _why: '', owner: 'shop' }))
    expect(readDefinitions({ $schema: '', 'x-anchors': [{}], queues })).toMatchObject({
      faults: [],
      warnings: ["the field 'owner' of queues is left out: it is not known"],
    })
  })

  test('loses the bindings of what only the exporting broker can have, with a warning', () => {
    const bindings = [
      { source: 'amq.topic', destination: 'amq.gen-x' },
      { source: 'amq.rabbitmq.event', destination: 'q' },
      { source: 'amq.rabbitmq.trace', destination: 'q' },
    ]
    const { definitions, warnings } = readDefinitions({ bindings }, '/')
    expect(definitions.bindings).toMatchObject([{ source: 'amq.rabbitmq.trace' }])
    expect(warnings).toHaveLength(2)
  })

  test('keeps arguments as they are, nested ones too', () => {
    const table = { n: 5, d: 1.5, t: 'x', b: false, a: [1, { __proto__x: 1 }], o: { k: 'v' } }
    const { queues } = read({ queues: [{ vhost: '/', name: 'q', arguments: table }] })
    const types = queues[0]?.arguments.map(([key, { type }]) => `${key}:${type}`)
    expect(types).toEqual(['n:l', 'd:d', 't:S', 'b:t', 'a:A', 'o:F'])
  })
})

describe('an error names the item and the field', () => {
  test.each([
    [
      { queues: [{ vhost: '/', name: 'q', durable: 'yes' }] },
      /^queues\[0\] 'q': durable should be true or false, but is "yes"$/,
    ],
    [{ queues: {} }, /^queues should be a list$/],
    [{ queues: [5] }, /^queues\[0\] should be an object$/],
    [{ queues: [{ vhost: '/' }] }, /^queues\[0\]: name is missing$/],
    [
      { queues: [{ vhost: '/', name: 'q', type: 'odd' }] },
      /type should be classic, quorum, stream/,
    ],
    [
      { users: [{ ...user, limits: { 'max-connections': 'two' } }] },
      /limits\.max-connections should be a number, but is "two"$/,
    ],
    [{ users: [{ ...user, password: 'secret' }] }, /both a password and a password_hash$/],
    [
      { policies: [{ vhost: '/', name: 'p', pattern: '', 'apply-to': 'all of them' }] },
      /^policies\[0\] 'p': apply-to should be/,
    ],
    [
      { permissions: [{ user: 'u', vhost: '/', write: '', read: '' }] },
      /^permissions\[0\] 'u': configure is missing$/,
    ],
    [{ users: [{ name: 'u', password: 123456 }] }, /password should be a text, but is not$/],
    [{ global_parameters: [{ name: 'p' }] }, /value is missing$/],
    [{ polices: [] }, /^there is no list 'polices': did you mean 'policies'\?$/],
    [{ rabbit_version: '4.1.0', policy: [{}] }, /did you mean 'policies'/],
    [{ queues: [], streams: [{ name: 's' }] }, /^there is no list 'streams', only users, /],
    [{ definitions: { queues: [] } }, /^there is no list 'definitions'/],
    [
      { queues: [{ vhost: '/', name: 'q', autoDelete: true }] },
      /^queues\[0\] 'q': there is no field 'autoDelete': did you mean 'auto_delete'\?$/,
    ],
    [
      { bindings: [{ vhost: '/', source: 'x', destination: 'q', 'routing-key': 'k' }] },
      /did you mean 'routing_key'/,
    ],
  ])('%j', (file, message) => {
    expect(readDefinitions(file).faults).toEqual([expect.stringMatching(message)])
  })

  test('of each fault, also of several in one item', () => {
    const queues = [
      { vhost: '/', name: 'q', durable: 'yes', auto_delete: 0 },
      { name: 7, vhost: '/' },
    ]
    expect(readDefinitions({ queues, exchanges: [{ vhost: '/', name: 'x' }] }).faults).toEqual([
      "exchanges[0] 'x': type is missing",
      `queues[0] 'q': durable should be true or false, but is "yes"`,
      "queues[0] 'q': auto_delete should be true or false, but is 0",
      'queues[1]: name should be a text, but is 7',
    ])
  })
})
