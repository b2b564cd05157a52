// One broker with all backends in a chain, as clients of each protocol see it.

import { EventEmitter, once } from 'node:events'
import type { RequestOptions } from 'node:https'
import { request } from 'node:https'
import { json } from 'node:stream/consumers'
import { AMQPClient } from '@cloudamqp/amqp-client'
import type { ChannelModel, ConfirmChannel } from 'amqplib'
import { connect, credentials } from 'amqplib'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { IdentityProvider } from '../../../bench/logins/identity-provider.ts'
import { startIdentityProvider } from '../../../bench/logins/identity-provider.ts'
import type { Answerer, Fields, WebService } from '../../../bench/logins/web-service.ts'
import { httpBackendSettings, startWebService } from '../../../bench/logins/web-service.ts'
import { Amqp10Peer } from '../../support/amqp10-peer.ts'
import type { Broker } from '../../support/broker.ts'
import { printed, startWarren } from '../../support/broker.ts'
import type { Certificates } from '../../support/certificates.ts'
import { makeCertificates } from '../../support/certificates.ts'
import type { TestDirectory } from '../../support/directory.ts'
import { entriesOf, startTestDirectory, withVariables } from '../../support/directory.ts'
import { HttpApi } from '../../support/http-api.ts'
import { RawClient } from '../../support/raw-client.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { Command, plain, StreamPeer } from '../../support/stream-peer.ts'
import { eventually } from '../../support/wait.ts'
import type { Login } from './actions.ts'
import {
  actions,
  connectAmqp,
  connectMqtt,
  declareForActions,
  permissions,
  refusal,
} from './actions.ts'
import { describeRevocations } from './revocations.ts'

// Each backend has a user `BACKEND.PERMISSION` who lacks that permission, and one who lacks `nothing`.
const lacks = [...permissions, 'nothing']
const accesses = ['configure', 'write', 'read']

let broker: Broker
let admin: HttpApi
let directory: TestDirectory
let service: WebService
let provider: IdentityProvider
let certificates: Certificates
/** Answers in place of the web service. */
let override: Answerer | undefined
const opened: ChannelModel[] = []

function answer(path: string, { password, permission, username = '' }: Fields): string {
  if (path === 'user')
    return username.startsWith('http.') && password === 'secret' ? 'allow management' : 'deny'
  const asked = { vhost: 'vhost', resource: permission, topic: `topic-${permission}` }[path]
  return username === `http.${asked}` ? 'deny' : 'allow'
}

function tokenLacking(lacking: string, claims: object = {}): string {
  const vhost = lacking === 'vhost' ? 'other' : '%2F'
  const scope = accesses
    .filter((access) => access !== lacking)
    .map((access) => `warren.${access}:${vhost}/*/${lacking === `topic-${access}` ? 'other' : '*'}`)
  return provider.token({ sub: 'app', scope: [...scope, 'warren.tag:management'], ...claims })
}

function loginOf(backend: string, lacking = 'nothing'): Login {
  return {
    username: `${backend}.${lacking}`,
    password: backend === 'oauth2' ? tokenLacking(lacking) : 'secret',
  }
}

async function addInternalUser(lacking: string): Promise<void> {
  const name = `internal.${lacking}`
  const patterns = (prefix: string): object =>
    Object.fromEntries(
      accesses.map((access) => [access, lacking === prefix + access ? '^$' : '.*']),
    )
  await admin.put(`/users/${name}`, { password: 'secret', tags: 'management' })
  if (lacking !== 'vhost') await admin.put(`/permissions/%2F/${name}`, patterns(''))
  await admin.put(`/topic-permissions/%2F/${name}`, {
    exchange: 'amq.topic',
    ...patterns('topic-'),
  })
}

async function open(login: Login): Promise<{ connection: ChannelModel; channel: ConfirmChannel }> {
  const connection = await connectAmqp(broker, login)
  opened.push(connection)
  const channel = await connection.createConfirmChannel()
  return { connection, channel: channel.on('error', () => undefined) }
}

