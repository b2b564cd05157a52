import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { vhostDefaults } from '../../../../core/shard/registry/configured-defaults.ts'
import { isClustered } from '../../../../shared/config/cluster-settings.ts'
import { useLoader } from './loading.ts'

const { folder, load, problemsOf } = useLoader()

describe('precedence', () => {
  test('without any source every setting has its default', () => {
    const { config, files, warnings } = load(undefined)
    expect(files).toEqual([])
    expect(warnings).toEqual([])
    expect(config.heartbeat).toBe(60)
    expect(config.frame_max).toBe(131072)
    expect(config.max_connections).toBe(Number.POSITIVE_INFINITY)
    expect(config['listeners.tcp']).toEqual([{ name: 'default', host: '', port: 5672 }])
    expect(config['listeners.ssl']).toEqual([])
    expect(config.auth_mechanisms).toEqual(['PLAIN', 'AMQPLAIN', 'ANONYMOUS'])
    expect(config.loopback_users).toEqual(['guest'])
    expect(config.default_users).toEqual([])
    expect(config.shards).toBeGreaterThanOrEqual(1)
    expect(config.cluster_name).toMatch(/^warren@./)
  })

  test('the file beats defaults, the environment the file, and flags beat all', () => {
    const text = 'heartbeat = 1\nchannel_max = 1\nshards = 1'
    const env = { WARREN_CHANNEL_MAX: '2', WARREN_SHARDS: '2' }
    const { config, lines } = load(text, { env, set: ['shards=3'] })
    expect([config.heartbeat, config.channel_max, config.shards]).toEqual([1, 2, 3])
    const origins = new Map(lines.map(({ key, origin }) => [key, origin]))
    expect(origins.get('heartbeat')).toBe(`${folder}/warren.conf:1`)
    expect(origins.get('channel_max')).toBe('environment WARREN_CHANNEL_MAX')
    expect(origins.get('shards')).toBe('--set shards')
    expect(origins.get('frame_max')).toBe('default')
  })

  test('the last of several lines for one key wins', () => {
    expect(load('heartbeat = 1\nheartbeat = 2').config.heartbeat).toBe(2)
  })

  test('--data-dir is the setting data_dir', () => {
    expect(load(undefined, { dataDir: '/somewhere' }).config.data_dir).toBe('/somewhere')
  })

  test('the values are plain data that a thread can be sent', () => {
    const { config } = load(undefined)
    expect(structuredClone(config)).toEqual(config)
  })
})

