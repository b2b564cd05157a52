// Shovels and federation between two Warrens.

import { once } from 'node:events'
import { dirname } from 'node:path'
import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { addAccount } from '../support/api-accounts.ts'
import type { Broker } from '../support/broker.ts'
import { printed, startWarren } from '../support/broker.ts'
import type { Certificates } from '../support/certificates.ts'
import { makeCertificates } from '../support/certificates.ts'
import { consume, send } from '../support/clients.ts'
import { freePort } from '../support/free-port.ts'
import { startProxy } from '../support/proxy.ts'
import { connectRhea } from '../support/rhea-client.ts'
import { runWarren } from '../support/run-warren.ts'
import { eventually } from '../support/wait.ts'
import type { Pair } from './any-broker.ts'
import {
  federate,
  federationOfAnyBroker,
  ringsOfAnyBroker,
  shovelsOfAnyBroker,
  sitesOf,
} from './any-broker.ts'
import { linksLoseNothing } from './losses.ts'
import type { Site } from './site.ts'
import { numbered } from './site.ts'
import { shovelsFromStreams } from './stream-sources.ts'

let brokers: [Broker, Broker]
let certificates: Certificates
const pair: Pair = () => brokers

beforeAll(async () => {
  certificates = makeCertificates('guest')
  const near = [
    'cluster_name=near',
    'shards=2',
    `amqp10_client.ssl_options.cacertfile=${certificates.caFile}`,
    `amqp_client.ssl_options.certfile=${dirname(certificates.caFile)}/client.pem`,
    `amqp_client.ssl_options.keyfile=${dirname(certificates.caFile)}/client.key`,
    'shovel.static.fixed.src_uri=amqp://guest:guest@',
    'shovel.static.fixed.src_queue=from',
    'shovel.static.fixed.dest_uri=amqp://',
    'shovel.static.fixed.definition={"dest-protocol": "local", "dest-queue": "to"}',
  ]
  const far = [
    'cluster_name=far',
    'shards=1',
    `ssl_options.cacertfile=${certificates.caFile}`,
    `ssl_options.certfile=${certificates.serverCertFile}`,
    `ssl_options.keyfile=${certificates.serverKeyFile}`,
    'ssl_options.verify=verify_peer',
    'ssl_options.fail_if_no_peer_cert=false',
    'ssl_cert_login_from=common_name',
    'auth_mechanisms.1=PLAIN',
    'auth_mechanisms.2=EXTERNAL',
  ]
  brokers = await Promise.all([
    startWarren({ listen: ['http', 'http/prometheus', 'mqtt'], settings: near }),
    startWarren({ listen: ['http', 'amqp/ssl'], settings: far }),
  ])
})

afterAll(async () => {
  await Promise.all(brokers.map((broker) => broker.stop()))
  certificates.remove()
})

/** Defines the shovel `s` from the queue `from` of `near`. */
function shovel(near: Site, keys: object): Promise<void> {
  return near.set('shovel', 's', {
    ...near.end('src', 'here', 'from'),
    'reconnect-delay': 0.05,
    ...keys,
  })
}

async function cli({ vhost }: Site, ...args: string[]): Promise<string> {
  const login = [
    '--port',
    String(brokers[0].portOf('http')),
    '--user',
    'guest',
    '--password',
    'guest',
  ]
  const { err, out } = await runWarren([...args, '--host', '127.0.0.1', ...login, '--vhost', vhost])
  return out + err
}

