// Connections, publishers and consumers of the stream protocol, and sessions of AMQP 1.0, as the HTTP API
// shows them.

import { mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost } from '../../support/api-accounts.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { connectRhea, discardRhea } from '../../support/rhea-client.ts'
import { main, runWarren } from '../../support/run-warren.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { connectAsGuest, streams } from '../../support/stream-library.ts'
import { StreamPeer } from '../../support/stream-peer.ts'
import { eventually } from '../../support/wait.ts'

type Fields = Readonly<Record<string, unknown>>

describeBrokers(
  'clients of streams in the HTTP API',
  (use) => {
    it('are shown with what they have published and consumed', async () => {
      const api = new HttpApi(use().broker)
      const client = await connectAsGuest(use().broker.portOf('stream'))
      const stream = use().name('stream')
      await client.createStream({ stream, arguments: {} })
      const publisher = await client.declarePublisher({ stream, publisherRef: 'writer' })
      for (let i = 0; i < 20; i++) await publisher.send(Buffer.from('x'))
      await publisher.flush()
      let received = 0
      const offset = streams.Offset.first()
      const options = { stream, offset, consumerRef: 'reader', singleActive: true }
      await client.declareConsumer(options, () => {
        received++
      })
      const ofStream = async (path: string): Promise<Fields | undefined> => {
        const { body } = await api.get(path)
        return (body as Fields[]).find(
          (each) => (each['queue'] as { readonly name: string }).name === stream,
        )
      }
      const published = await eventually('all is confirmed', async () => {
        const found = await ofStream('/stream/publishers')
        return found?.['confirmed'] === 20 ? found : undefined
      })
      expect(published).toMatchObject({
        queue: { name: stream, vhost: '/' },
        reference: 'writer',
        published: 20,
        errored: 0,
        connection_details: { user: 'guest', peer_host: '127.0.0.1' },
      })
      expect((await api.get(`/stream/publishers/%2F/${stream}`)).body).toHaveLength(1)
      expect((await api.get('/stream/publishers/%2F/nowhere')).status).toBe(404)
      await eventually('all is received', () => received === 20)
      const consumed = await eventually('all is counted', async () => {
        const found = await ofStream('/stream/consumers/%2F')
        return found?.['consumed'] === 20 ? found : undefined
      })
      expect(consumed).toMatchObject({
        offset_lag: 0,
        active: true,
        properties: { name: 'reader', 'single-active-consumer': 'true' },
      })
      const listed = (await api.get('/consumers')).body.find(
        (each: { readonly queue: { readonly name: string } }) => each.queue.name === stream,
      )
      expect(listed).toMatchObject({
        consumer_tag: `stream.subid-${consumed['subscription_id']}`,
        ack_required: false,
        activity_status: 'single_active',
      })
      const { body: queue } = await api.get(`/queues/%2F/${stream}`)
      expect(queue.consumer_details).toEqual([listed])

      const { name } = consumed['connection_details'] as { readonly name: string }
      const path = `/stream/connections/%2F/${encodeURIComponent(name)}`
      expect((await api.get(path)).body).toMatchObject({ name, protocol: 'stream' })
      expect((await api.get(`${path}/consumers`)).body).toHaveLength(1)
      const connections = (await api.get('/stream/connections/%2F')).body as Fields[]
      expect(connections.map((each) => each['name'])).toContain(name)
      expect(connections.every(({ protocol }) => protocol === 'stream')).toBe(true)
      await client.close()
    })

    it('can be disconnected by their own user, but not by one who only monitors', async () => {
      const { api, name: user } = await addAccount(use(), 'management', '/')
      const monitor = await addAccount(use(), 'monitoring', '/')
      const peer = await StreamPeer.login(use().broker.portOf('stream'), user)
      onTestFinished(() => peer.end())
      const { name } = await eventually(
        'the connection is listed',
        async () => (await api.get('/stream/connections')).body[0],
      )
      const path = `/stream/connections/%2F/${encodeURIComponent(name)}`
      expect((await monitor.api.delete(path)).status).toBe(401)
      expect((await api.delete(path)).status).toBe(204)
      await eventually('the connection ends', () => peer.closed)
    })

    it('have no connection there if they speak another protocol', async () => {
      const api = new HttpApi(use().broker)
      await use().connect()
      const [other] = (await api.get('/connections')).body as Fields[]
      const path = `/stream/connections/%2F/${encodeURIComponent(String(other?.['name']))}`
      expect((await api.get(path)).status).toBe(404)
    })
  },
  { listen: ['http', 'stream'], profiles: CORE_PROFILES },
)