describe('environment', () => {
  test("RabbitMQ's variables are read, and WARREN_ ones win over them", () => {
    const env = {
      RABBITMQ_DEFAULT_USER: 'anna',
      RABBITMQ_DEFAULT_PASS: 'secret',
      RABBITMQ_DEFAULT_VHOST: 'shop',
      RABBITMQ_NODE_PORT: '5673',
      WARREN_DEFAULT_PASS: 'better',
    }
    const { config } = load(undefined, { env })
    expect(config.default_user).toBe('anna')
    expect(config.default_pass).toBe('better')
    expect(config.default_vhost).toBe('shop')
    expect(config['listeners.tcp']).toEqual([{ name: 'default', host: '', port: 5673 }])
  })

  test('settings with members are set by variables too, names in lower case', () => {
    const env = {
      WARREN_LISTENERS_TCP_LOCAL: '127.0.0.1:5680',
      WARREN_AUTH_MECHANISMS_1: 'PLAIN',
      WARREN_LOOPBACK_USERS_GUEST: 'false',
      WARREN_DEFAULT_USERS_SHOP_APP_VHOST_PATTERN: '^shop$',
    }
    const { config } = load(undefined, { env })
    expect(config['listeners.tcp']).toEqual([{ name: 'local', host: '127.0.0.1', port: 5680 }])
    expect(config.auth_mechanisms).toEqual(['PLAIN'])
    expect(config.loopback_users).toEqual([])
    expect(config.default_users).toMatchObject([{ id: 'shop_app', vhost_pattern: '^shop$' }])
  })

  test('an empty variable counts as not set', () => {
    expect(load(undefined, { env: { RABBITMQ_DEFAULT_USER: '' } }).config.default_user).toBe(
      'guest',
    )
  })

  test('an unknown WARREN_ variable is a warning, and what Kubernetes adds is not even that', () => {
    const env = {
      WARREN_HEARTBAET: '5',
      WARREN_PORT_5672_TCP: 'tcp://1.2.3.4:5672',
      WARREN_CLI_HOST: 'for the verbs of the command line',
    }
    expect(load(undefined, { env }).warnings).toEqual([
      'environment variable WARREN_HEARTBAET is ignored, since there is no such setting',
    ])
  })

  test.each(['WARREN', 'WARREN_CLUSTER', 'WARREN_MANAGEMENT_TCP', 'WARREN_CLUSTER_TAGS'])(
    'the variables %s_... of a Service in Kubernetes change nothing',
    (service) => {
      const injected = {
        SERVICE_HOST: '10.0.0.1',
        SERVICE_PORT: '5672',
        SERVICE_PORT_AMQP_TLS: '5671',
        PORT: 'tcp://10.0.0.1:5672',
        PORT_5672_TCP: 'tcp://10.0.0.1:5672',
        PORT_5672_TCP_PROTO: 'tcp',
        PORT_5672_TCP_PORT: '5672',
        PORT_5672_TCP_ADDR: '10.0.0.1',
      }
      const env = Object.fromEntries(
        Object.entries(injected).map(([name, value]) => [`${service}_${name}`, value]),
      )
      expect(load(undefined, { env })).toEqual({ ...load(undefined), sources: expect.anything() })
      const own = { ...env, WARREN_CLUSTER_PORT: '25000' }
      expect(load(undefined, { env: own }).config['cluster.port']).toBe(25000)
    },
  )

  test('an included file stands in the place of its line', () => {
    mkdirSync(join(folder, 'parts'))
    writeFileSync(join(folder, 'parts/a.conf'), 'heartbeat = 2\nchannel_max = 2\ninclude ../last')
    writeFileSync(join(folder, 'last'), 'vhost_max = 3')
    const { config, files } = load('heartbeat = 1\ninclude parts/*.conf # all\nchannel_max = 4')
    expect([config.heartbeat, config.vhost_max, config.channel_max]).toEqual([2, 3, 4])
    expect(files).toHaveLength(3)
    expect(load('include nothing.conf').warnings).toEqual([expect.stringContaining('not exist')])
    expect(problemsOf('include warren.conf')).toEqual([expect.stringContaining('includes itself')])
  })

  test('the file may be named by a variable, for RabbitMQ without its ending', () => {
    writeFileSync(join(folder, 'named.conf'), 'heartbeat = 7')
    const named = { WARREN_CONFIG_FILE: join(folder, 'named.conf') }
    const short = { RABBITMQ_CONFIG_FILE: join(folder, 'named') }
    expect(load(undefined, { env: named }).config.heartbeat).toBe(7)
    expect(load(undefined, { env: short }).config.heartbeat).toBe(7)
  })
})

describe('settings with members', () => {
  test('listeners take a port, or an address and a port, and replace the default', () => {
    const text = `
      listeners.tcp.local = 127.0.0.1:5680
      listeners.tcp.six = ::1:5681
      listeners.tcp.brackets = [::1]:5682
      listeners.tcp.any = 0`
    expect(load(text).config['listeners.tcp']).toEqual([
      { name: 'local', host: '127.0.0.1', port: 5680 },
      { name: 'six', host: '::1', port: 5681 },
      { name: 'brackets', host: '::1', port: 5682 },
      { name: 'any', host: '', port: 0 },
    ])
  })

  test('listeners.tcp = none turns them off, also from a stronger source', () => {
    expect(load('listeners.tcp = none').config['listeners.tcp']).toEqual([])
    const off = load('listeners.tcp.a = 5680', { set: ['listeners.tcp=none'] })
    expect(off.config['listeners.tcp']).toEqual([])
  })

  test('a stronger source changes one listener and keeps the others', () => {
    const text = 'listeners.tcp.a = 5680\nlisteners.tcp.b = 5681'
    const { config } = load(text, { set: ['listeners.tcp.a=5690'] })
    expect(config['listeners.tcp'].map(({ port }) => port)).toEqual([5690, 5681])
  })

  test('a list goes by its numbers, and a stronger source replaces it as a whole', () => {
    const text = 'auth_mechanisms.10 = PLAIN\nauth_mechanisms.2 = EXTERNAL'
    expect(load(text).config.auth_mechanisms).toEqual(['EXTERNAL', 'PLAIN'])
    const replaced = load(text, { set: ['auth_mechanisms.1=AMQPLAIN'] })
    expect(replaced.config.auth_mechanisms).toEqual(['AMQPLAIN'])
  })

  test('flags are the names that are true', () => {
    expect(load('loopback_users.guest = false').config.loopback_users).toEqual([])
    expect(load('loopback_users = none').config.loopback_users).toEqual([])
    const two = 'default_user_tags.monitoring = true\ndefault_user_tags.management = true'
    expect(load(two).config.default_user_tags).toEqual(['monitoring', 'management'])
  })

  test('default_users are records by name, dots and all', () => {
    const text = `
      default_users.app.password = secret
      default_users.app.tags = monitoring, policymaker
      default_users.app.write = ^orders
      default_users.a.b.password = x
      default_users.1.name = the real one`
    expect(load(text).config.default_users).toEqual([
      {
        id: 'app',
        name: 'app',
        password: 'secret',
        tags: ['monitoring', 'policymaker'],
        configure: '.*',
        write: '^orders',
        read: '.*',
        vhost_pattern: '.*',
      },
      expect.objectContaining({ name: 'a.b', password: 'x' }),
      expect.objectContaining({ name: 'the real one' }),
    ])
  })
})