describe('shovels', () => {
  shovelsOfAnyBroker(pair)
  shovelsFromStreams(pair)

  it.each(['here', 'amqp091', 'amqp10'] as const)(
    'lose nothing of a stream (%s) that a full queue refuses',
    async (protocol) => {
      const [near] = await sitesOf(pair)
      const { channel } = near
      await channel.assertQueue('from', { arguments: { 'x-queue-type': 'stream' } })
      await channel.assertQueue('to', {
        maxLength: 2,
        arguments: { 'x-overflow': 'reject-publish' },
      })
      const ends = { ...near.end('src', protocol, 'from'), ...near.end('dest', 'here', 'to') }
      await near.set('shovel', 's', ends)
      await eventually('it reads', async () => (await channel.checkQueue('from')).consumerCount > 0)
      await near.publish('', 'from', numbered(10))
      await near.status('shovels', { blocked_status: 'blocked' })
      expect((await near.texts('to', 10)).sort()).toEqual(numbered(10))
      await near.status('shovels', { blocked_status: 'running', forwarded: 10 })
    },
  )

  it.each(['here', 'amqp091'] as const)(
    'go on in a stream (%s) where they have stopped',
    async (protocol) => {
      const [near] = await sitesOf(pair)
      const { api, channel, vhost } = near
      await channel.assertQueue('from', { arguments: { 'x-queue-type': 'stream' } })
      await near.publish('', 'from', ['too early'])
      const ends = { ...near.end('src', protocol, 'from'), ...near.end('dest', 'here', 'to') }
      const readers = (count: number) =>
        eventually(
          `${count} read`,
          async () => (await channel.checkQueue('from')).consumerCount === count,
        )
      for (const bodies of [[], ['a', 'b'], ['c']]) {
        await near.publish('', 'from', bodies)
        await near.set('shovel', 's', ends)
        await readers(1)
        await near.status('shovels', { forwarded: bodies.length })
        await api.delete(`/parameters/shovel/${vhost}/s`)
        await readers(0)
      }
      expect(await near.texts('to', 3)).toEqual(['a', 'b', 'c'])
    },
  )

  it.each(['localUri', 'uri'] as const)(
    'leave it to an exchange to route a delayed message later (%s)',
    async (uri) => {
      const [near] = await sitesOf(pair)
      await near.channel.assertExchange('later', 'fanout', {
        arguments: { 'x-delayed-exchange': true },
      })
      await near.fill('from', ['a'], { headers: { 'x-delay': 3_600_000 } })
      await shovel(near, { 'dest-uri': near[uri], 'dest-exchange': 'later' })
      await near.status('shovels', { forwarded: 1, unroutable: 0 })
    },
  )

  it('do not serve to guess the passwords of this node', async () => {
    const [near] = await sitesOf(pair)
    const { name } = await addAccount(near.clients, '', near.vhost)
    const tryOut = (password: string) =>
      near.set('shovel', password, {
        ...near.end('dest', 'here', 'to'),
        'src-uri': `amqp://${name}:${password}@/${near.vhost}`,
        'src-queue': 'from',
        'reconnect-delay': 0,
      })
    await Promise.all(numbered(12).map(tryOut))
    await expect
      .poll(async () => (await near.api.get('/auth/throttled')).body.items)
      .toMatchObject([{ address: `links to ${near.vhost}`, user: name }])
  })

  it('can stand in the configuration', async () => {
    const [{ api, clients }] = await sitesOf(pair)
    onTestFinished(() => clients.tidy())
    await printed(brokers[0], "static shovel 'fixed' is running")
    const channel = await clients.channel()
    send(channel, 'from', 'm')
    expect(await (await consume(channel, 'to')).bodies(1)).toEqual(['m'])
    expect((await api.get('/shovels')).body).toMatchObject([{ name: 'fixed', type: 'static' }])
  })

  it('say why they have failed, and never show a password', async () => {
    const [near, far] = await sitesOf(pair)
    const at = (port: number, scheme = 'amqp'): string => `${scheme}://app:s3cret@127.0.0.1:${port}`
    const by10 = far.end('dest', 'amqp10', 'missing')
    for (const [keys, reason] of [
      [{ 'dest-uri': at(brokers[1].port) }, 'ACCESS_REFUSED'],
      [{ ...by10, 'dest-uri': at(brokers[1].port) }, 'the login was refused'],
      [{ 'dest-uri': far.uri, 'dest-exchange': 'missing' }, "no exchange 'missing'"],
      [by10, 'amqp:not-found'],
      [{ 'dest-uri': `${far.uri}x` }, 'NOT_ALLOWED'],
      [
        { ...far.end('dest', 'amqp091', 'missing'), 'dest-predeclared': true },
        "no queue 'missing'",
      ],
      [{ 'dest-uri': at(brokers[1].portOf('http')) }, 'not valid AMQP 0-9-1'],
      [{ 'dest-uri': at(brokers[1].portOf('amqp/ssl'), 'amqps') }, 'certificate is not trusted'],
      [{ 'dest-uri': `${at(1, 'amqps')}?cacertfile=/dev/zero&password=s3cret` }, 'no PEM file'],
      [{ 'dest-uri': at(await freePort()) }, 'nothing listens on that port'],
    ] as const) {
      await shovel(near, { ...keys, 'reconnect-delay': 0 })
      const status = await near.status('shovels', {
        state: 'terminated',
        reason: expect.stringContaining(reason),
      })
      expect(JSON.stringify(status)).not.toContain('s3cret')
    }
    expect(await cli(near, 'shovel_status')).toMatch(/terminated.*nothing listens/)
    const exported = await cli(near, 'export_definitions', '-', '--no-secrets')
    expect(JSON.parse(exported)).not.toHaveProperty('users')
    expect(exported).toContain('amqp://app@127.0.0.1')
    expect(exported + brokers[0].process?.output()).not.toMatch(/s3cret|password_hash/)
    const plan = await near.api.post('/definitions?plan=true', exported)
    expect(JSON.stringify(plan.body)).toMatch(/^(?!.*s3cret).*dest-uri/)
    expect(await near.api.text('/problems')).toContain('link_down')
    const failedFor = async (tag: string): Promise<unknown> => {
      const { api } = await addAccount(near.clients, tag, near.vhost)
      const problems: { code: string; object: object }[] = (await api.get('/problems')).body
      return problems.find(({ code }) => code === 'link_down')
    }
    expect(await failedFor('policymaker')).toMatchObject({
      object: { name: expect.stringMatching(/./) },
    })
    expect(await failedFor('management')).toMatchObject({
      text: 'A shovel, federation link or MQTT bridge has failed, and moves no messages.',
      object: { name: '', vhost: near.vhost },
    })
    const metrics = await fetch(`http://127.0.0.1:${brokers[0].portOf('http/prometheus')}/metrics`)
    expect(await metrics.text()).toContain('rabbitmq_shovel_dynamic{status="terminated"} 1')
  })

  it('can be restarted and deleted', async () => {
    const [near] = await sitesOf(pair)
    await shovel(near, {
      ...near.end('dest', 'here', 'to'),
      'src-predeclared': true,
      'reconnect-delay': 0,
    })
    await near.status('shovels', { state: 'terminated' })
    await near.fill('from', ['m'])
    await cli(near, 'restart_shovel', 's')
    await near.status('shovels', { state: 'running', forwarded: 1 })
    const path = `/shovels/vhost/${near.vhost}/s`
    expect((await near.api.delete(path)).status).toBe(204)
    expect((await near.api.get(path)).status).toBe(404)
  })

  it('log in by a client certificate, at the first URI that works', async () => {
    const [near, far] = await sitesOf(pair)
    const client = `${dirname(certificates.caFile)}/client`
    const query = `cacertfile=${certificates.caFile}&certfile=${client}.pem&keyfile=${client}.key&auth_mechanism=external`
    const ports = [1, 1, brokers[1].portOf('amqp/ssl'), 1]
    const uris = ports.map((port) => `amqps://nobody@127.0.0.1:${port}/${far.vhost}?${query}`)
    await Promise.all([near.fill('from', ['m']), far.fill('to')])
    await shovel(near, { 'dest-uri': uris, 'dest-queue': 'to' })
    expect(await far.texts('to', 1)).toEqual(['m'])
  })

  it.each([
    [
      'amqp091',
      'dest-queue',
      'to',
      () => `cacertfile=${certificates.caFile}&auth_mechanism=external`,
    ],
    ['amqp10', 'dest-address', '/queues/to', (vhost: string) => `hostname=vhost:${vhost}`],
  ])(
    'take the TLS options that a URI of %s lacks from the settings',
    async (protocol, key, to, query) => {
      const [near, far] = await sitesOf(pair)
      const login = protocol === 'amqp10' ? 'guest:guest' : 'nobody'
      const uri = `amqps://${login}@127.0.0.1:${brokers[1].portOf('amqp/ssl')}/${far.vhost}?${query(far.vhost)}`
      await Promise.all([near.fill('from', ['m']), far.fill('to')])
      await shovel(near, { 'dest-protocol': protocol, 'dest-uri': uri, [key]: to })
      expect(await far.texts('to', 1)).toEqual(['m'])
    },
  )

  it('notice a connection that has gone silent', async () => {
    const [near, far] = await sitesOf(pair)
    const proxy = await startProxy(brokers[1])
    onTestFinished(() => proxy.stop())
    const uri = `amqp://127.0.0.1:${proxy.port}/${far.vhost}?heartbeat=1`
    await shovel(near, { 'dest-uri': uri, 'dest-queue': 'to' })
    await near.status('shovels', { state: 'running' })
    proxy.silence()
    await near.fill('from', ['m'])
    expect(await far.texts('to', 1)).toEqual(['m'])
    await printed(brokers[0], 'missed heartbeats')
  })

  it.each(['here', 'amqp091', 'amqp10'] as const)(
    'lose nothing when their queue (%s) is full or deleted',
    async (protocol) => {
      const [near, far] = await sitesOf(pair)
      const to = protocol === 'here' ? near : far
      await to.channel.assertQueue('to', {
        maxLength: 3,
        arguments: { 'x-overflow': 'reject-publish' },
      })
      await near.fill('from', numbered(10))
      await shovel(near, to.end('dest', protocol, 'to'))
      await near.status('shovels', { blocked_status: 'blocked', forwarded: 3 })
      await to.channel.deleteQueue('to')
      if (protocol === 'amqp10') await to.fill('to')
      await near.status('shovels', { blocked_status: 'running', forwarded: 10 })
      expect((await to.texts('to', 7)).sort()).toEqual(numbered(10).slice(3))
    },
  )

  it.each(['here', 'amqp091'] as const)(
    'leave a message that they cannot publish in its quorum queue (%s)',
    async (protocol) => {
      const [near, far] = await sitesOf(pair)
      const from = protocol === 'here' ? near : far
      const { name } = await addAccount(near.clients, '', near.vhost)
      await from.channel.assertQueue('from', {
        arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 },
      })
      await from.publish('', 'from', ['m'], { userId: 'guest' })
      const to = { 'dest-uri': `amqp://${name}@/${near.vhost}`, 'dest-queue': 'to' }
      await shovel(near, { ...from.end('src', protocol, 'from'), ...to, 'reconnect-delay': 0 })
      await near.status('shovels', { reason: expect.stringContaining('user_id') })
      expect(await from.texts('from', 1)).toEqual(['m'])
    },
  )

  it('keep the sections of AMQP 1.0, and add to them', async () => {
    const [near, far] = await sitesOf(pair)
    await Promise.all([far.fill('from'), far.fill('to')])
    await near.set('shovel', 's', {
      ...far.end('src', 'amqp10', 'from'),
      ...far.end('dest', 'amqp10', 'to'),
      'dest-properties': { subject: 'new' },
      'dest-application-properties': { b: 3 },
      'dest-message-annotations': { 'x-note': 'n' },
      'dest-add-forward-headers': true,
      'dest-add-timestamp-header': true,
    })
    const connection = connectRhea(brokers[1], { hostname: `vhost:${far.vhost}` })
    const sent = { body: { list: [1, 'two'] }, message_id: 7, group_id: 'g' }
    connection.open_sender('/queues/from').send({ ...sent, application_properties: { a: 1, b: 2 } })
    const [{ message }] = await once(connection.open_receiver('/queues/to'), 'message')
    connection.close()
    await once(connection, 'connection_close')
    expect(message).toMatchObject({
      ...sent,
      subject: 'new',
      creation_time: expect.any(Date),
      application_properties: { a: 1, b: 3, 'shovelled-by': 'near' },
      message_annotations: { 'x-note': 'n' },
    })
  })

  it('move some messages to another broker on command', async () => {
    const [near, far] = await sitesOf(pair)
    await near.fill('from', numbered(10))
    const options = ['--to', far.uri, '--count', '6', '--rate', '100']
    expect(await cli(near, 'move_messages', 'from', 'to', ...options)).toBe('6 messages moved\n')
    expect(await far.texts('to', 6)).toEqual(numbered(6))
    expect(await near.length('from')).toBe(4)
  })

  it('give nobody a way into the vhosts of others', async () => {
    const [near] = await sitesOf(pair)
    const { api } = await addAccount(near.clients, 'policymaker', near.vhost)
    const own = near.end('dest', 'here', 'to')
    for (const [component, value] of [
      ['shovel', { ...own, 'src-uri': 'amqp://', 'src-queue': 'q' }],
      ['shovel', { ...own, 'src-uri': 'amqp://host', 'src-protocol': 'local', 'src-queue': 'q' }],
      ['federation-upstream', { uri: ['amqp://host', 'amqp://guest@/%2F'] }],
      ['federation-upstream-set', [{ upstream: 'u', uri: 'amqp:///%2F' }]],
    ]) {
      const { body } = await api.put(`/parameters/${component}/${near.vhost}/x`, { value })
      expect(body.reason).toContain('may not connect to vhost "/"')
    }
    expect((await api.get('/shovels')).body).toEqual([])
    expect((await api.delete(`/shovels/vhost/${near.vhost}/fixed/restart`)).status).toBe(404)
    const plain = await addAccount(near.clients, 'management', near.vhost)
    await near.fill('q')
    const move = { destination: 'q', destination_uri: 'amqp://host' }
    expect((await plain.api.post(`/queues/${near.vhost}/q/move`, move)).status).toBe(401)
    expect((await plain.api.get('/shovels')).status).toBe(401)
  })

  it('log in as a user who is limited to this machine only if an administrator defines them', async () => {
    const [near] = await sitesOf(pair)
    const { api } = await addAccount(near.clients, 'policymaker', near.vhost)
    const at = `127.0.0.1:${brokers[0].port}`
    const from = (uri: string, protocol = 'amqp091') => ({
      ...near.end('dest', 'here', 'to'),
      'src-uri': uri,
      'src-protocol': protocol,
      [protocol === 'amqp10' ? 'src-address' : 'src-queue']: 'q',
    })
    const put = (component: string, value: unknown) =>
      api.put(`/parameters/${component}/${near.vhost}/x`, { value })
    await near.set('federation-upstream', 'root', { uri: `amqp://${at}/%2F`, queue: 'public' })
    for (const [component, value] of [
      ['shovel', from(`amqp://${at}/%2F`)],
      ['shovel', from(`amqp://gu%65st:guest@${at}`)],
      ['shovel', from(`amqp://app:x@${at}?auth_mechanism=external&auth_mechanism=anonymous`)],
      ['shovel', from(`amqp://${at}`, 'amqp10')],
      ['shovel', from(`amqp://app:x@${at}?sasl=none`, 'amqp10')],
      ['shovel', from(`amqp://guest:guest@host/${near.vhost}`, 'local')],
      ['shovel', { ...from(near.localUri), 'dest-uri': near.uri }],
      ['federation-upstream', { uri: ['amqp://app:x@host', `amqp://${at}`] }],
      ['federation-upstream-set', [{ upstream: 'u', uri: `amqp://${at}` }]],
      ['federation-upstream-set', [{ upstream: 'root', queue: 'secret' }]],
      ['mqtt-bridge', { uri: `mqtt://${at}`, topics: '# in' }],
      ['mqtt-bridge', { uri: `mqtt://%2F%3Aguest:guest@${at}`, topics: '# in' }],
    ] as const) {
      const { body } = await put(component, value)
      expect(body?.reason, JSON.stringify(value)).toContain('logs in as "guest"')
    }
    await near.fill('q')
    const move = { destination: 'q', destination_uri: `amqp://${at}` }
    const moved = await api.post(`/queues/${near.vhost}/q/move`, move)
    expect(moved.body.reason).toContain('logs in as "guest"')
    const uri = ['amqp://app:x@host', 'amqps://host?auth_mechanism=external']
    expect((await put('federation-upstream', { uri })).status).toBe(201)
  })

  it('give a policymaker no more permissions within a vhost', async () => {
    const [near] = await sitesOf(pair)
    const { vhost } = near
    const { api, name } = await addAccount(near.clients, 'policymaker', vhost)
    const put = (component: string, value: unknown) =>
      api.put(`/parameters/${component}/${vhost}/x`, { value })
    const between = (uri: string, queue: string) => ({
      'src-uri': uri,
      'src-queue': queue,
      'dest-uri': uri,
      'dest-queue': 'own.to',
    })
    const refusal = 'is not known to have all permissions'
    const local = { uri: 'amqp://' }
    expect((await put('federation-upstream', local)).status).toBe(201)
    const topics = `/topic-permissions/${vhost}/${name}`
    await near.api.put(topics, { exchange: 'amq.topic', write: '.*', read: '^own' })
    expect((await put('federation-upstream', local)).body?.reason).toContain(refusal)
    await near.api.delete(topics)
    await near.api.put(`/permissions/${vhost}/${name}`, {
      configure: '.*',
      write: '.*',
      read: '^own',
    })
    await near.fill('secret', ['s'])
    for (const [component, value] of [
      ['shovel', between(near.localUri, 'secret')],
      ['shovel', between(`amqp://guest@/${vhost}`, 'secret')],
      ['federation-upstream', local],
      ['federation-upstream-set', [{ upstream: 'x', queue: 'secret' }]],
      ['mqtt-bridge', { uri: 'mqtt://app:x@host', topics: '# out' }],
      ['http-source', { queue: 'secret', secret: 's3cret'.repeat(3) }],
    ] as const) {
      expect((await put(component, value)).body?.reason, component).toContain(refusal)
    }
    for (const user of [name, `${name}:${name}`]) {
      const uri = `amqp://${user}@/${vhost}`
      await put('shovel', between(uri, 'secret'))
      await near.status('shovels', { reason: expect.stringContaining('read access to queue') })
      await near.fill('own.from', [user])
      await put('shovel', between(uri, 'own.from'))
      await near.status('shovels', { state: 'running' })
      expect(await near.texts('own.to', 1)).toEqual([user])
    }
    await near.fill('own.old', ['m'])
    const move = (uri: string) =>
      api.post(`/queues/${vhost}/own.old/move`, { destination: 'own.new', destination_uri: uri })
    await near.fill('own.new')
    expect((await move(near.localUri)).body.reason).toContain(refusal)
    await move(`amqp://${name}@/${vhost}`)
    expect(await near.texts('own.new', 1)).toEqual(['m'])
  })
})

