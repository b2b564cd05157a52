import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { resolveKey } from '../../../../core/node/config/key.ts'
import { respell } from '../../../../core/node/config/rabbit-spellings.ts'
import { insertVerdicts } from '../../../../core/node/config/render-docs.ts'
import { verdictOn } from '../../../../core/node/config/verdict.ts'
import { useLoader } from './loading.ts'

const { load, problemsOf } = useLoader()

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

const rabbitKeys = read('rabbitmq-keys.txt')
  .matchAll(/^(\S*): (.+)$/gm)
  .flatMap(([, prefix, words = '']) => words.split(' ').map((word) => `${prefix}${word}`))
  .map((key) => key.replaceAll('*', '1'))
  .toArray()

/** The lines that remain of a key, as Warren writes them. */
function linesOf(key: string) {
  const line = { key, value: 'none', layer: 'file', origin: '' } as const
  const withTls = { ...line, key: 'management.listener.ssl', value: 'true' }
  return respell(key.includes('ssl_opts') ? [line, withTls] : [line], [])
}

test('no key of RabbitMQ is unknown', () => {
  expect(rabbitKeys.length).toBeGreaterThan(1100)
  const unknown = rabbitKeys
    .flatMap(linesOf)
    .filter((line) => (verdictOn(line) ?? resolveKey(line.key)) === undefined)
  expect(unknown.map(({ key }) => key)).toEqual([])
})

test('no option of a listener is taken for the name of one', () => {
  const names = rabbitKeys
    .flatMap(linesOf)
    .filter((line) => verdictOn(line) === undefined)
    .map(({ key }) => resolveKey(key))
    .flatMap((target) => (target?.setting.type === 'listeners' ? target.member : []))
  expect(new Set(names)).toEqual(new Set(['', '1', 'port', 'listeners.1']))
})

test('the reference is up to date', () => {
  const page = read('../../../../docs/reference/rabbitmq-keys.md')
  expect(insertVerdicts(page), 'stale: run `npm run docs`').toBe(page)
})

describe('a line without a meaning', () => {
  test.each([
    'ssl_options.depth = 1',
    'management.ssl.depth = 2',
    'web_mqtt.tcp.backlog = 1024',
    'management.tcp.idle_timeout = 60000',
    'auth_oauth2.oauth_providers.a.https.depth = 10',
    'management.oauth_resource_servers.a.oauth_response_type = code',
    'auth_oauth2.https.hostname_verification = wildcard',
    'raft.wal_max_size_bytes = 64000000',
    'mqtt.num_acceptors.tcp = 10',
    'stomp.tcp_listen_options.linger.on = true',
    'auth_ldap.ssl_options = none',
    'cluster_formation.consul.host = localhost',
    'deprecated_features.permit.classic_queue_mirroring = false',
    'mqtt.default_user = guest',
    'gateways.connection_storm_spread = 0',
  ])('%s changes nothing', (text) => {
    const { config, passedOver } = load(text)
    expect(config).toEqual(load('').config)
    expect(passedOver.map(({ key }) => key)).toEqual([text.split(' ')[0]])
  })

  test('shares one warning with the others, and keeps its own reason', () => {
    const { warnings, passedOver } = load('hipe_compile = true\nheartbeat = 5\nnet_ticktime = 9')
    expect(warnings).toEqual([expect.stringMatching(/^passed over.*: hipe_compile, net_ticktime$/)])
    expect(passedOver[1]).toEqual({
      key: 'net_ticktime',
      origin: expect.stringMatching(/warren.conf:3$/),
      reason: 'cluster.failure_timeout says when a node is down',
    })
  })

  test('is none if the key is a setting', () => {
    const { config, passedOver } = load(
      'deprecated_features.permit.global_qos = false\nmanagement.tcp.request_timeout = 500',
    )
    expect(passedOver).toEqual([])
    expect(config['deprecated_features.permit.global_qos']).toBe(false)
    expect(config['management.tcp.request_timeout']).toBe(500)
  })
})

test.each(['management', 'prometheus', 'web_mqtt', 'web_stomp'] as const)(
  '%s.ssl = none closes the listeners that a file has opened',
  (name) => {
    const { config, passedOver } = load(`${name}.ssl.port = 1`, { set: [`${name}.ssl=none`] })
    expect(config[`${name}.ssl`]).toEqual([])
    expect(passedOver).toEqual([])
  },
)

