import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { Outcome, Surroundings } from '../../support/run-warren.ts'
import { runWarren } from '../../support/run-warren.ts'
import type { ApiServer } from './api-server.ts'
import { refuseBasicAuth, startApiServer } from './api-server.ts'

let api: ApiServer
let folder: string

beforeAll(async () => {
  api = await startApiServer()
  folder = mkdtempSync(join(tmpdir(), 'warren-verbs-'))
  expect(await runWarren(['link', folder])).toMatchObject({ code: 0 })
})

beforeEach(() => {
  api.asked.length = 0
  api.answers = {}
  rmSync(join(folder, 'warren'), { recursive: true, force: true })
})

afterAll(() => {
  api.close()
  rmSync(folder, { recursive: true })
})

/** Runs the program by its own name, or by that of one of RabbitMQ's tools. */
function run(line: readonly string[], around: Surroundings = {}): Promise<Outcome> {
  const [name = '', ...args] = line
  const env = { XDG_CONFIG_HOME: folder, WARREN_CLI_PORT: String(api.port), ...around.env }
  const program = name === 'warren' ? {} : { program: join(folder, name) }
  return runWarren(args, { ...around, ...program, env })
}

function authorization(): string {
  const header = String(api.asked.at(-1)?.headers['authorization'])
  return Buffer.from(header.replace('Basic ', ''), 'base64').toString()
}

const queues = [
  { name: 'orders', messages: 3, state: 'running', arguments: { 'x-max-length': 10 } },
  { name: 'mail', messages: 0, state: 'down', arguments: {} },
]

describe('lists', () => {
  beforeEach(() => {
    api.answers = { 'GET /queues/%2F': queues }
  })

  test('have their columns first, and tabs between them, for whoever is no terminal', async () => {
    const { code, out } = await run(['warren', 'list_queues'])
    expect({ code, out }).toEqual({ code: 0, out: 'name\tmessages\norders\t3\nmail\t0\n' })
  })

  test('show the columns that are named, and ask the broker for no others', async () => {
    const { out } = await run(['warren', 'list_queues', '-q', 'name', 'arguments'])
    expect(out).toBe('name\targuments\norders\t[{"x-max-length",10}]\nmail\t[]\n')
    expect(api.asked[0]?.request).toBe('GET /queues/%2F?columns=name,arguments,state')
  })

  test('are JSON for programs', async () => {
    const { out } = await run(['warren', 'list_queues', '--json', 'name', 'arguments', 'policy'])
    expect(JSON.parse(out)).toEqual([
      { name: 'orders', arguments: { 'x-max-length': 10 }, policy: '' },
      { name: 'mail', arguments: {}, policy: '' },
    ])
  })

  test('are in the format of rabbitmqctl for whoever asks for its formatters', async () => {
    const formatted = async (form: string): Promise<string> =>
      (await run(['warren', 'list_queues', '--formatter', form, 'name', 'arguments'])).out
    expect(await formatted('json')).toBe(
      '[\n{"name":"orders","arguments":[["x-max-length","long",10]]}\n,{"name":"mail","arguments":[]}\n]\n',
    )
    expect(await formatted('csv')).toBe(
      '"name","arguments"\n"orders","[{""x-max-length"",10}]"\n"mail","[]"\n',
    )
  })

  test('begin with what is listed when rabbitmqctl is called, unless it is silent', async () => {
    const { out } = await run(['rabbitmqctl', 'list_queues', 'name'])
    expect(out).toBe(
      'Timeout: 60.0 seconds ...\nListing queues for vhost / ...\nname\norders\nmail\n',
    )
    expect((await run(['rabbitmqctl', '-q', 'list_queues', 'name'])).out).toBe(
      'name\norders\nmail\n',
    )
    expect((await run(['rabbitmqctl', 'list_queues', 'name', '-s'])).out).toBe('orders\nmail\n')
  })

  test('of queues can leave out those that cannot be used', async () => {
    expect((await run(['warren', 'list_queues', '-s', '--online', 'name'])).out).toBe('orders\n')
    expect((await run(['warren', 'list_queues', '-s', '--offline', 'name'])).out).toBe('mail\n')
  })

  test('refuse a column that there is not', async () => {
    const { code, err } = await run(['warren', 'list_queues', 'colour'])
    expect(code).toBe(64)
    expect(err).toContain('there is no column colour: the columns are name, ')
  })
})