/** A queue of guest that gets what is published to `amq.topic` with this key, and what has come. */
async function listenTo(key: string): Promise<string[]> {
  const { channel } = await open({ username: 'guest', password: 'guest' })
  const { queue } = await channel.assertQueue('', { exclusive: true })
  const got: string[] = []
  await channel.bindQueue(queue, 'amq.topic', key)
  await channel.consume(queue, (message) => got.push(String(message?.content)), { noAck: true })
  return got
}

beforeAll(async () => {
  const people = lacks.map((lacking) => `ldap.${lacking}`)
  const groups = permissions.map((name) => [name, people.filter((each) => each !== `ldap.${name}`)])
  directory = await startTestDirectory(entriesOf(people, Object.fromEntries(groups)))
  service = await startWebService((...request) => (override ?? answer)(...request))
  provider = await startIdentityProvider()
  certificates = makeCertificates('ldap.read')
  broker = await startWarren({
    listen: [
      'amqp/ssl',
      'mqtt',
      'stomp',
      'stream',
      'http',
      'https',
      'http/web-stomp',
      'http/prometheus',
    ],
    settings: [
      'shards=2',
      'stream.advertised_host=127.0.0.1',
      'management.ssl_cert_login=true',
      'management.hsts.policy=max-age=60',
      'management.headers.frame_options=deny',
      'prometheus.authentication.enabled=true',
      'login_throttle.period=1h',
      ...['internal', 'oauth2', 'cache', 'http'].map((name, i) => `auth_backends.${i + 1}=${name}`),
      'auth_cache.cached_backend=ldap',
      ...provider.settings,
      'auth_oauth2.resource_servers.second.scope_prefix=warren.',
      'auth_oauth2.resource_servers.third.require_exp=false',
      'auth_oauth2.resource_servers.third.scope_pattern_syntax=regex',
      ...httpBackendSettings(service),
      'auth_http.request_timeout=1m',
      'auth_ldap.timeout=1m',
      'handshake_timeout=1m',
      `auth_ldap.servers.1=127.0.0.1:${directory.port}`,
      'auth_ldap.dn_lookup_attribute=cn',
      'auth_ldap.dn_lookup_base=o=test',
      ...['dn_lookup_bind', 'other_bind'].flatMap((key) => [
        `auth_ldap.${key}.user_dn=cn=ldap.nothing,o=test`,
        `auth_ldap.${key}.password=secret`,
      ]),
      'auth_ldap.queries.tags=[{management, {constant, true}}]',
      'auth_ldap.queries.vhost_access={in_group, "cn=vhost,o=test"}',
      withVariables('auth_ldap.queries.resource_access={in_group, "cn=$permission,o=test"}'),
      withVariables('auth_ldap.queries.topic_access={in_group, "cn=topic-$permission,o=test"}'),
      'auth_mechanisms.1=PLAIN',
      'auth_mechanisms.2=EXTERNAL',
      'ssl_cert_login_from=common_name',
      'ssl_options.verify=verify_peer',
      'ssl_options.fail_if_no_peer_cert=false',
      `ssl_options.cacertfile=${certificates.caFile}`,
      `ssl_options.certfile=${certificates.serverCertFile}`,
      `ssl_options.keyfile=${certificates.serverKeyFile}`,
    ],
  })
  admin = new HttpApi(broker)
  await Promise.all(lacks.map(addInternalUser))
  await declareForActions(admin)
})

afterEach(async () => {
  override = undefined
  await Promise.allSettled(opened.splice(0).map(async (connection) => connection.close()))
})

afterAll(async () => {
  await broker?.stop()
  for (const server of [directory, service, provider]) server.stop()
  certificates.remove()
  expect(await broker.process?.exited).toMatchObject({ code: 0 })
})