describe('values', () => {
  test.each([
    ['max_message_size = 1024', 1024],
    ['max_message_size = 2MiB', 2 * 1024 * 1024],
    ['max_message_size = 2MB', 2_000_000],
    ['max_message_size = 64k', 64000],
    ['max_message_size = 64 kB', 64_000],
  ])('%s is %d bytes', (text, bytes) => {
    expect(load(text).config.max_message_size).toBe(bytes)
  })

  test.each([
    ['handshake_timeout = 2500', 2500],
    ['handshake_timeout = 500ms', 500],
    ['handshake_timeout = 10s', 10_000],
    ['handshake_timeout = 2m', 120_000],
  ])('%s is %d ms', (text, ms) => {
    expect(load(text).config.handshake_timeout).toBe(ms)
  })

  test('MQTT sessions may last for infinity, as in RabbitMQ', () => {
    const key = 'mqtt.max_session_expiry_interval_seconds'
    expect(load(`${key} = infinity`).config[key]).toBe(0xffff_ffff)
  })

  test('a limit may be infinity where the default is', () => {
    const { config } = load('max_connections = infinity\nconsumer_max_per_channel = 5')
    expect(config.max_connections).toBe(Number.POSITIVE_INFINITY)
    expect(config.consumer_max_per_channel).toBe(5)
  })

  test("RabbitMQ's other spellings mean the same setting", () => {
    const { config } = load('connection_max = 5\nlog.level = debug')
    expect(config.max_connections).toBe(5)
    expect(config['log.console.level']).toBe('debug')
  })

  test('bad values are told with file, line and what was expected', () => {
    const text = `heartbeat = soon
heartbeat = -1
frame_max = 10
tcp_listen_options.nodelay = perhaps
ssl_options.verify = maybe
vm_memory_high_watermark.relative = 1.5
handshake_timeout = 5 days
listeners.tcp.a = 70000
auth_mechanisms = PLAIN
auth_mechanisms.a.b = PLAIN
auth_mechanisms.1 = plain
default_users.app.colour = red
default_pass = encrypted:abc
shards = infinity`
    expect(problemsOf(text)).toEqual([
      "warren.conf:1: bad value 'soon' for heartbeat: expected a whole number from 0 to 65535 s",
      "warren.conf:2: bad value '-1' for heartbeat: expected a whole number from 0 to 65535 s",
      "warren.conf:3: bad value '10' for frame_max: expected a number of bytes (64MiB, 2GB) from 8192 to 2147483647",
      "warren.conf:4: bad value 'perhaps' for tcp_listen_options.nodelay: expected true or false",
      "warren.conf:5: bad value 'maybe' for ssl_options.verify: expected one of verify_none, verify_peer",
      "warren.conf:6: bad value '1.5' for vm_memory_high_watermark.relative: expected a number from 0 to 1",
      "warren.conf:7: bad value '5 days' for handshake_timeout: expected milliseconds (500ms, 10s, 5m) from 1 to 3600000, or infinity",
      "warren.conf:8: bad value '70000' for listeners.tcp.a: expected PORT or HOST:PORT, PORT up to 65535",
      "warren.conf:9: bad value 'PLAIN' for auth_mechanisms: expected none (other values belong to keys like auth_mechanisms.1)",
      "warren.conf:10: bad value 'PLAIN' for auth_mechanisms.a.b: expected a key that ends in one number or name",
      "warren.conf:11: bad value 'plain' for auth_mechanisms.1: expected one of PLAIN, AMQPLAIN, ANONYMOUS, EXTERNAL",
      'warren.conf:12: bad value for default_users.app.colour: expected a key that ends in one of name, password, tags, configure, write, read, vhost_pattern',
      'warren.conf:13: bad value for default_pass: encrypted values are not supported. Put the output of `rabbitmqctl decrypt_conf_value` into a file, and write default_pass = $(< PATH)',
      "warren.conf:14: bad value 'infinity' for shards: expected a whole number from 1 to 64",
    ])
  })
})