describe('losses', () => linksLoseNothing(pair))

describe('federation', () => {
  federationOfAnyBroker(pair)
  ringsOfAnyBroker(pair)

  it('passes over a subscription whose key is too long for AMQP', async () => {
    const [near, far] = await sitesOf(pair)
    const login = { username: `${near.vhost}:guest`, password: 'guest', reconnectPeriod: 0 }
    const device = await connectAsync({
      host: brokers[0].host,
      port: brokers[0].portOf('mqtt'),
      ...login,
    })
    onTestFinished(() => device.endAsync(true))
    await device.subscribeAsync({
      ['a'.repeat(300)]: { qos: 1 },
      ['b'.repeat(300)]: { qos: 0 },
      short: { qos: 1 },
    })
    await near.set('federation-upstream', 'hub', { uri: far.uri })
    await near.setPolicy('^amq.topic', { 'federation-upstream': 'hub' })
    await near.status('federation-links', { status: 'running' })
    await far.bindingKeys('amq.topic', ['short'])
  })

  it('lets a set change a local upstream only for those who may enter its vhost', async () => {
    const [near] = await sitesOf(pair)
    const { api } = await addAccount(near.clients, 'policymaker', near.vhost)
    await near.set('federation-upstream', 'other', { uri: 'amqp:///%2F', queue: 'public' })
    await near.set('federation-upstream', 'own', { uri: 'amqp://' })
    const put = (...value: object[]) =>
      api.put(`/parameters/federation-upstream-set/${near.vhost}/s`, { value })
    const changed = { upstream: 'other', queue: 'secret' }
    expect(await put(changed)).toMatchObject({
      body: { reason: expect.stringContaining('may not connect to vhost "/"') },
    })
    const harmless = [
      { upstream: 'other' },
      { ...changed, uri: 'amqp://' },
      { ...changed, upstream: 'own' },
    ]
    expect((await put(...harmless)).status).toBe(201)
    await near.set('federation-upstream-set', 's', [changed])
  })

  it('has a link for each upstream of a set or pattern', async () => {
    const [near, far] = await sitesOf(pair)
    await federate(near, far)
    await near.set('federation-upstream', 'lost', { uri: 'amqp:///none' })
    await near.status('federation-links', { status: 'running' }, { status: 'error' })
    const down = await cli(near, 'federation_status', '--only-down', '--json')
    expect(JSON.parse(down)).toMatchObject([
      { upstream: 'lost', error: expect.stringContaining('none') },
    ])
    await near.setPolicy('^federated', { 'federation-upstream-pattern': '^h' })
    await near.status('federation-links', { upstream: 'hub' })
    const member = { upstream: 'hub', exchange: 'amq.topic', 'trust-user-id': true }
    await near.set('federation-upstream-set', 'some', [member, { upstream: 'unknown' }])
    await near.channel.bindQueue('q', 'federated.x', 'copy')
    await near.setPolicy('^federated', { 'federation-upstream-set': 'some' })
    await near.status('federation-links', { upstream_exchange: 'amq.topic', status: 'running' })
    await far.publish('amq.topic', 'key', ['m'], { userId: 'guest', CC: 'copy' })
    expect(await near.take('q', 1)).toMatchObject([{ properties: { userId: 'guest' } }])
    await near.channel.deleteExchange('federated.x')
    await near.status('federation-links')
  })

  it('binds MQTT subscriptions of QoS 0 at the upstream', async () => {
    const [near, far] = await sitesOf(pair)
    await near.set('federation-upstream', 'hub', { uri: far.uri })
    await near.setPolicy('^amq.topic$', { 'federation-upstream': 'hub' })
    const login = { username: `${near.vhost}:guest`, password: 'guest', reconnectPeriod: 0 }
    const client = await connectAsync(`mqtt://127.0.0.1:${brokers[0].portOf('mqtt')}`, login)
    const topic = new Promise((resolve) => client.once('message', resolve))
    await client.subscribeAsync('a/+')
    await far.bindingKeys('amq.topic', ['a.*'])
    await far.publish('amq.topic', 'a.b', ['m'])
    expect(await topic).toBe('a/b')
    await client.endAsync()
    await far.bindingKeys('amq.topic', [])
  })

  it('keeps what waits at the upstream when its definition changes', async () => {
    const [near, far] = await sitesOf(pair)
    await federate(near, far)
    await near.channel.bindQueue('q', 'federated.x', '#')
    await far.bindingKeys('federated.x', ['#'])
    await near.set('federation-upstream', 'hub', { uri: 'amqp:///none' })
    await near.status('federation-links', { status: 'error' })
    await far.publish('federated.x', 'key', ['m'])
    await near.set('federation-upstream', 'hub', { uri: far.uri, expires: 3_600_000 })
    expect(await near.texts('q', 1)).toEqual(['m'])
  })

  it('lets two queues federate from each other', async () => {
    const [near, far] = await sitesOf(pair)
    for (const [site, other] of [
      [near, far],
      [far, near],
    ] as const) {
      await site.fill('jobs')
      await site.set('federation-upstream', 'other', { uri: other.uri })
      await site.setPolicy('^jobs$', { 'federation-upstream': 'other' })
    }
    await far.fill('jobs', ['m'])
    const first = await consume(near.channel, 'jobs')
    await first.bodies(1)
    await near.channel.cancel(first.consumerTag)
    await eventually(
      'the link stops',
      async () => !(await far.channel.checkQueue('jobs')).consumerCount,
    )
    near.channel.nackAll()
    const [message] = await far.take('jobs', 1)
    expect(message?.properties.headers?.['x-received-from']).toMatchObject([
      { uri: near.shownUri, redelivered: true, 'visit-count': 1 },
      { uri: far.shownUri, redelivered: false, 'visit-count': 1 },
    ])
  })
})