describe('changes', () => {
  test('add a user, whose password may come from the standard input', async () => {
    const { code, out } = await run(['rabbitmqctl', 'add_user', 'app'], { input: 's3cret\n' })
    expect(code).toBe(0)
    expect(out).toMatch(/^Adding user "app" \.\.\.\nDone\. /)
    expect(api.changes()).toEqual([['PUT /users/app', { password: 's3cret', tags: '' }]])
  })

  test('do not overwrite a user that is there', async () => {
    api.answers = { 'GET /users/app': { name: 'app', tags: [] } }
    const { code, err } = await run(['rabbitmqctl', 'add_user', 'app', 'x'])
    expect({ code, err }).toEqual({ code: 70, err: 'Error:\nUser "app" already exists\n' })
    expect(api.changes()).toEqual([])
  })

  test('keep the password when tags are set, and the tags when the password is', async () => {
    const hash = { password_hash: 'abc', hashing_algorithm: 'rabbit_password_hashing_sha256' }
    api.answers = { 'GET /users/app': { name: 'app', tags: ['monitoring'], ...hash } }
    await run(['rabbitmqctl', 'set_user_tags', 'app', 'administrator', 'policymaker'])
    await run(['rabbitmqctl', 'change_password', 'app', 'new'])
    expect(api.changes()).toEqual([
      ['PUT /users/app', { ...hash, tags: 'administrator,policymaker' }],
      ['PUT /users/app', { password: 'new', tags: ['monitoring'] }],
    ])
  })

  test('do not give back a tag that was taken away while a password was typed', async () => {
    const tags = ['administrator']
    api.answers = { 'GET /users/app': () => ({ name: 'app', tags: tags.splice(0) }) }
    await run(['rabbitmqctl', 'change_password', 'app'], { input: 'new' })
    expect(api.changes()).toEqual([['PUT /users/app', { password: 'new', tags: [] }]])
  })

  test('of what is not there end with a code that tells what is missing', async () => {
    expect(await run(['rabbitmqctl', 'change_password', 'no', 'x'])).toMatchObject({ code: 67 })
    expect(await run(['rabbitmqctl', 'delete_queue', 'none'])).toMatchObject({ code: 64 })
    expect(await run(['rabbitmqctl', 'purge_queue', 'none'])).toMatchObject({ code: 65 })
    expect(api.changes()).toEqual([])
  })

  test('refuse an empty name, which would be the path of something else', async () => {
    const { code, err } = await run(['rabbitmqctl', 'delete_vhost', ''])
    expect({ code, err }).toEqual({ code: 65, err: 'Error:\na name must not be empty\n' })
    expect(api.asked).toEqual([])
  })

  test('set permissions and policies in the virtual host that is named', async () => {
    await run(['rabbitmqctl', 'set_permissions', '-p', 'a/b', 'app', '^x', '', '.*'])
    const limit = [
      'set_policy',
      '--vhost=a/b',
      '--priority',
      '-1',
      'limit',
      '^x',
      '{"max-length":5}',
    ]
    await run(['rabbitmqctl', ...limit, '--apply-to', 'queues'])
    expect(api.changes()).toEqual([
      ['PUT /permissions/a%2Fb/app', { configure: '^x', write: '', read: '.*' }],
      [
        'PUT /policies/a%2Fb/limit',
        { pattern: '^x', definition: { 'max-length': 5 }, priority: -1, 'apply-to': 'queues' },
      ],
    ])
  })

  test('refuse what is no JSON before anything is changed', async () => {
    const { code, err } = await run(['warren', 'set_policy', 'limit', '^x', '{max-length: 5}'])
    expect(code).toBe(65)
    expect(err).toBe(
      'warren: the definition is no valid JSON: check that the shell has kept its double quotes\n',
    )
    expect(api.changes()).toEqual([])
  })

  test('close all connections of a virtual host with a reason', async () => {
    api.answers = {
      'GET /connections': [
        { name: '1.2.3.4:5 -> 6', vhost: '/', user: 'a' },
        { name: 'other', vhost: 'shop', user: 'a' },
      ],
    }
    await run(['rabbitmqctl', 'close_all_connections', 'maintenance'])
    expect(api.changes()).toEqual([['DELETE /connections/1.2.3.4%3A5%20-%3E%206', undefined]])
    expect(api.asked.at(-1)?.headers['x-reason']).toBe('maintenance')
  })
})

