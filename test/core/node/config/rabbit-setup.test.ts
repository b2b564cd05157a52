// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the texts are shell scripts

import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { listenerHost, serviceListeners } from '../../../../shared/config/services.ts'

let root = ''
let folder = ''
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'warren-setup-'))
  folder = join(root, 'etc/rabbitmq')
  mkdirSync(folder, { recursive: true })
})
afterEach(() => rmSync(root, { recursive: true }))

interface Given {
  conf?: string
  vars?: string
  plugins?: string
  env?: Record<string, string>
  set?: string[]
}

function load({ conf = '', vars, plugins, env = {}, set = [] }: Given) {
  const file = join(folder, 'rabbitmq.conf')
  writeFileSync(file, conf)
  if (vars !== undefined) writeFileSync(join(folder, 'rabbitmq-env.conf'), vars)
  if (plugins !== undefined) writeFileSync(join(folder, 'enabled_plugins'), plugins)
  return loadConfig({ file, env: { XDG_STATE_HOME: root, ...env }, set })
}

function opened(given: Given): string {
  const { config } = load(given)
  return Object.values(serviceListeners)
    .flat()
    .flatMap(({ key }) => config[key].map((at) => `${listenerHost(config, key, at)}:${at.port}`))
    .join(' ')
}

const amqp = (given: Given): string =>
  opened({ ...given, plugins: '[].' }).replace(' 127.0.0.1:15672', '')

describe('the list of plugins', () => {
  test('is not needed for the usual ports, of which only the metrics are local', () => {
    expect(opened({})).toBe(':5672 :1883 :15675 :61613 :15674 :5552 :15672 127.0.0.1:15692')
  })

  test.each([
    ['[rabbitmq_management].', ':5672 :15672'],
    ['', ':5672 127.0.0.1:15672'],
    ['[rabbitmq_prometheus].', ':5672 127.0.0.1:15672 :15692'],
    ['[rabbitmq_web_mqtt,rabbitmq_shovel_management].', ':5672 :1883 :15675 :15672'],
    ['[rabbitmq_stream_management, rabbitmq_federation_prometheus].', ':5672 :5552 :15672 :15692'],
    [
      '[rabbitmq_web_stomp_examples,rabbitmq_management_agent].',
      ':5672 :61613 :15674 127.0.0.1:15672',
    ],
    [
      "\uFEFF% ours\r\n[ 'rabbitmq_stomp'\r\n% ,rabbitmq_mqtt\r\n].\r\n",
      ':5672 :61613 127.0.0.1:15672',
    ],
  ])('%j opens %s', (plugins, expected) => {
    expect(opened({ plugins })).toBe(expected)
  })

  test.each(['[a,\nb c].', '[a].\n[b].', '\nrabbitmq_mqtt', '[a,\nb', '[a,\n"b"].'])(
    '%j stops the start at its second line',
    (plugins) => {
      expect(() => load({ plugins })).toThrow('enabled_plugins:2: ')
    },
  )

  test("overrules the file's listeners and says so, but not Warren's own variables", () => {
    const conf = 'mqtt.listeners.tcp.a = 1\nmanagement.tcp.port = 2\nmanagement.tcp.ip = 0.0.0.0'
    const given = { conf, plugins: '[].', env: { WARREN_STOMP_LISTENERS_TCP_A: '3' } }
    expect(opened(given)).toBe(':5672 :3 127.0.0.1:2')
    expect(load(given).warnings.join()).toContain(
      'conf:1: mqtt.listeners.tcp.a is ignored: add rabbitmq_mqtt to ',
    )
    expect(opened({ conf: 'management.tcp = none' })).toBe(':5672')
  })

  test('comes from a variable before a file, and a missing file is an empty list', () => {
    const plugins = '[rabbitmq_stomp].'
    const local = ':5672 127.0.0.1:15672'
    expect(opened({ plugins, env: { RABBITMQ_ENABLED_PLUGINS: 'rabbitmq_top,x' } })).toBe(
      ':5672 :15672',
    )
    expect(opened({ env: { RABBITMQ_ENABLED_PLUGINS: '' } })).toBe(local)
    expect(opened({ env: { RABBITMQ_ENABLED_PLUGINS: 'ALL' } }).split(' ')).toHaveLength(8)
    expect(opened({ vars: `ENABLED_PLUGINS_FILE=${root}/missing` })).toBe(local)
  })
})