describe('mistakes', () => {
  test('an unknown key is told with the key that was probably meant', () => {
    expect(problemsOf('\nhartbeat = 5\nlistener.tcp.default = 1\nsomething.else = 5')).toEqual([
      "warren.conf:2: unknown key 'hartbeat' (did you mean 'heartbeat'?)",
      "warren.conf:3: unknown key 'listener.tcp.default' (did you mean 'listeners.tcp.default'?)",
      "warren.conf:4: unknown key 'something.else'",
    ])
  })

  test('mistakes of all sources are told at once', () => {
    const rest = { env: { WARREN_SHARDS: 'many' }, set: ['heartbeat', 'nonsense=1'] }
    expect(problemsOf('frame_max = x', rest)).toHaveLength(4)
  })

  test('a file that is not there is a problem', () => {
    const file = join(folder, 'missing.conf')
    expect(problemsOf(undefined, { file })).toEqual(['missing.conf: cannot be read: no such file'])
  })

  test('TLS listeners need a certificate and its key', () => {
    expect(problemsOf('heartbeat = 5\nlisteners.ssl.default = 5671')).toEqual([
      'warren.conf:2: listeners.ssl needs ssl_options.certfile and ssl_options.keyfile',
    ])
  })

  test('the first frames cannot be larger than the later ones', () => {
    expect(problemsOf('frame_max = 8192\ninitial_frame_max = 9000')).toEqual([
      'warren.conf:2: initial_frame_max must not be larger than frame_max',
    ])
  })
})

test.each(['management', 'prometheus'] as const)(
  'a TLS listener of %s keeps the plain one on this machine, unless that is set too',
  (name) => {
    const addressWith = (...set: string[]): string =>
      load('ssl_options.certfile = a\nssl_options.keyfile = b', { set }).config[`${name}.tcp.ip`]
    const tls = `${name}.ssl.port=1`
    expect(addressWith(tls)).toBe('127.0.0.1')
    expect(addressWith(tls, `${name}.tcp.port=2`)).toBe('')
    expect(addressWith(tls, `${name}.tcp.ip=0.0.0.0`)).toBe('0.0.0.0')
    const guarded = 'prometheus.authentication.enabled=true'
    expect(addressWith(tls, guarded)).toBe('127.0.0.1')
    expect(addressWith(`${name}.ssl=none`, guarded)).toBe('')
    expect(addressWith('listeners.ssl.a=1', guarded)).toBe('')
  },
)

const withTls = 'listeners.ssl.a = 5671\nssl_options.certfile = a\nssl_options.keyfile = b\n'

function writeAdvanced(text: string): void {
  const path = join(folder, 'advanced.config')
  writeFileSync(path, text)
  onTestFinished(() => rmSync(path))
}