it('the log says why a valid token without scopes is of no use', async () => {
  const password = provider.token({ sub: 'app', scope: 'other.read:*/*' })
  await expect(connectAmqp(broker, { username: '', password })).rejects.toThrow(refusal)
  await printed(broker, 'the token has no scope for this broker')
})

describe.each(['internal', 'oauth2', 'ldap', 'http'])(
  'permissions of the backend %s',
  (backend) => {
    it.concurrent.each(actions)('%s needs %j', async (_, needs, act) => {
      await act(broker, loginOf(backend))
      for (const lacking of needs) {
        const outcome = await act(broker, loginOf(backend, lacking)).then(
          () => 'allowed',
          (error) => error.message ?? error.description,
        )
        expect(outcome, `without ${lacking}`).toMatch(refusal)
      }
    })

    it('a durable STOMP subscription that is refused leaves no queue', async () => {
      const subscribe = async (lacking: string): Promise<[string, number]> => {
        const { password: passcode, username: login } = loginOf(backend, lacking)
        const client = await StompClient.login(broker.portOf('stomp'), { login, passcode })
        const lasting = { durable: 'true', 'auto-delete': 'false', 'x-queue-name': login }
        client.send('SUBSCRIBE', { id: '1', destination: '/topic/quiet', receipt: 'r', ...lasting })
        const { command } = await client.next()
        client.destroy()
        return [command, (await admin.get(`/queues/%2F/${login}`)).status]
      }
      expect(await subscribe('topic-read')).toEqual(['ERROR', 404])
      expect(await subscribe('nothing')).toEqual(['RECEIPT', 200])
    })

    it('a wrong password is refused, and not logged', async () => {
      const { password, username } = loginOf(backend)
      await expect(open({ username, password: `${password}Wrong` })).rejects.toThrow('403')
      await printed(broker, `login refused: user '${username}'`)
      expect(broker.process?.output()).not.toContain(`${password}Wrong`)
    })
  },
)

describe("the page's token", () => {
  const send = async (token: string, method = 'GET', path = '/whoami') =>
    admin.send(method, path, undefined, { authorization: `Bearer ${token}` })
  const tokenOf = async (username: string): Promise<string> =>
    (await admin.logIn(username, 'secret')).body.token.value

  it.each(['ldap', 'http'])('has the rights of a user of %s, until the logout', async (backend) => {
    const name = `${backend}.nothing`
    expect((await admin.logIn(name, 'wrong')).status).toBe(401)
    const [token, outsider] = [await tokenOf(name), await tokenOf(`${backend}.vhost`)]
    expect(Buffer.from(token, 'base64url').includes('secret')).toBe(false)
    expect((await send(token)).body).toMatchObject({ name, tags: ['management'] })
    expect((await send(token, 'GET', '/queues/%2F')).status).toBe(200)
    expect((await send(token, 'GET', '/users')).status).toBe(401)
    expect((await send(outsider, 'GET', '/queues/%2F')).status).toBe(404)
    await send(token, 'DELETE', '/login')
    expect([(await send(token)).status, (await send(outsider)).status]).toEqual([401, 200])
  })

  it('counts only while the web service accepts the password', async () => {
    const token = await tokenOf('http.write')
    override = () => 'deny'
    expect((await send(token)).status).toBe(401)
    override = undefined
    expect((await send(token)).status).toBe(200)
  })
})

it('a backend is asked before bindings are listed over AMQP 1.0', async () => {
  const peer = await Amqp10Peer.open(broker, { user: 'http.nothing', password: 'secret' })
  await peer.begin()
  await peer.manage()
  const { status } = await peer.request('GET', '/bindings?src=amq.topic&dstq=q&key=k')
  peer.destroy()
  expect(status).toBe('200')
})

describeRevocations(() => broker)