describe("RabbitMQ's variables", () => {
  test('bind AMQP, and the ports that nobody has asked for', () => {
    const env = { RABBITMQ_NODE_IP_ADDRESS: '10.0.0.5' }
    expect(opened({ env, conf: 'stomp.listeners.tcp.a = 1' })).toBe(
      '10.0.0.5:5672 10.0.0.5:1883 10.0.0.5:15675 :1 10.0.0.5:15674 10.0.0.5:5552 127.0.0.1:15672 10.0.0.5:15672 127.0.0.1:15692',
    )
    expect(opened({ env, plugins: '[rabbitmq_mqtt].' })).toBe('10.0.0.5:5672 :1883 127.0.0.1:15672')
  })

  test('have its precedence: file, environment, long name, short name', () => {
    const vars = 'RABBITMQ_NODE_PORT=1\nNODE_PORT=2\nNODE_IP_ADDRESS=::1'
    const env = { RABBITMQ_NODE_PORT: '3' }
    expect(amqp({ vars })).toBe('::1:1')
    expect(amqp({ env })).toBe('::1:3')
    const conf = 'listeners.tcp.default = 127.0.0.1:4'
    expect(amqp({ env, conf })).toBe('127.0.0.1:4')
    expect(load({ env, conf }).warnings.join()).toContain(
      'RABBITMQ_NODE_PORT has no effect on AMQP',
    )
  })

  test.each([
    '\uFEFF# ours\r\nexport NODE_IP_ADDRESS="127.0.0.1" # here\r\n\r\n  NODE_PORT=\'5680\'',
    'NODE_IP_ADDRESS=127.0.0.1; NODE_PORT=1 NODE_PORT=56\\\n80\nexport NODE_PORT',
    'A=127.0\nNODE_IP_ADDRESS="${A}.0".1\nNODE_PORT=${UNSET:-$PORT}',
    'ulimit -n 4096 2>&1\nNODENAME=rabbit@$(hostname -s)\nNODE_IP_ADDRESS=127.0.0.1\nNODE_PORT=5680',
    'if [ -n "$A" ]; then\n  LOGS=-\nfi\ncase $A in\n a) B=1;;\nesac\nNODE_IP_ADDRESS=127.0.0.1\nNODE_PORT=5680',
    'RABBITMQ_NODE_PORT=1\nunset RABBITMQ_NODE_PORT\nNODE_IP_ADDRESS=127.0.0.1\nNODE_PORT=5680',
  ])('are read from %j as a shell would', (vars) => {
    expect(amqp({ vars, env: { PORT: '5680' } })).toBe('127.0.0.1:5680')
  })

  test.each([
    ['NODE_IP_ADDRESS=$(hostname -i)', 'needs a command'],
    ['NODE_IP_ADDRESS="`hostname -i`"', 'needs a command'],
    ['NODE_IP_ADDRESS=$POD_IP', 'not set'],
    ['NODE_IP_ADDRESS=${A%.*}', 'only a shell'],
    ['NODE_IP_ADDRESS = 127.0.0.1', 'no spaces'],
    ['NODE_IP_ADDRESS= 127.0.0.1', 'no spaces'],
    ['export NODE_IP_ADDRESS= localhost', 'no spaces'],
    ['NODE_IP_ADDRESS: 127.0.0.1', 'NAME=value'],
    ['set RABBITMQ_NODE_PORT=1', 'NAME=value'],
    [': ${NODE_PORT:=1}', 'NAME=value'],
    ['[ -f /a ] && NODE_PORT=1', 'condition'],
    ['if true; then NODE_PORT=1; fi', 'condition'],
    ['f() { NODE_PORT=1; }', 'condition'],
    ['. /etc/default/rabbitmq', 'never runs'],
    ['NODE_PORT="1', 'not closed'],
    ['NODE_PORT=“1”', 'bad value'],
    ['MNESIA_BASE=/data', 'data_dir = '],
    ['SERVER_START_ARGS="-rabbit tcp_listeners [1]"', 'tcp_listeners has no effect'],
  ])('stop the start at %j', (line, cause) => {
    const attempt = () => load({ vars: `# ours\n${line}\n` })
    expect(attempt).toThrow('rabbitmq-env.conf:2: ')
    expect(attempt).toThrow(cause)
  })

  test('for data are accepted with data_dir, or if Warren has data already', () => {
    const env = { RABBITMQ_MNESIA_DIR: '/data' }
    expect(load({ env, conf: 'data_dir = /data/warren' }).warnings).toEqual([])
    mkdirSync(join(root, 'warren'))
    writeFileSync(join(root, 'warren/node.json'), '{}')
    expect(load({ env }).warnings.join()).toContain('data_dir = ')
  })

  test('may hold a password, which no error quotes', () => {
    const { config, secretFiles } = load({ vars: "DEFAULT_PASS='a $b#c'" })
    expect([config.default_pass, secretFiles]).toEqual([
      'a $b#c',
      [join(folder, 'rabbitmq-env.conf')],
    ])
    expect(() => load({ vars: 'DEFAULT_PASS=s3$cret' })).toThrow(/^(?!.*(s3|cret)).*not set$/)
  })
})

