// One real cluster, through which real clients go while its leader dies. The long forms are beside this file.

import { once } from 'node:events'
import { copyFileSync, existsSync, globSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { Agent, get as getPlain } from 'node:http'
import { get } from 'node:https'
import { connect as connectSocket, createServer } from 'node:net'
import { dirname } from 'node:path'
import { finished } from 'node:stream/promises'
import { connect as connectTls } from 'node:tls'
import type { ConsumeMessage, GetMessage } from 'amqplib'
import rhea from 'rhea'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { natsLogin } from '../../bench/cluster/engine.ts'
import { makeBody } from '../../bench/load/bodies.ts'
import { NatsConnection } from '../../core/cluster/nats/nats-connection.ts'
import { streamFolder } from '../../core/cluster/nats/stream-file-sync.ts'
import { deriveKey } from '../../core/cluster/node/cluster-plan.ts'
import type { Issued } from '../../core/node/config/x509.ts'
import { Authority } from '../../core/node/config/x509.ts'
import { replicaFiles, replicaFolder } from '../../core/store/files/layout.ts'
import { hasCleanStop } from '../../core/store/files/node-directory.ts'
import { Amqp10Peer, soleOpen } from '../support/amqp10-peer.ts'
import { accepts, startWarren } from '../support/broker.ts'
import { makeCertificates } from '../support/certificates.ts'
import { freePort } from '../support/free-port.ts'
import { announcedPorts } from '../support/listeners.ts'
import { main, runWarren } from '../support/run-warren.ts'
import { hasNatsServer } from '../support/tools.ts'
import { backUpFrom } from './backups.ts'
import type { TestNode } from './cluster.ts'
import { secret, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { Load } from './load.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp, connectMqtt } from './publishers.ts'
import { exchangeQos2 } from './qos2-traffic.ts'
import { connectSurvivors } from './survivors.ts'

const quorum = { arguments: { 'x-queue-type': 'quorum' } }
const guest = { username: 'guest', password: 'guest' }

async function open({ url }: TestNode) {
  const life = lifeOfTest()
  const connection = await connectAmqp(url, life)
  const closed = new Promise<string>((resolve) =>
    connection.on('close', (error) => resolve(String(error))),
  )
  return { channel: await connection.createConfirmChannel(), closed }
}

async function rabbitmqctl({ dataDir, ports }: TestNode, ...words: string[]): Promise<string> {
  const program = `${dirname(dataDir)}/rabbitmqctl`
  if (!existsSync(program)) symlinkSync(main, program)
  const { code, out, err } = await runWarren([...words, '--port', String(ports.http)], {
    program,
  })
  expect(code, err).toBe(0)
  return out
}

async function openMqtt(node: TestNode, clientId: string) {
  const life = lifeOfTest()
  const got: string[] = []
  const client = await connectMqtt(node, life, { clientId, clean: false }, (topic) =>
    got.push(topic),
  )
  return { client, got }
}

/** Asks a node without a pause, on new and on kept connections. The returned function ends that, and lists what has failed. */
function keepRequesting({ host, ports }: TestNode): () => Promise<string[]> {
  const failures: string[] = []
  let isRunning = true
  const loops = [true, false].map(async (keepAlive) => {
    const agent = new Agent({ keepAlive })
    while (isRunning) {
      const options = { host, port: ports.http, path: '/api/whoami', auth: 'guest:guest', agent }
      await once(
        getPlain(options).on('error', () => {}),
        'response',
      )
        .then(([response]) => finished(response.resume()))
        .catch((error) => failures.push(String(error)))
    }
    agent.destroy()
  })
  onTestFinished(() => {
    isRunning = false
  })
  return async () => {
    isRunning = false
    await Promise.all(loops)
    return failures
  }
}

describe.skipIf(!hasNatsServer())('a cluster of three nodes', () => {
  let cluster: TestCluster
  let certificates: ReturnType<typeof makeCertificates>
  beforeAll(async () => {
    cluster = new TestCluster()
    certificates = makeCertificates('guest')
    const settings = [
      'management.ssl.local=127.0.0.1:0',
      'log.exchange=true',
      'event_exchange.enabled=true',
      `ssl_options.keyfile=${certificates.serverKeyFile}`,
    ]
    await cluster.plan({ settings })
    // A port that the system chooses is closed again until the gateway starts, and anybody may get it meanwhile.
    for (const node of cluster.nodes)
      node.command = [...node.command, '--set', `listeners.ssl.local=127.0.0.1:${await freePort()}`]
    for (const node of cluster.nodes) {
      copyFileSync(certificates.serverCertFile, `${node.dataDir}.pem`)
      node.command = [...node.command, '--set', `ssl_options.certfile=${node.dataDir}.pem`]
    }
    const [odd] = cluster.nodes as [TestNode]
    odd.command = [...odd.command, '--set', 'management.cors.max_age=7']
    for (const node of cluster.nodes)
      node.command = [...node.command, '--set', `node_tags.name=${node.name}`]
    await cluster.start()
  })
  beforeEach(() => showLogsOnFailure(cluster))
  afterAll(async () => {
    await cluster.remove()
    certificates.remove()
  })

  test('shows its nodes, and counts no queue twice in its metrics', async () => {
    const nodes = await cluster.healthy()
    const [leader, follower] = nodes
    await (await open(follower)).channel.assertQueue('shown', quorum)
    const names = cluster.nodes.map(({ name }) => name)
    expect(await (await nodes[2].api('/queues/%2F/shown')).json()).toMatchObject({
      leader: leader.name,
      members: names,
      online: names,
    })
    const bytes = expect.toSatisfy((count) => count > 1e6)
    expect(await (await leader.api(`/nodes/${follower.name}`)).json()).toMatchObject({
      mem_limit: bytes,
      mem_alarm: false,
      disk_free: bytes,
      disk_free_limit: bytes,
    })
    const { out } = await runWarren(['cluster', 'status', '--port', String(follower.ports.http)])
    expect(out).toContain(`${leader.name}\tleader`)
    for (const node of [leader, follower]) {
      const metrics = await (await fetch(`http://127.0.0.1:${node.ports.metrics}/metrics`)).text()
      expect(metrics).toContain(`warren_cluster_node_leader{node="${leader.name}"} 1`)
      expect(metrics).toContain(`warren_cluster_node_disk_free_bytes{node="${follower.name}"}`)
      expect(metrics).toMatch(/^rabbitmq_unreachable_cluster_peers_count \d$/m)
      expect(metrics.includes('rabbitmq_queue_messages')).toBe(node === leader)
      expect(metrics.includes('rabbitmq_connections ')).toBe(node === leader)
      expect(metrics).toMatch(/^rabbitmq_disk_space_available_bytes \d/m)
    }
  })

  test('names the settings in which its nodes differ, and not those of their machines', async () => {
    const [leader] = await cluster.healthy()
    expect(await (await leader.api('/problems')).text()).toContain(
      `the leader ${leader.name} in management.cors.max_age. `,
    )
    expect(leader.output).toContain('its settings differ: management.cors.max_age')
  })

  test("takes a follower's local token, and the page's login on every node", async () => {
    const [, one, other] = await cluster.healthy()
    const ask = ({ host, ports }: TestNode, path: string, init: RequestInit) =>
      fetch(`http://${host}:${ports.http}/api/${path}`, init)
    const body = new URLSearchParams({ username: 'guest', password: 'guest' })
    const { token } = JSON.parse(await (await ask(one, 'login', { method: 'POST', body })).text())
    const headers = { authorization: `${token.type} ${token.value}` }
    expect((await ask(other, 'whoami', { headers })).status).toBe(200)
    await ask(other, 'login', { method: 'DELETE', headers })
    expect((await ask(one, 'whoami', { headers })).status).toBe(401)
    await one.api('/users/guest', 'PUT', { password: 'unknown', tags: 'administrator' })
    await rabbitmqctl(one, 'change_password', 'guest', 'guest')
  })

  test('answers about the node that is asked, also if that is a follower', async () => {
    const [, follower] = await cluster.healthy()
    const { name, dataDir, pid, ports } = follower
    const read = async (path: string) => (await follower.api(path)).json()
    const status = JSON.parse(await rabbitmqctl(follower, 'status', '--formatter', 'json'))
    expect(status).toMatchObject({ pid, data_directory: dataDir })
    expect(
      status.listeners.filter(({ protocol }: { protocol: string }) => protocol === 'amqp'),
    ).toMatchObject([{ node: name, port: ports.amqp }])
    const all = await rabbitmqctl(follower, 'cluster_status')
    expect(all).toContain(`Node: ${name}, available CPU cores: `)
    for (const node of cluster.nodes)
      expect(all).toContain(`${node.name}, interface: ${node.host}, port: ${node.ports.amqp},`)
    expect(await read('/health/checks/certificate-expiration/1/weeks')).toMatchObject({
      expired: expect.arrayContaining([
        expect.objectContaining({ node: name, certfile: `${dataDir}.pem` }),
      ]),
    })
    await expect
      .poll(async () => (await follower.api('/problems')).text())
      .toContain(`${dataDir}.pem on ${name}`)
    expect(await read('/vhosts/%2F')).toMatchObject({ cluster_state: { [name]: 'running' } })
    expect(await read(`/healthchecks/node/${name}`)).toEqual({ status: 'ok' })
    expect(await read(`/nodes/${name}/memory`)).toHaveProperty('memory.total.rss')
    expect(await read(`/auth/attempts/${name}`)).toEqual([])
  })

  test('changes the settings of the node that is asked, and publishes the log of each', async () => {
    const [leader, follower] = await cluster.healthy()
    const { channel } = await open(leader)
    const { queue } = await channel.assertQueue('', { exclusive: true })
    await channel.bindQueue(queue, 'amq.rabbitmq.log', 'warning')
    await channel.bindQueue(queue, 'amq.rabbitmq.event', 'alarm.*')
    const got: string[] = []
    await channel.consume(queue, (message) =>
      got.push(
        `${message?.fields.routingKey} ${message?.properties.headers?.['node']} ${message?.content}`,
      ),
    )
    const hears = (text: RegExp) =>
      cluster.until(`${text}`, () => got.some((each) => text.test(each)))
    const limitOf = async ({ name }: TestNode) =>
      ((await (await leader.api(`/nodes/${name}`)).json()) as { mem_limit: number }).mem_limit
    const usual = await limitOf(leader)

    await rabbitmqctl(follower, 'set_vm_memory_high_watermark', 'absolute', '7GB')
    await hears(new RegExp(`^warning ${follower.name} .*absolute is set to 7GB`))
    await cluster.until('the follower has it', async () => (await limitOf(follower)) === 7e9)
    expect(await limitOf(leader)).toBe(usual)
    expect(await rabbitmqctl(follower, 'status')).toContain(`Tags\n\nname: ${follower.name}`)

    const watermark = `/nodes/${leader.name}/settings/vm_memory_high_watermark.relative`
    // An alarm that stayed would block the publishers of all later tests.
    const reset = () =>
      cluster.until(
        'it is set back',
        async () => (await leader.api(watermark, 'PUT', { value: 0.6 }).catch(() => {}))?.ok,
      )
    onTestFinished(async () => void (await reset()))
    await follower.api(watermark, 'PUT', { value: 0 })
    await hears(/^alarm.set/)
    await reset()
    await hears(/^alarm.cleared/)
  })

  test('closes all connections of one node, and none of the others', async () => {
    const [leader, follower] = await cluster.healthy()
    const [spared, meant] = [await open(leader), await open(follower)]
    await rabbitmqctl(follower, 'close_all_connections', '--global', 'go elsewhere')
    expect(await meant.closed).toContain('go elsewhere')
    await spared.channel.checkExchange('amq.direct')
  })

  test('has one connection for an MQTT client id, and knows its true address', async () => {
    const [leader, one, other] = await cluster.healthy()
    const { client } = await openMqtt(one, 'only')
    await openMqtt(other, 'only')
    await cluster.until('the first is closed', () => !client.connected)
    const connections = await (await leader.api('/connections')).json()
    expect(connections).toContainEqual(
      expect.objectContaining({ node: other.name, port: other.ports.mqtt }),
    )
  })

  test('shows a connection and its channel on the node that its client has come to', async () => {
    const [leader, follower] = await cluster.healthy()
    await open(follower)
    for (const list of ['/connections', '/channels']) {
      expect(await (await leader.api(list)).json()).toContainEqual(
        expect.objectContaining({
          name: expect.stringContaining(`:${follower.ports.amqp}`),
          node: follower.name,
        }),
      )
    }
  })

  test('forwards TLS, and ignores garbage on the port for nodes', async () => {
    const [, follower] = await cluster.healthy()
    await once(
      connectSocket(follower.ports.cluster, follower.host).end('GET / HTTP/1.0\r\n\r\n').resume(),
      'close',
    ).catch(() => {})
    const port = announcedPorts(follower.output).get('https')
    const path = '/api/health/checks/node-is-quorum-critical'
    const options = { host: '127.0.0.1', port, path, auth: 'guest:guest', servername: 'localhost' }
    const [response] = await once(
      get({ ...options, ca: readFileSync(certificates.caFile) }),
      'response',
    )
    // A request that has lost its origin would get the answer of a single node.
    expect(String(await once(response, 'data'))).toMatch(
      /^{"status":"ok"}$|would lose its majority/,
    )
  })

  test('has every node read its certificates again when one is asked to', async () => {
    const nodes = await cluster.healthy()
    expect((await nodes[1].api('/tls/reload', 'POST')).status).toBe(204)
    await cluster.until('both followers have read them', () =>
      nodes.slice(1).every(({ output }) => output.includes('files read again')),
    )
  })

  test('replicates over TLS, and only with those who know the secret', async () => {
    const [{ host, ports }] = await cluster.healthy()
    const authorityOf = (text: string) =>
      Authority.forCluster(deriveKey({ 'cluster.secret': text }, 'routes'))
    const greeting = async (peer?: Issued): Promise<string> => {
      const ca = authorityOf(secret).certificate
      const socket = connectTls({
        host,
        port: ports.cluster + 2,
        ca,
        cert: peer?.certificate,
        key: peer?.key,
      })
      return String(await once(socket, 'data').finally(() => socket.destroy()))
    }
    expect(await greeting(authorityOf(secret).forPeer(host))).toMatch(/^INFO /)
    await expect(greeting(authorityOf('another').forPeer(host))).rejects.toThrow(/alert|ECONNRESET/)
    await expect(greeting()).rejects.toThrow(/alert|ECONNRESET/)
  })

  test('does not let nats-server limit its storage by what is free at its start', () => {
    const log = readFileSync(`${cluster.nodes[0]?.dataDir}/nats/nats-server.log`, 'utf8')
    expect(log).toMatch(/Max Storage: +1\.00 PB/)
  })

  test('knows where nats-server keeps the files that have to be synced', async () => {
    for (const { dataDir } of await cluster.healthy())
      expect(readdirSync(streamFolder(`${dataDir}/nats`, 'warren-a')).join()).toMatch(/\d\.blk/)
  })

  test('replicates large commits compressed, and a follower has them whole', async () => {
    const [leader, follower] = await cluster.healthy()
    const listener = new NatsConnection(natsLogin(follower.dataDir))
    onTestFinished(() => listener.close())
    const sizes: number[] = []
    for (const stream of ['warren-a', 'warren-b'])
      listener.subscribe(stream, ({ data }) => sizes.push(data.length))
    const { channel } = await open(leader)
    await channel.assertQueue('compressed', { arguments: { 'x-queue-type': 'stream' } })
    await cluster.until('blocks are seen', async () => {
      channel.sendToQueue('compressed', Buffer.from('small'))
      await channel.waitForConfirms()
      return sizes.length > 0
    })
    const body = makeBody('json', 200_000)
    channel.sendToQueue('compressed', body)
    await channel.waitForConfirms()
    const folder = replicaFiles(replicaFolder(follower.dataDir))
    await cluster.until('the follower has the message', () =>
      globSync(`${folder}/**/*.segment`).some((file) => readFileSync(file).includes(body)),
    )
    expect(Math.max(...sizes)).toBeGreaterThan(20_000)
    expect(Math.max(...sizes)).toBeLessThan(70_000)
    await channel.deleteQueue('compressed')
  })

  test('is backed up on a follower, and restored as a single node', async () => {
    const [, follower] = await cluster.healthy()
    const { channel } = await open(follower)
    await channel.assertQueue('backed-up', quorum)
    await channel.assertExchange('passing', 'fanout', { durable: false })
    await channel.assertQueue('passing', { durable: false })
    await channel.bindQueue('passing', 'passing', '')
    for (const queue of ['backed-up', 'passing']) channel.sendToQueue(queue, Buffer.from('kept'))
    await channel.waitForConfirms()
    const { client } = await openMqtt(follower, 'backed-up')
    await client.publishAsync('backed-up', 'kept', { qos: 1, retain: true })
    // A standby must not be taken for the broker of a leader.
    await cluster.until('the follower has a standby', () => follower.hasStartedStandby)
    const { backup } = await backUpFrom(cluster, follower)
    const dataDir = `${cluster.folder}/restored`
    await runWarren(['restore', backup, '-d', dataDir])
    await (await startWarren({ dataDir })).stop()
    const { out } = await runWarren(['check-data', dataDir])
    expect(out).toMatch(
      /'backed-up' in vhost '\/': 1 messages.* 1 in 'mqtt.retained'.*everything can be read/s,
    )
    // What is not durable outlives a leader, but no restart.
    expect(out).not.toContain('passing')
  })

  test('loses nothing when its leader is killed, and the clients of other nodes go on', async () => {
    const [leader, follower, third] = await cluster.healthy()
    const load = new Load(cluster, 200)
    onTestFinished(() => load.stop())
    await load.start([leader, follower])

    const { channel } = await open(follower)
    const deliveries: ConsumeMessage[] = []
    for (const queue of ['held', 'credited', 'untouched', 'taken', 'abandoned']) {
      await channel.assertQueue(queue, quorum)
      channel.sendToQueue(queue, Buffer.from('before'))
    }
    await channel.waitForConfirms()
    const taken = (await channel.get('taken')) as GetMessage
    await channel.consume('held', (message) => message && deliveries.push(message))
    const amqp10 = rhea
      .create_container()
      .connect({ host: third.host, port: third.ports.amqp, ...guest, reconnect: false })
    amqp10.on('error', () => {}).on('disconnected', () => {})
    const receiver = amqp10.open_receiver({
      source: '/queues/credited',
      credit_window: 0,
      autoaccept: false,
    })
    const received: string[] = []
    receiver.on('message', ({ message }) => received.push(String(message.body.content)))
    receiver.add_credit(2)
    await cluster.until('both have a message', () => deliveries.length + received.length === 2)

    const checkSurvivors = await connectSurvivors(cluster, third)
    const sole = async (node: TestNode, policy: 0 | 1): Promise<Amqp10Peer> => {
      const to = { host: node.host, port: node.ports.amqp }
      const peer = await Amqp10Peer.open(to, { open: soleOpen('container', policy) })
      onTestFinished(() => peer.destroy())
      return peer
    }
    const container = await sole(third, 0)
    const { channel: dying } = await open(leader)
    await dying.assertQueue('owned', { exclusive: true })
    await dying.assertQueue('consumed', { durable: false, autoDelete: true })
    await dying.consume('consumed', () => {})
    await new Promise((resolve) => dying.consume('abandoned', resolve))
    const device = await openMqtt(leader, 'device')
    await device.client.publishAsync('retained', 'x', { qos: 1, retain: true })
    await device.client.subscribeAsync('missed', { qos: 1 })

    await leader.end('SIGKILL')
    for (const queue of ['held', 'credited']) channel.sendToQueue(queue, Buffer.from('after'))
    channel.publish('amq.topic', 'missed', Buffer.from('x'), { persistent: true })
    await channel.waitForConfirms()
    await cluster.until('deliveries go on', () => deliveries.length === 2 && received.length === 2)
    expect(deliveries.map(({ content, fields }) => `${content} ${fields.redelivered}`)).toEqual([
      'before false',
      'after false',
    ])
    expect(received).toEqual(['before', 'after'])
    expect(await channel.get('untouched')).toMatchObject({ fields: { redelivered: false } })
    // What `get` has taken is not kept, so its late acknowledgement must settle nothing.
    channel.ack(taken)
    for (const queue of ['taken', 'abandoned']) {
      expect(await channel.get(queue)).toMatchObject({
        fields: { redelivered: true },
        properties: { headers: { 'x-delivery-count': 1 } },
      })
    }
    channel.ack(deliveries[0] as ConsumeMessage)
    await channel.close()
    const left = await (await open(third)).channel.get('held')
    expect(left && [String(left.content), left.fields.messageCount]).toEqual(['after', 0])
    await checkSurvivors()
    const { error } = (await (await sole(follower, 0)).expect('close')).performative
    expect(error?.condition).toBe('amqp:invalid-field')
    await sole(follower, 1)
    const { error: takenOver } = (await container.expect('close')).performative
    expect(takenOver?.condition).toBe('amqp:resource-locked')
    for (const queue of ['owned', 'consumed'])
      expect((await third.api(`/queues/%2F/${queue}`)).status).toBe(404)

    const { client, got } = await openMqtt(third, 'device')
    await client.subscribeAsync('retained')
    await cluster.until(
      'the session goes on',
      () => got.includes('missed') && got.includes('retained'),
    )
    expect((await follower.api('/health/checks/node-is-quorum-critical')).status).toBe(503)
    await load.flows([follower])
    await load.stop()
    await follower.api('/connections/username/guest', 'DELETE')
    leader.start()
    expect(await load.check()).toEqual([])
  })

  test('moves the lead away from a drained node, whose health check fails until it is revived', async () => {
    const [leader, ...others] = await cluster.healthy()
    const [{ closed }, { channel }] = [await open(leader), await open(others[0])]
    await channel.assertQueue('handed-over')
    channel.sendToQueue('handed-over', Buffer.from('x'), { persistent: true })
    await channel.waitForConfirms()
    const checkSurvivors = await connectSurvivors(cluster, others[1])
    const checkQos2 = await exchangeQos2(cluster, others[0], others[1])
    const stopRequests = keepRequesting(others[0])
    const ready = async (node: TestNode) =>
      (await node.api('/health/checks/ready-to-serve-clients')).status
    // It is refused at a moment when both others lag.
    await cluster.until(
      'the drain is accepted',
      async () => (await leader.api(`/nodes/${leader.name}/drain`, 'PUT')).ok,
    )
    expect(await closed).toMatch(/320.*maintenance mode/)
    const [successor] = await cluster.healthy(others)
    // Its shards were started before it was known how the last broker would end. On a busy machine, that may be late.
    const ending = successor.output.match(/the broker was (not )?stopped in order/g)?.at(-1)
    expect(await channel.get('handed-over')).toMatchObject({
      fields: { redelivered: ending?.includes('not') },
    })
    // If it crashed now, the next leader must not believe that it has stopped in order.
    expect(hasCleanStop(replicaFiles(replicaFolder(successor.dataDir)))).toBe(false)
    await checkSurvivors()
    const isInOrder = ending?.includes('not') === false
    await checkQos2(isInOrder)
    const failures = await stopRequests()
    if (isInOrder) expect(failures).toEqual([])
    await cluster.until('another is ready', async () => (await ready(others[0])) === 200)
    expect(await ready(leader)).toBe(503)
    expect(await rabbitmqctl(successor, 'cluster_status')).toContain(
      `${leader.name}, status: under maintenance`,
    )
    await rabbitmqctl(leader, 'revive')
    await cluster.until('it is ready', async () => (await ready(leader)) === 200)
  })

  test('tells nothing to a program that takes the port of its nats-server, and changes the password', async () => {
    const [, , node] = await cluster.healthy()
    const passwords = (): string[] => {
      const config = JSON.parse(readFileSync(`${node.dataDir}/nats/nats-server.conf`, 'utf8'))
      return [config.authorization.users[0].password, config.cluster.authorization.password]
    }
    const [before, printed] = [passwords(), node.output.length]
    let heard = ''
    const stranger = createServer((socket) =>
      socket
        .on('error', () => {})
        .on('data', (chunk) => {
          heard += chunk
          socket.destroy()
        }),
    )
    await cluster.until('the port is taken', async () => {
      node.signalNats('SIGKILL')
      const listening = once(stranger.listen(node.ports.cluster + 1, node.host), 'listening')
      return listening.catch(() => undefined)
    })
    await cluster.until('nats-server fails', () => node.output.includes('exit code', printed))
    const syncStatus = async () => (await node.api('/health/checks/node-is-in-sync')).status
    await cluster.until('the node is out of sync', async () => (await syncStatus()) === 503)
    stranger.close()
    expect(heard).toBe('')
    await cluster.healthy()
    await cluster.until('the node is in sync', async () => (await syncStatus()) === 200)
    expect(before).not.toContain(passwords()[0])
  })

  test('confirms nothing in a minority, closes its clients and says why', async () => {
    const [leader, ...others] = await cluster.healthy()
    const { channel, closed } = await open(leader)
    await channel.assertQueue('minority', quorum)
    await Promise.all(others.map((node) => node.killMachine()))
    channel.sendToQueue('minority', Buffer.from('x'))
    await expect(channel.waitForConfirms()).rejects.toThrow()
    expect(await closed).toMatch(/320.*minority/)
    expect(await accepts(leader.ports.amqp)).toBe(false)
    const answer = await leader.api('/health/checks/ready-to-serve-clients')
    expect([answer.status, await answer.text()]).toEqual([
      503,
      expect.stringContaining(others[0].name),
    ])
  })
})