it('a consumer of another backend outlasts the permissions of an internal user of its name', async () => {
  const [sub, key] = ['namesake', 'for-namesake']
  await admin.put(`/users/${sub}`, { password: 'secret', tags: '' })
  await admin.put(`/permissions/%2F/${sub}`, { configure: '', write: '', read: '.*' })
  const { channel } = await open({ username: '', password: tokenLacking('nothing', { sub }) })
  await channel.assertQueue(key, { exclusive: true })
  await channel.consume(key, () => undefined)
  await admin.delete(`/permissions/%2F/${sub}`)
  expect((await channel.checkQueue(key)).consumerCount).toBe(1)
})

it('a policymaker needs all permissions for a local link without a password', async () => {
  const path = '/parameters/federation-upstream/%2F/local'
  const put = async (username: string, password: string, uri: string): Promise<number> => {
    const bearer = username === '' ? { authorization: `Bearer ${password}` } : {}
    const api = new HttpApi(broker, username, password)
    return (await api.send('PUT', path, { value: { uri } }, bearer)).status
  }
  const tokenToRead = (what: string): string => {
    const scope = ['tag:policymaker', 'configure:*/*', 'write:*/*/*', `read:${what}`]
    return provider.token({ sub: 'internal.nothing', scope: scope.map((each) => `warren.${each}`) })
  }
  expect(await put('', tokenToRead('*/own*/*'), 'amqp://')).toBe(400)
  expect(await put('', tokenToRead('*/*/own*'), 'amqp://')).toBe(400)
  expect(await put('', tokenToRead('other/*/*'), 'amqp://')).toBe(400)
  expect(await put('', tokenToRead('*/own*/*'), 'amqp://internal.nothing@')).toBe(400)
  expect(await put('', tokenToRead('%2F/*/*'), 'amqp://')).toBe(201)
  override = (asked) => (asked === 'user' ? 'allow policymaker' : 'allow')
  expect(await put('http.maker', 'secret', 'amqp://')).toBe(400)
  expect(await put('http.maker', 'secret', 'amqp://http.maker:secret@')).toBe(204)
  await admin.delete(path)
})

it('a policymaker moves messages to the other vhosts that the backend allows', async () => {
  override = (asked, { vhost }) => {
    if (asked === 'user') return 'allow policymaker'
    return vhost === 'closed' ? 'deny' : 'allow'
  }
  await admin.put('/queues/%2F/to-move', { durable: true })
  const moveTo = async (vhost: string): Promise<number> => {
    await admin.put(`/vhosts/${vhost}`, {})
    const move = { destination: 'q', destination_uri: `amqp://http.maker:secret@/${vhost}` }
    const api = new HttpApi(broker, 'http.maker', 'secret')
    const { status } = await api.post('/queues/%2F/to-move/move', move)
    await admin.delete('/parameters/shovel/%2F/Move%20from%20to-move')
    await admin.delete(`/vhosts/${vhost}`)
    return status
  }
  expect([await moveTo('closed'), await moveTo('open')]).toEqual([400, 202])
})

it('a certificate names a user whose permissions are in the directory', async () => {
  const { ca, clientCert: cert, clientKey: key } = certificates
  const connection = await connect(`amqps://127.0.0.1:${broker.portOf('amqp/ssl')}`, {
    ca,
    cert,
    key,
    credentials: credentials.external(),
  })
  opened.push(connection)
  const channel = (await connection.createChannel()).on('error', () => undefined)
  await channel.assertQueue('q')
  await expect(channel.get('q')).rejects.toThrow("refused for user 'ldap.read'")
})

/** Sends a request over HTTPS, and gives the fields of the answer with its status. */
async function overTls(options: RequestOptions): Promise<{ status: number; retryAfter: number }> {
  const server = {
    host: broker.host,
    port: broker.portOf('https'),
    ca: certificates.ca,
    agent: false,
  }
  const [response] = await once(
    request({ ...server, path: '/api/whoami', ...options }).end(),
    'response',
  )
  return {
    ...((await json(response)) as object),
    status: response.statusCode,
    retryAfter: Number(response.headers['retry-after']),
  }
}