test.each([
  ['{rabbit, [{ssl_options, [{verify, verify_peer}]}]}', 'ssl_options.verify = verify_peer'],
  ['{rabbit, [{ssl_options, [{fail_if_no_peer_cert, true}]}]}', 'ssl_options.verify = verify_peer'],
  [
    '{rabbitmq_management, [{ssl_config, [{verify, verify_peer}]}]}',
    'ssl_options.verify = verify_peer',
  ],
  ['{rabbit, [{a, "100%"}, {loopback_users, [<<"ops">>]}]}', 'loopback_users.ops = true'],
  [`{rabbit, [{'auth_backends',\n[rabbit_auth_backend_ldap]}]}`, 'auth_backends.1 = internal'],
  ['{rabbit, [{tcp_listeners, []}]}', 'listeners.tcp = none'],
])('%s in advanced.config stops the start without %s', (term, line) => {
  writeAdvanced(`[${term}].`)
  expect(problemsOf(withTls)).toEqual([
    expect.stringMatching(/^advanced.config: \w+ has no effect/),
  ])
  expect(problemsOf(`${withTls}ssl_options.cacertfile = ca\n${line}`)).toEqual([])
})

test.each([
  ['{ssl_options, [{verify, verify_peer}]}', 'ssl_options.verify = verify_none'],
  ['{ssl_options, [{fail_if_no_peer_cert, true}]}', 'ssl_options.fail_if_no_peer_cert = false'],
  ['{loopback_users, [<<"admin">>]}', 'loopback_users.guest = true'],
  ['{loopback_users, [<<"guest">>]}', 'loopback_users = none'],
  [`{auth_mechanisms, ['PLAIN', 'AMQPLAIN']}`, 'heartbeat = 5'],
])('%s in advanced.config stops the start in spite of %s', (term, line) => {
  writeAdvanced(`[{rabbit, [${term}]}].`)
  expect(problemsOf(withTls + line)).toEqual([expect.stringContaining('has no effect')])
})

test('TLS options of the HTTP API in advanced.config stop the start without a TLS listener too', () => {
  writeAdvanced('[{rabbitmq_management, [{ssl_config, [{verify, verify_peer}]}]}].')
  expect(problemsOf('')).toEqual([expect.stringContaining('has no effect')])
})

test('a folder named advanced.config counts as absent', () => {
  const path = join(folder, 'advanced.config')
  mkdirSync(path)
  onTestFinished(() => rmSync(path, { recursive: true }))
  expect(load('').warnings).toEqual([])
})

test.each([
  ['', 0],
  ['[{rabbit, [{auth_backends, [internal]}, {tcp_listeners, [{"0.0.0.0", 5672}]}]}].', 1],
  [`[{rabbit, [{auth_mechanisms, ['AMQPLAIN', 'PLAIN', 'ANONYMOUS']}]}].`, 1],
  ['[{rabbit, [{ssl_options, [{verify, verify_peer}]}]}].', 1],
  ['[{rabbitmq_web_mqtt, [{ssl_config, [{cacertfile, "a"}]}]}].', 1],
  ['[\n% {rabbit, [{auth_backends, [a]}]}\n].', 0],
  ['[{rabbit, [{loopback_users, []}, {ssl_options, [{verify, verify_none}]}]}].', 1],
  ['[{rabbit, [{a, "{auth_backends, [a]}"} % , {auth_backends, [a]}\n]}].', 1],
])('%j in advanced.config gives %i warnings', (text, count) => {
  writeAdvanced(text)
  expect(load('').warnings).toEqual(
    Array(count).fill(expect.stringContaining('advanced.config is ignored')),
  )
})

test('an LDAP query that was left in advanced.config stops the start', () => {
  const query = '{exists, "o=a"}'
  writeAdvanced(
    `% {topic_access_query, ${query}}\n[{rabbitmq_auth_backend_ldap, [{vhost_access_query, ${query}}]}].`,
  )
  const text =
    'auth_backends.1 = ldap\nauth_ldap.servers.1 = a\nauth_ldap.queries.resource_access = {constant, true}'
  expect(problemsOf(text)).toEqual([expect.stringMatching(/^advanced.config: vhost_access_query/)])
  expect(problemsOf(`${text}\nauth_ldap.queries.vhost_access = ${query}`)).toEqual([])
})

test.each([
  ['ssl_options.verify = verify_peer', 'ssl_options.fail_if_no_peer_cert', true, false],
  [
    'credential_validator.validation_backend = rabbit_credential_validator_min_password_length',
    'credential_validator.min_length',
    5,
    0,
  ],
] as const)('%s implies %s = %s', (text, key, implied, other) => {
  const values = [text, '', `${text}\n${key} = ${other}`].map((each) => load(each).config[key])
  expect(values).toEqual([implied, other, other])
})