describe('rabbitmqadmin', () => {
  test('declares queues in the words of all its versions', async () => {
    const lines = [
      ['declare', 'queue', 'name=q', 'queue_type=quorum', 'arguments={"x-expires":9}'],
      ['declare', 'queue', '--name', 'q', '--type', 'quorum', '--arguments', '{"x-expires":9}'],
      ['queues', 'declare', '--name=q', '--queue-type=quorum', '--arguments={"x-expires":9}'],
    ]
    for (const line of lines) {
      expect(await run(['rabbitmqadmin', ...line])).toMatchObject({ out: 'queue declared\n' })
    }
    const body = {
      name: 'q',
      durable: true,
      auto_delete: false,
      arguments: { 'x-expires': 9, 'x-queue-type': 'quorum' },
    }
    expect(api.changes()).toEqual(lines.map(() => ['PUT /queues/%2F/q', body]))
  })

  test('binds, publishes and gets', async () => {
    api.answers = {
      'POST /exchanges/%2F/amq.topic/publish': { routed: false },
      'POST /queues/%2F/q/get': [
        { payload: 'hello', routing_key: 'a.b', exchange: 'amq.topic', properties: {} },
      ],
    }
    const admin = (...line: string[]): Promise<Outcome> => run(['rabbitmqadmin', ...line])
    await admin('declare', 'binding', 'source=amq.topic', 'destination=q', 'routing_key=a.#')
    const sent = await admin('publish', 'exchange=amq.topic', 'routing_key=a.b', 'payload=hello')
    expect(sent.out).toBe('Message published but NOT routed\n')
    const got = await admin('get', 'queue=q', 'count=5')
    expect(got.out).toContain('| routing_key | exchange  | payload |')
    expect(api.changes().map(([request]) => request)).toEqual([
      'POST /bindings/%2F/e/amq.topic/q/q',
      'POST /exchanges/%2F/amq.topic/publish',
      'POST /queues/%2F/q/get',
    ])
    expect(api.changes()[2]?.[1]).toMatchObject({ count: 5, ackmode: 'ack_requeue_true' })
  })

  test('says which field is missing or unknown', async () => {
    expect((await run(['rabbitmqadmin', 'declare', 'exchange', 'name=x'])).err).toContain(
      'type=... is missing',
    )
    expect((await run(['rabbitmqadmin', 'declare', 'queue', 'nam=x'])).err).toContain(
      "there is no field 'nam'",
    )
  })
})

describe('checks', () => {
  test('say what they have found, and fail with a code for scripts', async () => {
    api.answers = {
      'GET /health/checks/port-listener/5672': { status: 'ok' },
      'GET /health/checks/alarms': () => 503,
      'GET /overview': { listeners: [{ protocol: 'http', ip_address: '::', port: api.port }] },
    }
    const check = (...line: string[]): Promise<Outcome> =>
      run(['rabbitmq-diagnostics', '-q', ...line, '-n', 'rabbit@localhost'])
    expect(await check('check_port_listener', '5672')).toEqual({
      code: 0,
      out: 'A listener for port 5672 is running on node rabbit@localhost.\n',
      err: '',
    })
    expect(await check('check_alarms')).toEqual({ code: 69, out: '', err: 'Refused\n' })
    expect(await check('check_port_connectivity')).toMatchObject({ code: 0 })
  })
})

describe('rabbitmq-plugins', () => {
  test('enables what is built in, without a broker, and nothing else', async () => {
    const plugins = (...names: string[]): Promise<Outcome> =>
      run(['rabbitmq-plugins', 'enable', '--offline', ...names], { env: { WARREN_CLI_PORT: '1' } })
    expect(await plugins('rabbitmq_management', 'rabbitmq_mqtt')).toMatchObject({ code: 0 })
    expect(await plugins('rabbitmq_mqtt', 'my_plugin')).toMatchObject({ code: 65 })
    const { out } = await run(['rabbitmq-plugins', 'list', '-m', '-e', '-q'])
    expect(out.split('\n')).toContain('rabbitmq_stream')
  })
})