it('a certificate logs in to the HTTP API, but not for the requests of other sites', async () => {
  const own = { cert: certificates.clientCert, key: certificates.clientKey }
  const fromElsewhere = { 'sec-fetch-site': 'cross-site' }
  const cases: readonly (readonly [RequestOptions, object])[] = [
    [own, { name: 'ldap.read', tags: ['management'] }],
    [{ ...own, path: '/api/auth' }, { certificate_user: 'ldap.read' }],
    [
      { ...own, path: '/api/queues/%2F/q/contents', method: 'DELETE' },
      { reason: expect.stringMatching(refusal) },
    ],
    [{ ...own, auth: 'guest:guest' }, { name: 'guest' }],
    [{ ...own, auth: 'guest:wrong' }, { status: 401 }],
    [{}, { status: 401 }],
    [{ ...own, headers: fromElsewhere }, { status: 403 }],
    [{ ...own, headers: { origin: 'https://example.com' } }, { status: 403 }],
    [
      { auth: 'guest:guest', method: 'POST', path: '/api/definitions', headers: fromElsewhere },
      { status: 403 },
    ],
    [{ cert: certificates.strangerCert, key: certificates.strangerKey }, { status: 401 }],
  ]
  for (const [options, expected] of cases) expect(await overTls(options)).toMatchObject(expected)
})

it('refuses an MQTT client with a will while its backend fails, instead of dropping the will', async () => {
  override = (path, fields) => (path === 'resource' ? 'out of order' : answer(path, fields))
  const will = { topic: 'will', payload: 'gone' }
  await expect(connectMqtt(broker, { ...loginOf('http'), will })).rejects.toThrow('Not authorized')
})

// Only Linux has further loopback addresses, and 127.0.0.1 is exempt from throttling.
it.runIf(process.platform === 'linux')(
  'guesses at a directory are throttled, even if they come at once',
  async () => {
    const guess = (auth: string) => overTls({ auth, localAddress: '127.0.0.2' })
    // The web service is asked when the directory has refused. It holds the guesses back.
    const held: ((answer: string) => void)[] = []
    override = () => new Promise((resolve) => held.push(resolve))
    const guesses = Array.from({ length: 32 }, (_, i) => guess(`LDAP.nothing:${i}`))
    await eventually('the directory has checked them', () => held.length === 32)
    expect((await guess('ldap.nothing:secret')).status).toBe(429)
    for (const release of held) release('deny')
    expect((await Promise.all(guesses)).filter(({ status }) => status === 401)).toHaveLength(10)
    // Ten are allowed in an hour, so the other 22 take more than two hours to pay for.
    expect((await guess('ldap.nothing:secret')).retryAfter).toBeGreaterThan(7200)
    expect((await guess('ldap.write:secret')).status).toBe(200)
  },
)

