// Backends, throttling and the audit log through each node of a cluster, also after its leader has died.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { startIdentityProvider } from '../../bench/logins/identity-provider.ts'
import { entriesOf, startTestDirectory, withVariables } from '../support/directory.ts'
import { isNightly } from '../support/nightly.ts'
import { RawClient } from '../support/raw-client.ts'
import { Command, oneMessage, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'

const address = '127.0.0.9'
const socketOptions = { localAddress: address, noDelay: true }

async function declare(
  { host, ports }: TestNode,
  username: string,
  password: string,
  queue: string,
): Promise<void> {
  const connection = await connect(
    { hostname: host, port: ports.amqp, username, password },
    socketOptions,
  )
  const channel = (await connection.createChannel()).on('error', () => {})
  await channel.assertQueue(queue).finally(() => connection.close())
}

test.runIf(isNightly)('logins in a cluster', async () => {
  const directory = await startTestDirectory(entriesOf(['ada', 'bob']))
  const provider = await startIdentityProvider()
  const cluster = new TestCluster()
  onTestFinished(async () => {
    await cluster.remove()
    for (const server of [directory, provider]) server.stop()
  })
  const settings = [
    ...['internal', 'oauth2', 'ldap'].map((name, i) => `auth_backends.${i + 1}=${name}`),
    ...provider.settings,
    `auth_ldap.servers.1=127.0.0.1:${directory.port}`,
    withVariables('auth_ldap.user_dn_pattern=cn=$username,o=test'),
    withVariables('auth_ldap.queries.resource_access={match, "$name", "^$username-"}'),
    'auth_ldap.queries.tags=[{management, {constant, true}}]',
    'login_throttle.period=1h',
    'login_throttle.per_address_and_user=3',
  ]
  await cluster.plan({ settings })
  const fileOf = ({ name }: TestNode): string => join(cluster.folder, `${name}.audit`)
  for (const node of cluster.nodes)
    node.command = [...node.command, '--set', `log.audit.file=${fileOf(node)}`]
  await cluster.start()

  const audited = (leader: TestNode, entry: object) =>
    expect
      .poll(() =>
        readFileSync(fileOf(leader), 'utf8')
          .split('\n')
          .slice(0, -1)
          .map((line) => JSON.parse(line)),
      )
      .toContainEqual(expect.objectContaining(entry))
  const passwords = {
    ada: 'secret',
    app: provider.token({ sub: 'app', scope: ['warren.configure:*/app-*'] }),
  }
  const useAll = async (nodes: [TestNode, ...TestNode[]]): Promise<void> => {
    for (const node of nodes) {
      for (const [user, password] of Object.entries(passwords)) {
        const queue = `${user}-${node.name}-of-${nodes.length}`
        await declare(node, user, password, queue)
        await expect(declare(node, user, password, 'other')).rejects.toThrow('ACCESS_REFUSED')
        await audited(nodes[0], { user, address, outcome: 'ok', details: { queue } })
        await audited(nodes[0], { user, address, outcome: 'refused' })
      }
      const headers = { authorization: `Basic ${btoa('ada:secret')}` }
      await fetch(`http://${node.host}:${node.ports.http}/api/users/${node.name}`, { headers })
      await audited(nodes[0], { user: 'ada', details: { user: node.name, status: 401 } })
    }
  }

  const nodes = await cluster.healthy()
  const [leader, ...followers] = nodes
  await useAll(nodes)
  // One wrong password at each node reaches the limit of the whole cluster.
  await declare(leader, 'bob', 'secret', 'bob-q')
  for (const node of nodes)
    await expect(declare(node, 'bob', node.name, 'bob-q')).rejects.toThrow('403')
  await expect(declare(followers[0], 'bob', 'secret', 'bob-q')).rejects.toThrow('403')
  await audited(leader, { event: 'throttle', user: 'bob', address })

  // The new leader has none of the directory's answers, and this client's message comes before it could ask.
  const { host, ports } = followers[0]
  const peer = await StreamPeer.login(ports.stream, 'ada', 0, 'secret', host)
  onTestFinished(() => peer.end())
  const [id, stream, fromFirst] = [u8(1), text('ada-stream'), u16(1)]
  await peer.call(Command.create, stream, u32(0))
  await peer.call(Command.declarePublisher, id, text(''), stream)
  await peer.call(Command.subscribe, id, stream, fromFirst, u16(10), u32(0))

  const holder = await connect(`amqp://ada:secret@${host}:${ports.amqp}`)
  const channel = await holder.createConfirmChannel()
  const bodies: string[] = []
  await channel.assertQueue('ada-held')
  await channel.assertExchange('ada-in', 'fanout')
  await channel.bindQueue('ada-held', 'ada-in', '')
  await channel.consume('ada-held', (message) => bodies.push(String(message?.content)))
  channel.publish('ada-in', '', Buffer.from('kept'), { persistent: true })
  await channel.waitForConfirms()
  await expect.poll(() => bodies).toEqual(['kept'])

  await leader.killMachine()
  peer.send(Command.publish, oneMessage(1, 0, 'x'))
  await useAll(await cluster.healthy(followers))
  await peer.next(Command.confirm)
  await peer.next(Command.deliver)
  channel.publish('ada-in', '', Buffer.from('next'))
  await expect.poll(() => bodies).toEqual(['kept', 'next'])
  await holder.close()
})

test.runIf(isNightly)(
  'a publisher whose slow backend is asked all the time stays connected through a drain',
  async () => {
    const backend = createServer((_, response) => setTimeout(() => response.end('allow'), 200))
    await once(backend.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(backend.address() as AddressInfo).port}`
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove().then(() => void backend.close()))
    const paths = ['user', 'vhost', 'resource', 'topic'].map(
      (name) => `auth_http.${name}_path=${url}`,
    )
    await cluster.plan({
      settings: ['auth_backends.1=internal', 'auth_backends.2=http', ...paths],
    })
    await cluster.start()
    const [leader, { host, ports }] = await cluster.healthy()
    const connection = await connect(`amqp://ada:secret@${host}:${ports.amqp}`)
    const channel = await connection.on('error', () => {}).createConfirmChannel()
    const drained = leader.api(`/nodes/${leader.name}/drain`, 'PUT')
    // Each routing key is a new question.
    for (let key = 0; key < 30; key++) {
      channel.publish('amq.topic', `${key}`, Buffer.of())
      await channel.waitForConfirms()
    }
    expect((await drained).ok).toBe(true)
    expect((await cluster.leaders()).get(leader) ?? []).toEqual([])
    await connection.close()
  },
)

test.runIf(isNightly)(
  'a new leader tells a user who was replaced from one whose password has changed',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['handshake_timeout=10m'] })
    await cluster.start()
    const [leader, ...followers] = await cluster.healthy()
    const [{ host, ports }] = followers
    const permissions = { '/': { configure: '', write: '', read: '' } }
    const setUsers = async (password: string): Promise<void> => {
      for (const user of ['ada', 'bob'])
        await leader.api(`/users/${user}`, 'PUT', { password, tags: '', permissions })
    }
    const logIn = async (user: string): Promise<RawClient> => {
      const client = await RawClient.connect(ports.amqp, host)
      onTestFinished(() => client.destroy())
      const { answer } = await client.authenticate({ user, password: 'first' })
      client.tuneOk(answer)
      return client
    }
    const open = async (client: RawClient): Promise<string> => {
      client.send(0, 'connection.open', { virtualHost: '/' })
      return (await client.next(0)).name
    }
    await setUsers('first')
    const [early, late, replaced] = [await logIn('ada'), await logIn('ada'), await logIn('bob')]
    await open(early)
    await leader.api('/users/bob', 'DELETE')
    await setUsers('second')

    await leader.killMachine()
    await cluster.healthy(followers)
    await early.openChannel(1)
    expect(await open(late)).toBe('connection.open-ok')
    expect(await open(replaced)).toBe('connection.close')
  },
)