test.each(['auth_ldap.timeout', 'auth_ldap.idle_timeout'] as const)(
  '%s = infinity stands for a day',
  (key) => {
    expect(load(`${key} = infinity`).config[key]).toBe(24 * 3_600_000)
  },
)

test.each([
  'auth_backends.1.authn = internal\nauth_backends.1.authz = internal_loopback',
  'auth_backends.1 = cache\nauth_cache.cached_backend = internal_loopback',
])('the backend internal_loopback is refused where it would limit nobody: %j', (text) => {
  expect(problemsOf(text)).toEqual([
    expect.stringContaining('has to be the backend that authenticates'),
  ])
})

describe('lines that RabbitMQ writes in another way', () => {
  test.each(['web_mqtt', 'web_stomp', 'prometheus'] as const)('%s.tcp.listener = none', (name) => {
    const off = `${name}.tcp.listener = none`
    for (const text of [off, `${off}\n${name}.tcp.port = 1`])
      expect(load(text).config[`${name}.tcp`]).toEqual([])
    expect(load(off, { set: [`${name}.tcp.port=1`] }).config[`${name}.tcp`]).toHaveLength(1)
  })

  test.each([
    ['management', 15672],
    ['prometheus', 15692],
  ] as const)('%s.listeners add to the usual one', (name, usual) => {
    const portsOf = (kind: 'tcp' | 'ssl', ...set: string[]): number[] =>
      load('ssl_options.certfile = a\nssl_options.keyfile = b', {
        set: set.map((line) => `${name}.${line}`),
      }).config[`${name}.${kind}`].map(({ port }) => port)
    expect(portsOf('tcp', 'listeners.tcp.a=1', 'listeners.tcp.ip=2')).toEqual([usual, 1, 2])
    expect(portsOf('tcp', 'tcp.port=2', 'listeners.tcp.port=1')).toEqual([2, 1])
    expect(portsOf('tcp', 'ssl.port=2', 'listeners.tcp.a=127.0.0.1:1')).toEqual([1])
    expect(portsOf('tcp', `listeners.tcp.a=127.0.0.1:${usual}`)).toEqual([usual])
    const tls = ['ssl.certfile=a', 'ssl.keyfile=b', 'listeners.ssl.1=2']
    expect(portsOf('tcp', ...tls, 'listeners.tcp.1=127.0.0.1:1')).toEqual([1])
    expect(portsOf('tcp', 'tcp.default=127.0.0.1:2', 'listeners.tcp.1=1')).toEqual([2, 1])
    expect(portsOf('tcp', 'tcp.ip=::1', 'tcp.idle_timeout=5', 'listeners.tcp.1=1')).toEqual([
      usual,
      1,
    ])
    expect(portsOf('ssl', 'listeners.ssl.a=1')).toEqual([1])
  })

  test('an old TLS version is left out if a newer one remains', () => {
    const old = 'ssl_options.versions.2 = tlsv1.1'
    const { config, warnings } = load(`${old}\nssl_options.versions.1 = tlsv1.2`)
    expect(config['ssl_options.versions']).toEqual(['tlsv1.2'])
    expect(warnings).toEqual([expect.stringMatching(/^passed over.*versions.2$/)])
    expect(problemsOf(`${old}\nauth_ldap.ssl_options.versions.1 = tlsv1.2`)).toHaveLength(1)
  })

  test('none wins over the other lines of its file, wherever it stands', () => {
    const { config, passedOver } = load('listeners.tcp = none\nlisteners.tcp.default = 5672')
    expect(config['listeners.tcp']).toEqual([])
    expect(passedOver).toMatchObject([{ key: 'listeners.tcp.default' }])
  })

  test.each([
    ['frame_max', '128KB', 131072],
    ['default_queue_type', 'rabbit_quorum_queue', 'quorum'],
    ['definitions.import_backend', 'rabbit_definitions_import_https', 'https'],
    ['max_channels', '+7', 7, 'channel_max'],
    ['loopback_users.guest', 'none', [], 'loopback_users'],
    ['disk_free_limit.absolute', '2G', 2e9],
    ['vm_memory_high_watermark.absolute', '2Gi', 2 ** 31],
  ])('%s = %s means %j', (key, value, expected, setting = key) => {
    expect(load(`${key} = ${value}`).config).toHaveProperty([setting], expected)
  })

  test('default policies take the units and fields of RabbitMQ', () => {
    const lines = ['expires = 1d12h', 'message_ttl = 1.5s', 'max_length_bytes = 2MB']
    const text = [...lines, 'apply_to = quorum_queues', 'classic_queues.ha_mode = all']
      .map((line) => `default_policies.operator.a.${line}`)
      .join('\n')
    expect(vhostDefaults(load(text).config).operatorPolicies[0]?.policy).toMatchObject({
      applyTo: 'quorum_queues',
      definition: { expires: 129_600_000, 'message-ttl': 1500, 'max-length-bytes': 2 * 2 ** 20 },
    })
  })

  test('a default listener gives way to one that the file puts on its port', () => {
    const { config, warnings } = load('management.tcp.port = 15674')
    expect(config['web_stomp.tcp']).toEqual([])
    expect(config['web_mqtt.tcp']).toHaveLength(1)
    expect(warnings).toEqual([expect.stringContaining('web_stomp.tcp is not served')])
  })

  test('the entries of a list can have names', () => {
    const text = 'auth_ldap.servers.s10 = c\nauth_ldap.servers.s2 = b\nauth_ldap.servers.main = a'
    expect(load(text).config['auth_ldap.servers']).toEqual(['a', 'b', 'c'])
  })

  test('only AMQP listens on Unix sockets', () => {
    expect(load('listeners.tcp.1 = local:/run/a.sock:0').config['listeners.tcp']).toEqual([
      { name: '1', host: 'unix:/run/a.sock', port: 0 },
    ])
    for (const text of [
      'mqtt.listeners.tcp.1 = unix:/a:0',
      'mqtt.listeners.tcp.1 = unix:a:0',
      'listeners.tcp.1 = unix:/a:5672',
      `listeners.tcp.1 = unix:/${'a'.repeat(107)}:0`,
    ])
      expect(problemsOf(text)).toEqual([expect.stringContaining('bad value')])
  })

  test.each([
    [['rabbit@localhost'], '', undefined],
    [[`rabbit@${os.hostname()}`], 'rabbit', undefined],
    [['rabbit@mq.invalid'], 'rabbit@mq.invalid', undefined],
    [['rabbit@seed.invalid'], '', 'cluster.nodes = rabbit@seed.invalid,'],
    [['rabbit@localhost'], 'second@localhost', 'is not this node'],
    [['rabbit@localhost', 'rabbit@b.invalid'], '', 'classic_config.nodes.3 = '],
  ])('the list %j on the node %j is a single node, or else says %j', (nodes, name, advice) => {
    const text = nodes.map((node, at) => `cluster_formation.classic_config.nodes.${at} = ${node}`)
    const sources = { env: { RABBITMQ_NODENAME: name } }
    if (advice === undefined) expect(isClustered(load(text.join('\n'), sources).config)).toBe(false)
    else expect(problemsOf(text.join('\n'), sources)).toEqual([expect.stringContaining(advice)])
  })

  test('a cluster of one pod is a single node', () => {
    const size = 'cluster_formation.target_cluster_size_hint'
    const pod = (number: number): string =>
      `${size} = 1\ncluster_formation.peer_discovery_backend = k8s\ncluster.node = r@mq-1-server-${number}.mq`
    expect(isClustered(load(pod(0)).config)).toBe(false)
    for (const text of [pod(1), `${size} = 2`, `${size} = 1\ncluster.nodes = a@x,b@y,c@z`])
      expect(problemsOf(text)).toEqual([expect.stringContaining('only for a single node')])
  })

  test.each([
    ['rabbit@mq-1', 'mq-0', 1],
    ['rabbit@mq-0', 'mq-1', 0],
    ['rabbit', 'mq-1', 1],
    ['', 'mq-1', 1],
    ['', 'mq-1-server-0', 0],
  ])('with a size of 1, the node %j on the pod %s has %i problems', (name, host, count) => {
    const hostname = vi.spyOn(os, 'hostname').mockReturnValue(host)
    syncBuiltinESMExports()
    onTestFinished(() => {
      hostname.mockRestore()
      syncBuiltinESMExports()
    })
    const text =
      'cluster_formation.target_cluster_size_hint = 1\ncluster_formation.peer_discovery_backend = k8s'
    expect(problemsOf(text, { env: { RABBITMQ_NODENAME: name } })).toHaveLength(count)
  })
})