describe('a backend that is asked about each permission', () => {
  it('holds up only the connection that waits for it, whose messages keep their order', async () => {
    const got = await listenTo('order.*')
    const [slow, other] = [await open(loginOf('http')), await open(loginOf('ldap'))]
    const asked: string[] = []
    let release: ((answer: string) => void) | undefined
    override = (path, { routing_key: key = path }) => {
      asked.push(key)
      return key === 'order.2'
        ? new Promise((resolve) => {
            release = resolve
          })
        : 'allow'
    }
    const sent = Array.from({ length: 1000 }, (_, i) => String(i))
    for (const [i, body] of sent.entries())
      slow.channel.publish('amq.topic', `order.${i % 4}`, Buffer.from(body))
    await eventually('the third message waits', () => release !== undefined && got.length === 2)
    other.channel.publish('amq.topic', 'order.2', Buffer.from('other'))
    await eventually('the other client is served', () => got.length === 3)
    release?.('allow')
    await slow.channel.waitForConfirms()
    await eventually('all have come', () => got.length > sent.length)
    expect(got).toEqual(sent.toSpliced(2, 0, 'other'))
    expect(asked.sort()).toEqual(['order.0', 'order.1', 'order.2', 'order.3', 'resource'])
  })

  it.each(['MQTT: publish', 'STOMP: send'])(
    'learns the vhost with the password: %s',
    async (title) => {
      override = (_, { vhost }) => (vhost === '/' ? 'allow' : 'deny')
      const [, , act] = actions.find(([each]) => each === title) ?? []
      await expect(act?.(broker, loginOf('http'))).resolves.not.toThrow()
    },
  )

  it('loses no message of a client that leaves at once', async () => {
    const got = await listenTo('last.*')
    const client = await connectMqtt(broker, loginOf('http'))
    for (const word of ['a', 'b', 'c']) client.publish(`last/${word}`, word)
    await client.endAsync()
    await eventually('all have come', () => got.join('') === 'abc')
  })

  it('is asked about the changes of a client that has gone, but not about its look-ups', async () => {
    const client = await RawClient.connect(broker.port)
    await client.login({ user: 'http.gone', password: 'secret' })
    const names = ['first', 'changed', 'third', 'fourth']
    for (const i of names.keys()) await client.openChannel(i + 1)
    await client.call(1, 'queue.declare', { queue: 'own', exclusive: true })
    const asked = new Set<string | undefined>()
    const backend = new EventEmitter()
    const released = once(backend, 'release').then(() => 'allow')
    override = (_, { name }) => {
      asked.add(name)
      return released
    }
    client.socket.cork()
    for (const [i, exchange] of names.entries())
      client.send(i + 1, 'exchange.declare', { exchange, type: 'direct', passive: i !== 1 })
    client.socket.uncork()
    await eventually('the first request waits', () => asked.size > 0)
    client.socket.resetAndDestroy()
    await eventually(
      'the gateway has closed the connection',
      async () => (await admin.get('/connections/username/http.gone')).body.length === 0,
    )
    backend.emit('release')
    await eventually(
      'the shard has closed it',
      async () => (await admin.get('/queues/%2F/own')).status === 404,
    )
    expect([...asked]).toEqual(['first', 'changed'])
    expect((await admin.get('/exchanges/%2F/changed')).status).toBe(200)
  })

  it('loses no message of a transaction if its answers are forgotten before the commit', async () => {
    const got = await listenTo('tx')
    const client = await new AMQPClient(
      `amqp://http.nothing:secret@127.0.0.1:${broker.port}`,
    ).connect()
    const channel = await client.channel()
    await channel.txSelect()
    await channel.basicPublish('amq.topic', 'tx', 'm')
    await channel.queuePurge('q')
    await client.channel()
    await channel.txCommit()
    await eventually('it has come', () => got.length === 1)
    await client.close()
  })

  it('is asked again for a new channel, and after update-secret', async () => {
    const { channel, connection } = await open(loginOf('http'))
    const cancelled: string[] = []
    const { queue: own } = await channel.assertQueue('', { exclusive: true })
    for (const queue of ['q', own])
      await channel.consume(queue, (message) => message ?? cancelled.push(queue))
    override = (_, { name }) => (name === 'q' ? 'deny' : 'allow')
    const second = (await connection.createChannel()).on('error', () => undefined)
    await expect(second.get('q')).rejects.toThrow(refusal)
    await connection.updateSecret(Buffer.from('any'), 'test')
    await channel.checkQueue(own)
    expect(cancelled).toEqual(['q'])
  })

  it('refuses while it fails, and the log says why; other backends go on', async () => {
    const { channel } = await open(loginOf('http'))
    override = (_path, _fields, response) => {
      response.statusCode = 500
      return 'allow'
    }
    await expect(channel.get('q')).rejects.toThrow(refusal)
    await printed(broker, '/resource: the status is 500')
    await expect(connectMqtt(broker, loginOf('http'))).rejects.toThrow('Server unavailable')
    expect((await new HttpApi(broker, 'http.nothing', 'secret').get('/whoami')).status).toBe(503)
    expect((await new HttpApi(broker, 'guest', 'wrong').get('/whoami')).status).toBe(401)
    expect((await admin.get('/whoami')).status).toBe(200)
  })

  it("cannot let in the empty name, which is the node's own", async () => {
    override = () => 'allow administrator'
    expect((await new HttpApi(broker, 'anybody', 'x').get('/users')).status).toBe(200)
    expect((await new HttpApi(broker, '', 'x').get('/users')).status).toBe(401)
  })
})