describe('the broker that is spoken to', () => {
  test('is told of when it cannot be reached, with an exit code of its own', async () => {
    const { code, err } = await run(['warren', 'list_queues', '--port', '1'])
    expect(code).toBe(69)
    expect(err).toBe('warren: cannot reach the broker at http://localhost:1: is it running?\n')
  })

  test('may refuse the password', async () => {
    api.answers = {
      'GET /users': () => 401,
    }
    const { code, err } = await run(['warren', 'list_users', '--user', 'eve'])
    expect(code).toBe(77)
    expect(err).toBe("warren: the broker refuses user 'eve': Refused\n")
  })

  test('is the one of the context in use, whose file nobody else can read', async () => {
    api.answers = { 'GET /queues/shop': queues }
    const here = ['--host', '127.0.0.1', '--port', String(api.port)]
    const env = { WARREN_CLI_PORT: '' }
    const login = ['--user', 'alice', '--password', 'pw', '--vhost', 'shop']
    await run(['warren', 'context', 'add', 'shop', ...here, ...login], { env })
    expect(await run(['warren', 'list_queues'], { env })).toMatchObject({ code: 0 })
    expect(authorization()).toBe('alice:pw')
    const file = join(folder, 'warren/contexts.json')
    expect(statSync(file).mode & 0o777).toBe(0o600)
    const list = await run(['warren', 'context', 'list'], { env })
    expect(list.out).toContain(`shop\tyes\thttp://127.0.0.1:${api.port}\talice\tshop`)
    expect(list.out).not.toContain('pw')
    await run(['warren', 'context', 'remove', 'shop'], { env })
    expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ contexts: {} })
  })

  test('is named in what is printed, if it is on another machine', async () => {
    const { out } = await run(['warren', 'ping', '--host', '::ffff:127.0.0.1'])
    expect(out).toContain('Will ping warren@::ffff:127.0.0.1.')
  })

  test('does not get the password of a context that names another host', async () => {
    await run(['warren', 'context', 'add', 'other', '--host', 'other.example', '--password', 'pw'])
    await run(['warren', 'list_users', '--host', '127.0.0.1'])
    expect(authorization()).toBe('guest:guest')
  })

  test('is given up when it takes too long', async () => {
    api.answers = { 'GET /users': () => new Promise(() => undefined) }
    const { code, err } = await run(['warren', 'list_users', '--timeout', '0.2'])
    expect(code).toBe(75)
    expect(err).toContain('for 0.2 s (--timeout allows more)')
  })
})

describe('status', () => {
  const overview = {
    node: 'rabbit@one',
    product_name: 'Warren',
    product_version: '0.1.0',
    object_totals: { connections: 1, channels: 2, consumers: 0, queues: 1 },
    queue_totals: { messages_ready: 5000, messages_unacknowledged: 0 },
  }
  const node = { name: 'rabbit@one', running: true, uptime: 90_000, mem_used: 1, mem_limit: 2 }

  test('is five lines that end with what to do', async () => {
    api.answers = { 'GET /overview': overview, 'GET /nodes': [node], 'GET /queues': { items: [] } }
    const { code, out } = await run(['warren', 'status'])
    expect(code).toBe(0)
    const lines = out.trimEnd().split('\n')
    expect(lines).toHaveLength(5)
    expect(lines[0]).toBe('Warren 0.1.0 on rabbit@one, up 1 min 30 s: all is well')
    expect(lines[4]).toBe('To do     nothing')
  })

  test('fails when publishers are held up, and names the worst first', async () => {
    const full = { name: 'q', vhost: '/', state: 'running', consumers: 0, messages_ready: 5000 }
    api.answers = {
      'GET /overview': overview,
      'GET /nodes': [{ ...node, disk_free_alarm: true }],
      'GET /queues': { items: [full] },
    }
    const { code, out } = await run(['warren', 'status'])
    expect(code).toBe(1)
    expect(out).toMatch(/NEEDS HELP\n.*To do {5}rabbit@one has too little disk.*and 1 more/s)
  })
})

describe('tail', () => {
  test('shows what passes an exchange, and leaves nothing behind', async () => {
    const message = {
      exchange: 'amq.topic',
      routing_key: 'a',
      payload: 'one\u001b[2J',
      payload_bytes: 3,
    }
    let queue = ''
    const put = (): number => 201
    api.answers = new Proxy(
      { 'GET /exchanges/%2F/amq.topic': { name: 'amq.topic', type: 'topic' } } as Record<
        string,
        object
      >,
      {
        get(known, request: string) {
          const made = /^PUT \/queues\/%2F\/(warren\.tail\.[\w-]+)$/.exec(request)
          if (made !== null) queue = made[1] ?? ''
          return request.endsWith('/get') ? [message, message] : (known[request] ?? put)
        },
      },
    )
    const { code, out } = await run(['warren', 'tail', 'amq.topic', '--count', '3'])
    expect(code).toBe(0)
    expect(out.trimEnd().split('\n')).toHaveLength(3)
    // A message cannot clear the screen.
    expect(out).toContain('amq.topic  a  one\\u001b[2J')
    expect(api.changes().at(-1)).toEqual([`DELETE /queues/%2F/${queue}`, undefined])
  })
})

