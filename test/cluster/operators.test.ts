// What operators do to a cluster, by the command line and under load.

import { once } from 'node:events'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { connect as connectTls } from 'node:tls'
import amqp from 'amqplib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readFacts } from '../../core/store/files/node-directory.ts'
import { accepts, clusterLeaders, startWarren } from '../support/broker.ts'
import { amqpOnly, announcedPorts } from '../support/listeners.ts'
import { isNightly } from '../support/nightly.ts'
import { runWarren } from '../support/run-warren.ts'
import { eventually } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { Load } from './load.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { openChannel } from './open-channel.ts'
import { connectAmqp, connectMqtt } from './publishers.ts'

async function startCluster(...more: string[]): Promise<{ cluster: TestCluster; load: Load }> {
  const cluster = new TestCluster()
  const load = new Load(cluster, 300)
  showLogsOnFailure(cluster, 80)
  onTestFinished(() => load.stop().then(() => cluster.remove()))
  await cluster.plan({ settings: more })
  await cluster.start()
  return { cluster, load }
}

describe.runIf(isNightly)('operators', () => {
  test('of two joins at the same time, each one that is accepted is carried out', async () => {
    const { cluster } = await startCluster()
    const founders = await cluster.healthy()
    const added = [await cluster.add('d'), await cluster.add('e')]
    for (const node of added) node.start()
    await cluster.until('both wait', () =>
      added.every(({ output }) => output.includes('has to let it in')),
    )
    const accepted = await cluster.until('one is accepted', async () => {
      const answers = await Promise.all(
        added.map(({ name }) => founders[0].api(`/nodes/${name}/membership`, 'PUT')),
      )
      const nodes = added.filter((_, index) => answers[index]?.ok)
      return nodes.length > 0 ? nodes : undefined
    })
    await cluster.healthy([...founders, ...accepted])
  })

  test('a join or leave is answered only when it is committed', async () => {
    const { cluster } = await startCluster()
    const founders = await cluster.healthy()
    const [leader, ...followers] = founders
    const added = await cluster.add('d')
    const change = (through: TestNode, method: string) =>
      through.api(`/nodes/${added.name}/membership`, method)
    const nodes = async () => (await leader.api('/nodes')).text()
    added.start()
    await cluster.until('it waits', async () => (await nodes()).includes(added.name))
    // The leader refuses the join with a 400 if it already knows that a nats-server lags.
    const status = await cluster.until('the leader attempts the join', async () => {
      await cluster.healthy(founders)
      for (const node of followers) node.signalNats('SIGSTOP')
      const answer = await change(leader, 'PUT').catch(() => ({ status: 503 }))
      for (const node of followers) node.signalNats('SIGCONT')
      return answer.status === 400 ? undefined : answer.status
    })
    expect(status).toBe(503)
    // A leader that gives up the lead closes its HTTP connections.
    await cluster.until('it is a member', () =>
      change(leader, 'PUT').then(
        async (again) => (await again.text()).includes('member already'),
        () => false,
      ),
    )
    await cluster.healthy()
    // The answer passes through the node that stops because of it.
    await cluster.until('it has left', async () => (await change(added, 'DELETE')).ok)
    await cluster.until('it is gone', async () => !(await nodes()).includes(added.name))
    await cluster.healthy(founders)
  })

  test('grow a cluster to five nodes, shrink it, and replace all of its founders', async () => {
    const { cluster, load } = await startCluster('cluster.replicas=5')
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode]
    let entrance = a
    const run = async (verb: string, { name }: TestNode): Promise<string> => {
      const { out, err } = await runWarren([
        'cluster',
        verb,
        name,
        '--port',
        String(entrance.ports.http),
      ])
      console.log(`${new Date().toISOString()} ${verb}: ${out}${err}`.trim())
      return out + err
    }
    // A change is refused at a moment when a node lags.
    const change = (verb: string, node: TestNode, done: RegExp) =>
      cluster.until(`${verb} ${node.name}`, async () => done.test(await run(verb, node)))
    const join = async (letter: string): Promise<TestNode> => {
      const node = await cluster.add(letter)
      expect(await run('join', node)).toContain('has not asked to join')
      node.start()
      await cluster.until('it waits', () => node.output.includes('has to let it in'))
      await change('join', node, /has joined|member already/)
      await cluster.healthy()
      return node
    }
    const leave = async (node: TestNode): Promise<void> => {
      await change('leave', node, /has left|has no node/)
      await cluster.until('it stops', () => !node.isRunning)
      cluster.nodes.splice(cluster.nodes.indexOf(node), 1)
      await cluster.healthy()
    }
    const survive = async (...victims: TestNode[]): Promise<void> => {
      await Promise.all(victims.map((node) => node.killMachine()))
      await load.flows([entrance])
    }

    await load.start([a])
    expect(await run('leave', c)).toContain('needs 3 nodes')
    const [d, e] = [await join('d'), await join('e')]
    await load.stop()
    entrance = d
    await load.start([d])
    await survive(a, b)
    b.start()
    await cluster.healthy([b, c, d, e])
    await leave(a)
    await change('rebalance', b, /is the leader/)
    await leave(b)
    // One has seen its removal, and the other one learns of it now.
    for (const node of [a, b]) {
      onTestFinished(() => node.killMachine())
      node.output = ''
      node.start()
      await cluster.until('it ends', () => !node.isRunning && node.output.includes('was removed'))
    }
    await survive(c)
    await leave(c)
    await join('f')
    await survive(e)
    e.start()
    expect(await load.check()).toEqual([])
  })

  test('cannot drain all nodes at once, and are told the truth about drained and stopping ones', async () => {
    const { cluster } = await startCluster()
    const [leader, ...followers] = await cluster.healthy()
    const statuses: number[] = []
    for (const { name } of [...followers, leader])
      statuses.push((await leader.api(`/nodes/${name}/drain`, 'PUT')).status)
    expect(statuses).toEqual([204, 204, 400])
    const fails = (node: TestNode, check: string) =>
      cluster.until(
        `${check} fails`,
        async () => (await node.api(`/health/checks/${check}`)).status === 503,
      )
    for (const node of followers) {
      await fails(node, 'protocol-listener/amqp')
      await runWarren(['cluster', 'revive', node.name, '--port', String(node.ports.http)])
      await (await connectAmqp(node.url, lifeOfTest())).close()
    }
    const [stopping, other] = await cluster.healthy()
    // The node waits for its gateway before it hands over.
    stopping.freezeGateway()
    stopping.output = ''
    stopping.signal('SIGTERM', 'alone')
    await fails(other, 'node-is-quorum-critical')
    expect(stopping.output).not.toContain('gives up the lead')
  })

  test('lose no queue if the leader dies while the others are drained, except the exclusive ones', async () => {
    const { cluster } = await startCluster()
    const [leader, drained, other] = await cluster.healthy()
    for (const { name } of [drained, other]) await leader.api(`/nodes/${name}/drain`, 'PUT')
    const before = await openChannel(leader)
    await before.assertQueue('kept', { durable: false })
    await before.assertQueue('owned', { exclusive: true })
    before.sendToQueue('kept', Buffer.from('confirmed'))
    await before.waitForConfirms()
    await cluster.until('both are drained', () =>
      [drained, other].every(({ output }) => output.includes('maintenance mode')),
    )
    await leader.end('SIGKILL')
    await cluster.until('the takeover ends without any node in service', async () => {
      const answer = await drained.api('/queues/%2F/owned').catch(() => {})
      return answer?.status === 404
    })
    await cluster.until(
      'a node is revived',
      async () => (await drained.api(`/nodes/${drained.name}/drain`, 'DELETE').catch(() => {}))?.ok,
    )
    await cluster.until('it takes clients', () => accepts(drained.ports.amqp, drained.host))
    const after = await openChannel(drained)
    expect((await after.checkQueue('kept')).messageCount).toBe(1)
  })

  test('limit the HTTP connections of an address on each node by itself', async () => {
    const { cluster } = await startCluster('max_connections_per_address=20')
    for (const { host, ports } of await cluster.healthy()) {
      const sockets = Array.from({ length: 30 }, () =>
        connect({ host, port: ports.http, localAddress: '127.0.0.9' }).on('error', () => {}),
      )
      const answers = sockets.map((socket) => {
        socket.write('GET /api/whoami HTTP/1.1\r\nHost: a\r\n\r\n')
        return new Promise((resolve) => socket.once('data', resolve).once('close', resolve))
      })
      expect((await Promise.all(answers)).filter(Buffer.isBuffer)).toHaveLength(20)
    }
  })

  test('move the lead although the definitions and the folder of the audit log have become unusable', async () => {
    const folder = mkdtempSync(`${tmpdir()}/warren-takeover-`)
    onTestFinished(() => rmSync(folder, { recursive: true }))
    mkdirSync(`${folder}/logs`)
    let text: string | undefined = JSON.stringify({
      vhosts: [{ name: '/' }],
      users: [{ name: 'guest', password: 'guest', tags: 'administrator' }],
    })
    const server = createServer((_, response) => text && response.end(text)).unref()
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const { cluster } = await startCluster(
      `definitions.https.url=${url}`,
      `log.audit.file=${folder}/logs/audit`,
    )
    renameSync(`${folder}/logs`, `${folder}/moved`)
    const refused = JSON.stringify({ queues: [{ vhost: 'missing', name: 'q', durable: true }] })
    for (text of ['{', refused, undefined]) {
      const [leader, next] = await cluster.healthy()
      next.output = ''
      await leader.api(`/nodes/${next.name}/leadership`, 'PUT')
      await eventually('it warns', () => next.output.includes('definitions cannot be imported'))
      await cluster.until('it leads', async () => (await cluster.healthy())[0] === next)
    }
    expect(readFileSync(`${folder}/moved/audit`, 'utf8').match(/leadership/g)).toHaveLength(3)
  })

  test('forget one node when they restore a backup, which harms only that one', async () => {
    const { cluster, load } = await startCluster()
    const [forgotten, ...restored] = await cluster.healthy()
    await load.start([forgotten])
    await load.stop()
    const backup = `${cluster.folder}/backup`
    expect((await runWarren(['backup', backup, '-d', forgotten.dataDir])).err).toBe('')
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    for (const { command, dataDir } of restored) {
      rmSync(dataDir, { recursive: true })
      await runWarren(['restore', backup, ...command.slice(command.indexOf('start') + 1)])
      expect(() => readFacts(dataDir)).toThrow('that of a cluster node')
    }
    for (const node of cluster.nodes) node.start()
    await cluster.until(
      'it ends',
      () => !forgotten.isRunning && forgotten.output.includes('another cluster'),
    )
    expect(forgotten.signalNats(0)).toBe(false)
    rmSync(forgotten.dataDir, { recursive: true })
    forgotten.start()
    expect(await load.check()).toEqual([])
  })

  test('start a node from an old disk, and get the lost messages from one that refuses to follow', async () => {
    const { cluster } = await startCluster()
    const [complete, rolledBack, absent] = await cluster.healthy()
    const old = `${cluster.folder}/old`
    await absent.killMachine()
    await rolledBack.killMachine()
    cpSync(rolledBack.dataDir, old, {
      recursive: true,
      filter: (path) => !statSync(path).isSocket(),
    })
    rolledBack.start()
    await cluster.healthy([complete, rolledBack])
    const channel = await (await connectAmqp(complete.url, lifeOfTest())).createConfirmChannel()
    await channel.assertQueue('lost')
    channel.sendToQueue('lost', Buffer.from('confirmed'), { persistent: true })
    await channel.waitForConfirms()
    await complete.end('SIGTERM')
    await rolledBack.killMachine()
    rmSync(rolledBack.dataDir, { recursive: true })
    renameSync(old, rolledBack.dataDir)
    for (const node of [rolledBack, absent]) node.start()
    await cluster.healthy([rolledBack, absent])

    complete.start()
    await cluster.until(
      'it ends',
      () => !complete.isRunning && complete.output.includes('lacks confirmed changes'),
    )
    expect((await runWarren(complete.command.slice(2))).err).toContain('diverged: the leader')
    const [backup, dataDir] = [`${cluster.folder}/backup`, `${cluster.folder}/single`]
    await runWarren(['backup', backup, '-d', complete.dataDir])
    await runWarren(['restore', backup, '-d', dataDir])
    const single = await startWarren({ dataDir })
    onTestFinished(() => single.stop())
    const reader = await (
      await connectAmqp(`amqp://127.0.0.1:${single.port}`, lifeOfTest())
    ).createChannel()
    expect(await reader.get('lost')).toMatchObject({ content: Buffer.from('confirmed') })
    rmSync(complete.dataDir, { recursive: true })
    complete.start()
    await cluster.healthy()
  })

  test('stop all nodes at once, which does not count as a crash', async () => {
    const { cluster } = await startCluster()
    const [leader] = await cluster.healthy()
    // The leader is the slowest, since it waits for its gateway.
    leader.freezeGateway()
    await Promise.all(cluster.nodes.map((node) => node.end('SIGTERM')))
    await cluster.start()
    expect(cluster.logs().join()).not.toContain('unclean_shutdown')
  })

  test('restart a follower with wrong settings and a wrong clock, which harms nobody', async () => {
    const { cluster } = await startCluster()
    const [leader, follower] = await cluster.healthy()
    const properties = { sessionExpiryInterval: 600 }
    const session = { protocolVersion: 5, clientId: 'away', clean: false, properties } as const
    const subscriber = await connectMqtt(leader, lifeOfTest(), session)
    await subscriber.subscribeAsync('t', { qos: 1 })
    await subscriber.endAsync()
    await (await connectMqtt(leader, lifeOfTest())).publishAsync('t', 'kept', { qos: 1 })
    await follower.end('SIGTERM')
    const args = follower.command.slice(2)
    const refused = await runWarren([...args, '--set', 'default_limits.vhosts.a.pattern=*'])
    expect(refused.err).toContain('default_limits.vhosts.a.pattern')

    follower.command = [
      ...follower.command,
      '--set',
      'shards=64',
      '--set',
      'max_message_size=1000000',
    ]
    follower.shiftClock(3_600_000)
    follower.start()
    await cluster.healthy()
    expect(follower.output).toContain('shards = 64 has no effect')
    expect(leader.output).toMatch(
      /clock differs by seconds, and its settings differ:.* max_message_size/,
    )
    const got: string[] = []
    await connectMqtt(follower, lifeOfTest(), session, (_, body) => got.push(String(body)))
    await eventually('the session has its message', () => got.includes('kept'))
  })

  test.each([1, -1])(
    'lose no message when the clock of a leader is wrong by %i day',
    async (days) => {
      const cluster = new TestCluster()
      onTestFinished(() => cluster.remove())
      await cluster.plan()
      for (const node of cluster.nodes) node.shiftClock(0)
      await cluster.start()
      const [wrong, other] = await cluster.healthy()
      const channel = await (await connectAmqp(other.url, lifeOfTest())).createConfirmChannel()
      const retention = { 'x-max-age': '1h', 'x-stream-max-segment-size-bytes': 100_000 }
      await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream', ...retention } })
      await channel.assertQueue('queue', { messageTtl: 3_600_000 })
      const publishTen = async (): Promise<void> => {
        for (let i = 0; i < 10; i++) {
          channel.sendToQueue('queue', Buffer.alloc(60_000), { persistent: true, CC: 'stream' })
          await channel.waitForConfirms()
        }
      }
      await publishTen()
      wrong.shiftClock(days * 86_400_000)
      await cluster.until('it is noticed', () => other.output.includes('clock differs'))
      await publishTen()
      for (const node of [other, wrong]) {
        await cluster.until('it leads', async () => {
          await other.api(`/nodes/${node.name}/leadership`, 'PUT').catch(() => {})
          return (await cluster.healthy())[0] === node
        })
        await publishTen()
      }
      expect.soft(await channel.checkQueue('queue')).toMatchObject({ messageCount: 40 })
      const offsets: number[] = []
      await channel.prefetch(100)
      await channel.consume(
        'stream',
        (got) => offsets.push(got?.properties.headers?.['x-stream-offset']),
        {
          arguments: { 'x-stream-offset': '1h' },
        },
      )
      await eventually('the stream is read', () => offsets.includes(39))
      expect(offsets).toHaveLength(40)
    },
  )

  test('break a TLS key, which stops a start, while nodes that run keep the old one', async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    const dir = `${cluster.folder}/tls`
    await runWarren(['tls', 'self-signed', '--dir', dir])
    const [keyFile, ca] = [`${dir}/server.key`, readFileSync(`${dir}/ca.pem`)]
    const files = [`ssl_options.certfile=${dir}/server.pem`, `ssl_options.keyfile=${keyFile}`]
    const listeners = ['management.ssl.local=127.0.0.1:0', 'listeners.ssl.local=127.0.0.1:0']
    await cluster.plan({ settings: [...files, ...listeners] })
    await cluster.start()
    const [leader, other] = await cluster.healthy()
    writeFileSync(keyFile, '')
    await cluster.until('it is a problem of each node', async () => {
      const problems = await (await other.api('/problems')).text()
      return cluster.nodes.every(({ name }) => problems.includes(`files of ${name} are unusable`))
    })
    for (const verb of ['drain', 'revive'])
      await runWarren(['cluster', verb, leader.name, '--port', String(other.ports.http)])
    expect((await cluster.healthy())[0]).not.toBe(leader)
    const ports = announcedPorts(leader.output)
    const connectTo = async (protocol: string, trusted: Buffer): Promise<boolean> => {
      const socket = connectTls({
        port: ports.get(protocol),
        ca: trusted,
        rejectUnauthorized: false,
      })
      await once(socket, 'secureConnect').finally(() => socket.destroy())
      return socket.authorized
    }
    await (await amqp.connect(`amqps://localhost:${ports.get('amqp/ssl')}`, { ca })).close()
    expect(await connectTo('https', ca)).toBe(true)

    await other.end('SIGTERM')
    const onlyHttps = other.command.map((word) => (word === listeners[1] ? 'heartbeat=60' : word))
    expect((await runWarren(onlyHttps.slice(2), { env: amqpOnly })).err).toContain(
      `the TLS files are unusable: ${keyFile} has no private key`,
    )
    rmSync(dir, { recursive: true })
    await runWarren(['tls', 'self-signed', '--dir', dir])
    for (const protocol of ['amqp/ssl', 'https'])
      await cluster.until('new files are used', () =>
        connectTo(protocol, readFileSync(`${dir}/ca.pem`)),
      )
  })

  test.skipIf(process.getuid?.() !== 0)('let nodes find each other by DNS', async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    const hosts = `${cluster.folder}/hosts`
    const addresses = ['127.18.0.1', '127.18.0.2', '127.18.0.3']
    // A node that is named by its address listens only there, so all three can have the same port.
    const publish = (count: number) =>
      writeFileSync(
        hosts,
        addresses
          .slice(0, count)
          .map((each) => `${each} ${each} mq.test\n`)
          .join(''),
      )
    const prefix = [
      'unshare',
      '--mount',
      'sh',
      '-c',
      'mount --bind "$0" /etc/hosts && exec "$@"',
      hosts,
    ]
    await cluster.plan({
      machines: addresses.map((host) => ({ host, prefix })),
      settings: [
        'cluster_formation.peer_discovery_backend=dns',
        'cluster_formation.dns.hostname=mq.test',
      ],
    })
    publish(2)
    for (const node of cluster.nodes) {
      node.env = { RESOLV_MULTI: 'on' }
      node.command = node.command.map((word) =>
        word.replace(/^cluster.nodes=.*/, 'shards=1').replace(/=\w@/, '=mq@'),
      )
      node.start()
    }
    await cluster.until('they wait', () => cluster.logs().join().includes('2 nodes instead of 3'))
    publish(3)
    await cluster.until('they are one', () =>
      cluster.nodes.every(({ output }) => output.includes('ready in')),
    )
  })

  test("restart a node with the verbs of RabbitMQ's scripts", async () => {
    const { cluster } = await startCluster()
    const [leader, one, other] = await cluster.healthy()
    const program = `${cluster.folder}/rabbitmq-upgrade`
    await runWarren(['link', cluster.folder])
    const ask = ({ ports }: TestNode, ...words: string[]) =>
      runWarren([...words, '--port', String(ports.http)], { program })
    const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) })
    expect(await ask(one, 'await_online_nodes', 'x')).toMatchObject(failure(64, 'a number'))
    expect(await ask(one, 'drain', '-n', other.name)).toMatchObject(failure(64, '--port'))
    expect(await ask(one, 'await_online_quorum_plus_one')).toMatchObject({ code: 0 })
    expect(await ask(one, 'drain')).toMatchObject({ out: `Node ${one.name} is drained\n` })
    await one.end('SIGTERM')
    await cluster.until(
      'it is missed',
      async () => !(await leader.api(`/healthchecks/node/${one.name}`)).ok,
    )
    expect(await ask(other, 'await_online_quorum_plus_one', '-t', '2')).toMatchObject(
      failure(69, other.name),
    )
    expect(await ask(other, 'await_online_nodes', '3', '-t', '2')).toMatchObject(
      failure(70, '2 of 3'),
    )
    const waits = [ask(one, 'await_online_nodes', '3'), ask(other, 'await_online_quorum_plus_one')]
    one.start()
    expect(await Promise.all(waits)).toMatchObject([{ code: 0 }, { code: 0 }])
  })

  test('end a node and its nats-server by a second signal', async () => {
    const { cluster } = await startCluster()
    const [leader, ...others] = await cluster.healthy()
    // The leader then waits in vain for a successor.
    for (const node of others) node.signal('SIGSTOP')
    const repeating = setInterval(() => leader.signal('SIGTERM', 'alone'), 100)
    expect(await leader.end('SIGTERM').finally(() => clearInterval(repeating))).toBe(1)
    await eventually('nats-server ends', () => !leader.signalNats(0))
  })

  test('see publishers blocked by the low disk of a follower, until it falls out of sync', async () => {
    const { cluster } = await startCluster()
    const [leader, low, other] = await cluster.healthy()
    await low.end('SIGTERM')
    low.command = [...low.command, '--set', 'disk_free_limit.absolute=1000000GB']
    low.start()
    const check = (node: TestNode, name: string) => node.api(`/health/checks/${name}`)
    await cluster.until('the alarm', async () => !(await check(other, 'alarms')).ok)
    expect(await (await check(low, 'local-alarms')).json()).toMatchObject({
      alarms: [{ node: low.name, resource: 'disk' }],
    })
    expect((await check(leader, 'local-alarms')).status).toBe(200)
    for (const node of [leader, low]) {
      const metrics = await (await fetch(`http://127.0.0.1:${node.ports.metrics}/metrics`)).text()
      expect(metrics).toContain(
        `\nrabbitmq_alarms_free_disk_space_watermark ${Number(node === low)}`,
      )
    }
    const life = lifeOfTest()
    const connection = await connectAmqp(other.url, life)
    const blocked = once(connection, 'blocked')
    const channel = await connection.createConfirmChannel()
    channel.publish('amq.fanout', '', Buffer.from('x'))
    expect(await blocked).toEqual(['low on disk'])
    low.signalNats('SIGSTOP')
    await once(connection, 'unblocked')
    await channel.waitForConfirms()
    expect((await check(low, 'alarms')).status).toBe(200)
    expect(await (await check(low, 'local-alarms')).json()).toMatchObject({
      alarms: [{ node: low.name, resource: 'disk' }],
    })
  })

  test('see all publishers blocked by the memory of one of several leaders, until it has room', async () => {
    const { cluster } = await startCluster('cluster.leaders=3')
    const [first, other] = await cluster.spreadLeaders()
    const connection = await connectAmqp(first.url, lifeOfTest())
    const channel = await connection.createConfirmChannel()
    // The queue is put into the group that the client's node leads.
    await channel.assertQueue('jobs')
    const watermark = `/nodes/${other.name}/settings/vm_memory_high_watermark.relative`
    await first.api(watermark, 'PUT', { value: 0 })
    const alarms = await cluster.until('the API shows the alarm', async () => {
      const answer = await first.api('/health/checks/alarms')
      return ((await answer.json()) as { alarms?: unknown }).alarms
    })
    expect(alarms).toEqual([{ node: other.name, resource: 'memory' }])
    const blocked = once(connection, 'blocked')
    channel.sendToQueue('jobs', Buffer.from('waits'))
    expect(await blocked).toEqual(['low on memory'])
    const unblocked = once(connection, 'unblocked')
    await first.api(watermark, 'PUT', { value: 0.6 })
    await unblocked
    await channel.waitForConfirms()
  })

  test('back up a running cluster with three leaders, and restore it with two', async () => {
    const { cluster, load } = await startCluster('cluster.leaders=3')
    const [first] = await cluster.spreadLeaders()
    await load.start([first])
    await load.stop()
    const backup = `${cluster.folder}/backup`
    expect((await runWarren(['backup', backup, '-d', first.dataDir])).err).toBe('')
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    for (const node of cluster.nodes) node.command = [...node.command, '--set', 'cluster.leaders=2']
    first.start()
    await cluster.until('it refuses', () => first.output.includes('with cluster.leaders = 3'))
    for (const { dataDir } of cluster.nodes) rmSync(dataDir, { recursive: true })
    expect((await runWarren(['restore', backup, ...first.command.slice(3)])).err).toBe('')
    await cluster.start()
    expect(await load.check()).toEqual([])
  })

  test.each([1, 3])('rebuild a cluster from its last node, restored on %i nodes', async (count) => {
    const { cluster, load } = await startCluster()
    const [leader] = await cluster.healthy()
    await load.start([leader])
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    const run = async (...args: string[]) => expect((await runWarren(args)).err).toBe('')
    const [backup, single] = [`${cluster.folder}/backup`, `${cluster.folder}/single`]
    await run('backup', backup, '-d', leader.dataDir)
    if (count === 1) {
      // On its way, the data is that of a single node.
      await run('restore', backup, '-d', single)
      await (await startWarren({ dataDir: single })).stop()
      rmSync(backup, { recursive: true })
      await run('backup', backup, '-d', single)
    }
    for (const { dataDir } of cluster.nodes) rmSync(dataDir, { recursive: true })
    for (const { command } of cluster.nodes.slice(-count))
      await run('restore', backup, ...command.slice(3))
    await cluster.start()
    const [first] = await cluster.healthy()
    await first.end('SIGTERM')
    await cluster.healthy(cluster.nodes.filter((node) => node !== first))
    first.start()
    expect(await load.check()).toEqual([])
    expect(cluster.logs().filter((line) => line.includes('copies the data'))).toHaveLength(
      (3 - count) * clusterLeaders,
    )
  })
})