describeBrokers(
  'the command line',
  (use) => {
    const read = async (...args: string[]): Promise<unknown> => {
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      return JSON.parse((await runWarren([...args, '--formatter', 'json'], { env })).out)
    }

    it('lists the clients of streams', async () => {
      const client = await connectAsGuest(use().broker.portOf('stream'))
      const stream = use().name('stream')
      await client.createStream({ stream, arguments: {} })
      const publisher = await client.declarePublisher({ stream, publisherRef: 'writer' })
      await publisher.send(Buffer.from('x'))
      const options = { stream, offset: streams.Offset.first(), consumerRef: 'reader' }
      await new Promise((received) => void client.declareConsumer(options, received))
      expect(await read('list_stream_connections')).toContainEqual({
        node: expect.stringContaining('@'),
        conn_name: expect.stringContaining(' -> '),
      })
      expect(await read('list_stream_publishers')).toMatchObject([
        { stream, reference: 'writer', messages_published: 1 },
      ])
      expect(await read('list_stream_consumers')).toMatchObject([
        { stream, messages_consumed: 1, activity_status: 'up' },
      ])
      expect(await read('list_stream_tracking', stream)).toEqual([
        { type: 'writer', name: 'writer', tracking_value: 1 },
      ])
      expect(await read('list_stream_tracking', stream, '--offset')).toEqual([])
      await client.close()
    })

    it('shows the tags of the cluster', async () => {
      expect(await read('cluster_status')).toMatchObject({ cluster_tags: { region: 'north' } })
    })

    it('names the node as it names itself, and tells both of its versions', async () => {
      const { node, product_version: own } = (await new HttpApi(use().broker).get('/overview')).body
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      // By this name alone, it would guess that the node is `rabbit@...`.
      const folder = await mkdtemp(join(tmpdir(), 'warren-tool-'))
      onTestFinished(() => rm(folder, { recursive: true }))
      const program = join(folder, 'rabbitmqctl')
      await symlink(main, program)
      const { out } = await runWarren(['cluster_status'], { env, program })
      expect(out).toContain(`Cluster status of node ${node} ...`)
      expect(out).toContain(`${node}: Warren ${own}, announced as RabbitMQ 4.4.`)
    })

    it('lists the connections of STOMP, and no others', async () => {
      await use().connect()
      const client = await StompClient.login(use().broker.portOf('stomp'))
      onTestFinished(() => client.destroy())
      expect(await read('list_stomp_connections', 'session_id', 'version', 'auth_login')).toEqual([
        { session_id: expect.stringMatching(/^session-./), version: '1.2', auth_login: 'guest' },
      ])
    })

    it('changes one thing about a vhost and leaves the others', async () => {
      const api = new HttpApi(use().broker)
      const vhost = await addVhost(use())
      await api.put(`/vhosts/${vhost}`, { description: 'Orders', tags: 'eu' })
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      await runWarren(['update_vhost_metadata', vhost, '--default-queue-type', 'quorum'], { env })
      expect((await api.get(`/vhosts/${vhost}`)).body.metadata).toEqual({
        description: 'Orders',
        tags: ['eu'],
        default_queue_type: 'quorum',
      })
    })
  },
  {
    warrenOnly: true,
    listen: ['http', 'stomp', 'stream'],
    profiles: CORE_PROFILES.slice(0, 1),
    settings: ['cluster_tags.region=north'],
  },
)

describeBrokers(
  'sessions of AMQP 1.0 in the HTTP API',
  (use) => {
    it('tell of their links, credit and deliveries', async () => {
      const api = new HttpApi(use().broker)
      const queue = use().name('q')
      await (await use().channel()).assertQueue(queue)
      const connection = connectRhea(use().broker)
      const address = `/queues/${queue}`
      const sender = connection.open_sender(address)
      const receiver = connection.open_receiver({
        source: address,
        credit_window: 0,
        autoaccept: false,
      })
      await new Promise((done) => receiver.once('receiver_open', done))
      receiver.add_credit(10)
      let received = 0
      receiver.on('message', () => {
        received++
      })
      await eventually('it may send', () => sender.sendable())
      for (let i = 0; i < 3; i++) sender.send({ body: 'x' })
      await eventually('all is received', () => received === 3)
      const found = ((await api.get('/connections')).body as Fields[]).find(
        (each) => each['container_id'] === connection.container.id,
      )
      const path = `/connections/${encodeURIComponent(String(found?.['name']))}`
      const sessions = await eventually('all is accepted', async () => {
        const { body } = await api.get(`${path}/sessions`)
        return body[0].incoming_links[0].unconfirmed_messages === 0 ? body : undefined
      })
      expect(sessions).toEqual([
        expect.objectContaining({
          channel_number: 0,
          outgoing_unsettled_deliveries: 3,
          incoming_links: [expect.objectContaining({ target_address: address, delivery_count: 3 })],
          outgoing_links: [
            expect.objectContaining({
              source_address: address,
              queue_name: queue,
              delivery_count: 3,
              credit: 7,
              send_settled: false,
            }),
          ],
        }),
      ])
      discardRhea(connection)
    })

    it('are asked of other connections in vain', async () => {
      const api = new HttpApi(use().broker)
      await use().connect()
      const found = ((await api.get('/connections')).body as Fields[]).find(
        ({ protocol }) => protocol === 'AMQP 0-9-1',
      )
      const path = `/connections/${encodeURIComponent(String(found?.['name']))}`
      expect(await api.get(`${path}/sessions`)).toMatchObject({
        status: 400,
        body: { reason: 'connection does not use AMQP 1.0' },
      })
    })
  },
  // RabbitMQ 4.0.5 has no such endpoint yet.
  { warrenOnly: true, listen: ['http'], profiles: CORE_PROFILES },
)