describe('completion', () => {
  test('offers verbs, options, and names that the broker has', async () => {
    api.answers = { 'GET /queues/%2F': queues }
    const complete = async (...words: string[]): Promise<string[]> =>
      (await run(['warren', 'complete', '--', ...words])).out.trimEnd().split('\n')
    expect(await complete('list_q')).toEqual(['list_queues'])
    expect(await complete('context', '')).toEqual(['add', 'use', 'list', 'remove'])
    expect(await complete('delete_queue', 'o')).toEqual(['orders'])
    expect(await complete('delete_queue', '--if')).toEqual(['--if-empty', '--if-unused'])
  })
})

describe('in a cluster', () => {
  const quorum = 'GET /health/checks/node-is-quorum-critical'
  const a = { name: 'a@localhost', running: true, cluster_role: 'leader', cluster_groups: [0] }
  const b = { name: 'b@localhost', running: true, cluster_role: 'follower' }
  const c = { name: 'c@localhost', running: false, cluster_problem: 'it is not heard' }
  const overview = { node: a.name, product_name: 'Warren' }
  const ask = (line: string, answers: ApiServer['answers'] = {}): Promise<Outcome> => {
    api.answers = { 'GET /overview': overview, 'GET /nodes': [a, b, c], ...answers }
    return run(line.split(' '))
  }
  const inTurn =
    (...answers: (object | number)[]) =>
    () =>
      answers.shift() ?? 404
  const timesAsked = (line: string) => api.asked.filter(({ request }) => request === line).length

  test.each<[string, number, ApiServer['answers']]>([
    ['rabbitmqctl await_online_nodes 3 -t 0.01', 70, {}],
    ['rabbitmqctl await_online_nodes 2', 0, { 'GET /nodes': inTurn(503, 401, [a, b]) }],
    ['rabbitmq-upgrade await_online_quorum_plus_one -t 0.01', 69, { [quorum]: 503 }],
    ['rabbitmq-upgrade await_online_quorum_plus_one', 77, { [quorum]: inTurn(401, 401, 200) }],
    ['rabbitmq-queues check_if_node_is_quorum_critical', 69, { [quorum]: 503 }],
    ['rabbitmq-queues check_if_node_is_quorum_critical -n b@localhost', 64, { [quorum]: 200 }],
    ['rabbitmq-queues rebalance classic', 69, {}],
    ['rabbitmq-queues rebalance all --queue-pattern ^orders', 69, {}],
    [
      'rabbitmqctl forget_cluster_node b@localhost',
      69,
      { 'DELETE /nodes/b%40localhost/membership': 400 },
    ],
    ['rabbitmq-queues grow b@localhost all', 69, { 'GET /overview': { product_name: 'RabbitMQ' } }],
    [
      'rabbitmq-queues check_if_new_quorum_queue_replicas_have_finished_initial_sync',
      69,
      { 'GET /nodes': [{ ...a, cluster_replicas: [0, 1], cluster_replicas_in_sync: [0] }] },
    ],
    [
      'rabbitmq-queues check_if_new_quorum_queue_replicas_have_finished_initial_sync',
      69,
      { 'GET /overview': { ...overview, product_name: 'RabbitMQ' } },
    ],
  ])('%s ends with %i and changes nothing', async (line, code, answers) => {
    expect(await ask(line, answers)).toMatchObject({ code })
    expect(api.changes()).toEqual([])
  })

  test('the wait for the quorum asks once which node answers', async () => {
    const { code } = await ask('rabbitmq-upgrade await_online_quorum_plus_one', {
      [quorum]: inTurn(503, 200),
    })
    expect([code, timesAsked(quorum), timesAsked('GET /overview')]).toEqual([0, 2, 1])
  })

  test.each([
    ['rabbitmq-queues grow b@localhost even', 'replicas/on/b%40localhost/grow'],
    ['rabbitmq-streams add_replica log b@localhost', '%2F/log/replicas/add'],
  ])('%s succeeds only if the broker says that the replicas are there', async (line, at) => {
    const answers = (status: number) => ({
      'GET /queues/%2F/log': {},
      [`POST /queues/quorum/${at}`]: status,
    })
    expect([(await ask(line, answers(204))).code, (await ask(line, answers(400))).code]).toEqual([
      0, 65,
    ])
  })

  test('rebalance waits until no lead would move, although the counts differ', async () => {
    const even = {
      ...a,
      cluster_groups: [0, 1],
      cluster_replicas: [0, 1],
      cluster_leaders_even: true,
    }
    const uneven = [{ ...even, cluster_leaders_even: false }, b, c]
    const nodes = inTurn(
      uneven,
      [{ ...even, cluster_favoured: true }, b, c],
      uneven,
      [even, { ...b, cluster_problem: 'it is catching up' }, c],
      [even, b, c],
    )
    const { out } = await ask('rabbitmq-queues rebalance all --vhost-pattern .*', {
      'GET /nodes': nodes,
    })
    expect([out, timesAsked('GET /nodes')]).toEqual([expect.stringContaining('are spread'), 5])
  })

  test('rebalance to a node waits until it leads the groups that it holds', async () => {
    const leading = (...cluster_groups: number[]) => [
      a,
      { ...b, cluster_favoured: true, cluster_replicas: [1, 2], cluster_groups },
    ]
    const { code } = await ask('warren cluster rebalance b@localhost', {
      'GET /nodes': inTurn(leading(1), leading(1, 2)),
    })
    expect([code, timesAsked('GET /nodes')]).toEqual([0, 2])
  })

  const moving = (text: string, group = 0) => ({ ...a, cluster_move: { text, group, to: b.name } })

  test('status shows what each node leads and holds, how full it is, and the move', async () => {
    const holder = {
      ...b,
      cluster_replicas: [0, 1],
      cluster_zone: 'west',
      disk_free: 256,
      disk_total: 1024,
    }
    const { out } = await ask('warren cluster status --json', {
      'GET /nodes': [{ ...moving('it moves'), cluster_leaving: true }, holder],
    })
    expect(JSON.parse(out)).toMatchObject([
      { groups: '0', note: 'it is leaving' },
      { groups: '', holds: '0,1', zone: 'west', disk: '75% of 1.0 KiB', note: 'it moves' },
    ])
  })

  test.each([
    ['join', [a, b], 'has joined'],
    ['leave', [a], 'has left'],
  ])('%s prints each move once, and ends with the last move', async (verb, last, done) => {
    const nodes = inTurn(
      [moving('one'), b],
      [moving('one'), b],
      503,
      [moving('two', 1), ...last.slice(1)],
      last,
    )
    expect(await ask(`warren cluster ${verb} b@localhost`, { 'GET /nodes': nodes })).toEqual({
      code: 0,
      out: expect.stringContaining(done),
      err: 'one\ntwo\n',
    })
  })

  test.each<[string, object, ApiServer['answers']]>([
    ['rabbitmq-diagnostics is_booting', { result: true }, { 'GET /overview': 503 }],
    ['rabbitmq-diagnostics is_booting', { result: false }, {}],
    ['rabbitmq-diagnostics is_running', { result: false }, { 'GET /overview': 503 }],
    [
      'rabbitmqctl list_queues --local',
      [{ name: 'here' }],
      {
        'GET /queues/%2F': [
          { name: 'here', node: a.name },
          { name: 'there', node: b.name },
        ],
      },
    ],
    [
      'rabbitmq-upgrade post_upgrade',
      { message: expect.stringContaining('cluster.leaders is 1') },
      {},
    ],
    [
      'rabbitmq-streams stream_status log',
      [
        { role: 'replica', node: a.name },
        { role: 'writer', node: b.name },
        { role: 'down', node: c.name },
      ],
      {
        'GET /queues/%2F/log': {
          type: 'stream',
          leader: b.name,
          members: [a.name, b.name, c.name],
          online: [a.name, b.name],
        },
      },
    ],
  ])('%s tells programs the truth', async (line, json, answers) => {
    expect(JSON.parse((await ask(`${line} --formatter json`, answers)).out)).toMatchObject(json)
  })
})

test('authenticate_user confirms no password if the broker has not looked at it', async () => {
  api.answers = { 'GET /whoami': refuseBasicAuth }
  expect(await run(['warren', 'authenticate_user', 'app', 'wrong'])).toMatchObject({
    code: 65,
    err: expect.stringContaining('management.disable_basic_auth'),
  })
})