describe("RabbitMQ's files", () => {
  test('are found in its folder, unless Warren has a configuration of its own', () => {
    const file = join(root, 'warren.conf')
    writeFileSync(file, 'heartbeat = 7')
    writeFileSync(join(folder, 'rabbitmq-env.conf'), `NODE_PORT=1\nCONFIG_FILE=${root}/warren`)
    const sources = { env: { SYS_PREFIX: root }, set: [], readsSystemFolder: true }
    expect(loadConfig(sources).config).toMatchObject({
      heartbeat: 7,
      'listeners.tcp': [{ port: 1 }],
    })
    expect(loadConfig({ ...sources, file }).files).toEqual([file])
    expect(loadConfig({ ...sources, readsSystemFolder: false }).files).toEqual([])
  })

  test.runIf(process.getuid?.() === 0)('are not taken from a stranger in a shared folder', () => {
    expect(amqp({ vars: 'NODE_PORT=1' })).toBe(':1')
    chmodSync(folder, 0o1777)
    chownSync(join(folder, 'rabbitmq-env.conf'), 4711, 4711)
    expect(amqp({})).toBe(':5672')
  })
})

describe('without a list of plugins', () => {
  test.each(['prometheus.tcp.port = 15692', 'prometheus.authentication.enabled = true'])(
    '%s opens the metrics',
    (conf) => {
      expect(opened({ conf })).toMatch(/ :15692$/)
      expect(load({ conf }).warnings).toEqual([])
    },
  )

  test('a file that only tunes the metrics is told the line that opens them', () => {
    const { warnings } = load({ conf: 'prometheus.return_per_object_metrics = true' })
    expect(warnings).toEqual([expect.stringMatching(/conf:1: .*prometheus.tcp.port = 15692$/)])
  })

  test('the PROXY protocol needs trusted proxies, unless its port is local', () => {
    const conf = 'mqtt.proxy_protocol = true'
    expect(() => load({ conf })).toThrow(/conf:1: .*trusted_proxies.1 = /)
    for (const line of ['trusted_proxies.1=10.0.0.8', 'mqtt.listeners.tcp.a=127.0.0.1:1'])
      expect(load({ conf, set: [line] }).config['mqtt.proxy_protocol']).toBe(true)
  })
})

test.each([
  ['fail_if_no_peer_cert = true', 'needs ssl_options.verify = verify_peer'],
  ['verify = verify_peer', 'needs ssl_options.cacertfile'],
])('ssl_options.%s alone would let strangers in, and stops the start', (line, cause) => {
  const conf = `listeners.ssl.a = 1\nssl_options.certfile = a\nssl_options.keyfile = b\nssl_options.${line}`
  expect(() => load({ conf })).toThrow(new RegExp(`conf:4: .*${cause}`))
})