test.each([
  ['5', '', '5'],
  ['4', '', '5'],
  ['3', '', '3'],
  ['5', 'cluster.replicas = 3', '3'],
  ['1', 'cluster.replicas = 5', '5'],
])(
  'quorum_queue.initial_cluster_size = %s beside "%s" gives %s replicas',
  (size, line, replicas) => {
    const { config } = load(`${line}\nquorum_queue.initial_cluster_size = ${size}`)
    expect(config['cluster.replicas']).toBe(replicas)
  },
)

describe('a line that cannot be ignored', () => {
  test.each([
    ['ssl_options.crl_check = peer', 'crlfile'],
    ['ssl_options.crl_sources.1 = http', 'crlfile'],
    ['management.ssl.depth = 0', 'path length'],
    ['web_mqtt.ssl.cert = 1234', 'certfile'],
    ['raft.data_dir = /fast', 'Set data_dir'],
    ['stream.data_dir = /large', 'Set data_dir'],
    ['trust_store.directory = /trusted', 'verify_peer'],
    ['amqp1_0.default_user = none', 'anonymous_login_user'],
    ['prevent_startup_if_node_was_reset = true', 'mount'],
    ['cluster_formation.peer_discovery_backend = consul', 'cluster.nodes = '],
    ['cluster_formation.peer_discovery_backend = rabbit_peer_discovery_aws', 'cluster.nodes = '],
  ])('%s stops the start, and says what to do', (text, advice) => {
    const [problem = '', ...more] = problemsOf(`${text}\nssl_options.verify = verify_peer`)
    expect(problem).toContain(`warren.conf:1: ${text} is not supported, since `)
    expect(problem).toContain(advice)
    expect(more).toEqual([])
  })

  test.each(['ssl_options.psk_identity', 'ssl_options.key.RSAPrivateKey', 'mqtt.default_pass'])(
    'the refusal of %s does not tell it',
    (key) => {
      expect(problemsOf(`${key} = s3cret`)).toEqual([
        expect.stringContaining(`${key} = ******** is not supported`),
      ])
    },
  )
})

describe('management.listener', () => {
  const listenersOf = (...lines: string[]): string[] => {
    const { config } = load(lines.map((line) => `management.${line}`).join('\n'))
    return (['tcp', 'ssl'] as const).flatMap((kind) =>
      config[`management.${kind}`].map(
        ({ host, port }) => `${kind} ${host || config[`management.${kind}.ip`]}:${port}`,
      ),
    )
  }
  const files = ['listener.ssl_opts.certfile = a', 'listener.ssl_opts.keyfile = b']

  test.each([
    [['listener.port = 1', 'listener.ssl = false'], ['tcp :1']],
    [['listener.port = 1', 'listener.ip = ::1'], ['tcp ::1:1']],
    [['listener.ip = 127.0.0.1'], ['tcp 127.0.0.1:15672']],
    [['listener.port = 1', ...files], ['tcp :1']],
    [
      ['listener.port = 1', 'tcp.port = 2'],
      ['tcp :1', 'tcp :2'],
    ],
    [['listener.port = 1', 'listener.ip = 127.0.0.1', 'tcp.port = 1'], ['tcp 127.0.0.1:1']],
    [
      ['listener.port = 1', 'listener.ssl = true', ...files],
      ['tcp 127.0.0.1:15672', 'ssl :1'],
    ],
    [['listener.port = 15672', 'listener.ssl = true', ...files], ['ssl :15672']],
    [
      ['listener.port = 1', 'tcp.port = 2', 'ssl.port = 3', 'ssl.certfile = a', 'ssl.keyfile = b'],
      ['tcp :2', 'ssl :3'],
    ],
  ])('%j listens on %j', (lines, expected) => {
    expect(listenersOf(...lines)).toEqual(expected)
  })

  test('has its own TLS options', () => {
    const lines = ['listener.ssl = true', ...files, 'listener.ssl_opts.versions.1 = tlsv1.3']
    const { config } = load(lines.map((line) => `management.${line}`).join('\n'))
    expect(config['management.ssl.certfile']).toBe('a')
    expect(config['management.ssl.versions']).toEqual(['tlsv1.3'])
  })
})