describe('a token', () => {
  /** Does `begin` with a token that expires soon. A machine that was too slow for it gets more time. */
  async function withShortToken<T>(begin: (token: string) => Promise<T>, ms = 1000): Promise<T> {
    const end = Date.now() + ms
    const late = new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), ms))
    const begun = begin(tokenLacking('nothing', { exp: end / 1000 })).catch((error) =>
      Date.now() < end ? Promise.reject(error) : undefined,
    )
    return (await Promise.race([begun, late])) ?? withShortToken(begin, ms * 3)
  }

  const openRenewable = async (password: string) => ({
    ...(await open({ username: '', password })),
    amqp10: await Amqp10Peer.open(broker, { user: '', password }),
    stream: await StreamPeer.login(broker.portOf('stream'), '', 0, password),
  })

  it('closes connections of each protocol when it expires, unless it was renewed', async () => {
    const wills = await listenTo('will')
    const { amqp10, channel, closed, disconnected, events, renewed, stomp, stream } =
      await withShortToken(async (password) => {
        const renewed = await openRenewable(password)
        const fresh = tokenLacking('nothing')
        await renewed.connection.updateSecret(Buffer.from(fresh), 'test')
        await renewed.amqp10.begin()
        await renewed.amqp10.manage()
        await renewed.amqp10.request('PUT', '/auth/tokens', {
          type: 'binary',
          value: Buffer.from(fresh),
        })
        await renewed.stream.call(Command.authenticate, plain('', fresh))
        const clients = await openRenewable(password)
        const will = { topic: 'will', payload: 'gone', properties: { willDelayInterval: 1 } }
        const mqtt = await connectMqtt(broker, {
          username: 'any',
          password,
          will,
          properties: { sessionExpiryInterval: 60 },
        })
        return {
          ...clients,
          renewed,
          closed: once(clients.connection, 'close'),
          disconnected: new Promise((resolve) => mqtt.on('disconnect', resolve)),
          stomp: await StompClient.login(broker.portOf('stomp'), { passcode: password }),
          events: await fetch(`http://127.0.0.1:${broker.portOf('http')}/api/events`, {
            headers: { authorization: `Bearer ${password}` },
          }),
        }
      })
    const publishing = eventually('publishing fails', () => {
      channel.publish('x', '', Buffer.from('m'))
      return channel.waitForConfirms().then(() => false)
    })
    await expect(publishing).rejects.toThrow(/clos/)
    expect(String(await closed)).toContain('CONNECTION_FORCED - credential expired')
    expect(JSON.stringify(await amqp10.expect('close'))).toContain('amqp:unauthorized-access')
    expect(await disconnected).toMatchObject({ reasonCode: 0xa0 })
    expect(String((await stomp.expect('ERROR')).body)).toContain('credential expired')
    await eventually('the stream client is closed', () => stream.closed)
    await expect(events.text()).rejects.toThrow()
    await eventually('the delayed will is published', () => wills.length > 0)

    await renewed.channel.checkQueue('q')
    expect((await renewed.amqp10.request('GET', '/queues/q')).status).toBe('200')
    expect(renewed.stream).toMatchObject({ frames: [], closed: false })
    for (const peer of [amqp10, stream, renewed.amqp10, renewed.stream]) peer.socket.destroy()
  })

  it('that is renewed with fewer scopes loses the others at once', async () => {
    const { channel, connection } = await open(loginOf('oauth2'))
    const publish = (): Promise<void> => {
      channel.publish('x', '', Buffer.from('m'))
      return channel.waitForConfirms()
    }
    await publish()
    await connection.updateSecret(Buffer.from(tokenLacking('write')), 'test')
    await expect(publish()).rejects.toThrow('channel closed')
  })

  it('without an expiry is renewed too, and its scopes can be regular expressions', async () => {
    const tokenFor = (names: string): string =>
      provider.token({ aud: 'third', exp: undefined, scope: `third.read:\\x2F/${names}` })
    const { channel, connection } = await open({ username: '', password: tokenFor('[p-r]') })
    await channel.checkQueue('q')
    await connection.updateSecret(Buffer.from(tokenFor('[r-t]')), 'test')
    await expect(channel.get('q')).rejects.toThrow("refused for user 'unknown'")
  })

  it('of a stream client is not replaced by one for another resource server', async () => {
    const token = tokenLacking('nothing', { aud: 'second' })
    const peer = await StreamPeer.login(broker.portOf('stream'), '', 0, token)
    await peer.call(Command.authenticate, plain('', tokenLacking('nothing')))
    await eventually('the connection ends', () => peer.closed)
  })

  it.each([{ sub: 'other' }, { aud: 'second' }, { aud: 'other' }, { exp: Date.now() / 1000 }])(
    'is not replaced by an unfit one (%#)',
    async (claims) => {
      const { connection } = await open(loginOf('oauth2'))
      const failed = once(connection, 'error')
      connection
        .updateSecret(Buffer.from(tokenLacking('nothing', claims)), 'test')
        .catch(() => undefined)
      expect(String(await failed)).toContain('New secret was refused by one of the backends')
    },
  )

  it.each([
    ['nothing', 200, 404],
    ['topic-read', 401, 401],
    ['topic-write', 200, 401],
  ])(
    'that lacks %s gets %i for delayed messages, and %i for a change',
    async (lacking, list, change) => {
      const api = new HttpApi(broker, '', tokenLacking(lacking))
      const path = '/exchanges/%2F/amq.topic/delayed'
      expect((await api.get(path)).status).toBe(list)
      expect((await api.delete(`${path}/0-1`)).status).toBe(change)
    },
  )

  it('gives nothing of an internal user who has the same name', async () => {
    const api = new HttpApi(broker, '', tokenLacking('read', { sub: 'guest' }))
    expect((await api.get('/whoami')).body).toMatchObject({
      name: 'guest',
      tags: ['management'],
      is_internal_user: false,
    })
    expect((await api.get('/whoami/permissions')).body).toMatchObject([{ write: '^.*$', read: '' }])
    expect((await api.delete('/queues/%2F/q/contents')).body.reason).toMatch(refusal)
  })
})

it('the metrics can need the tag monitoring', async () => {
  const url = `http://127.0.0.1:${broker.portOf('http/prometheus')}/metrics`
  const statusFor = async (tag: string): Promise<number> => {
    const authorization = `Bearer ${provider.token({ sub: 'app', scope: `warren.tag:${tag}` })}`
    return (await fetch(url, { headers: { authorization } })).status
  }
  const { headers, status } = await fetch(url)
  expect([status, await statusFor('management'), await statusFor('monitoring')]).toEqual([
    401, 401, 200,
  ])
  expect(headers.get('www-authenticate')).toMatch(/^Basic/)
})

it.each(['/', '/api/index.html'])('the page %s can be kept out of all frames', async (path) => {
  const { headers } = await fetch(`http://127.0.0.1:${broker.portOf('http')}${path}`)
  expect(headers.get('x-frame-options')).toBe('DENY')
  expect(headers.get('content-security-policy')).toContain("frame-ancestors 'none'")
})

it('the HTTP API can tell browsers to use only HTTPS', async () => {
  expect((await admin.get('/whoami')).headers.get('strict-transport-security')).toBe('max-age=60')
})
