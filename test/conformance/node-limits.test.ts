// The limits that a node has for the connections of one protocol, and for its channels.

import { expect, it, onTestFinished } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { connectPacket, MqttClients } from '../support/mqtt-clients.ts'
import { describeBrokers } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'
import { StreamPeer } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

describeBrokers(
  'the limits of a node',
  (use) => {
    /** `open` gives a way to close what it has opened. The limit is 2. */
    async function expectLimit(name: string, refusal: string, open: () => Promise<() => unknown>) {
      const close = await open()
      onTestFinished(await open().then((closeOther) => () => void closeOther()))
      await expect(open()).rejects.toThrow(refusal)
      const api = new HttpApi(use().broker)
      const limit = async () =>
        (await api.get('/limits')).body.find((each: { name: string }) => each.name === name)
      expect(await limit()).toMatchObject({ scope: 'node', max: 2, used: 2, refused: 1 })
      await close()
      await eventually('there is room', async () => (await limit()).used === 1)
      await (await open())()
    }

    it('refuse an MQTT client with "quota exceeded"', async () => {
      const clients = new MqttClients(use().broker)
      await expectLimit('mqtt.max_connections', 'code 151', async () => {
        const raw = await clients.raw(5)
        raw.send(connectPacket(5))
        const { reasonCode } = await raw.packet('connack')
        if (reasonCode !== 0) throw new Error(`code ${reasonCode}`)
        return () => raw.close()
      })
    })

    it('refuse a STOMP client', () =>
      expectLimit('stomp.max_connections', 'node connection limit (2) is reached', async () => {
        const client = await StompClient.login(use().broker.portOf('stomp'))
        return () => client.destroy()
      }))

    it('refuse a stream client', () =>
      expectLimit('stream.max_connections', 'refused with code 12', async () => {
        const peer = await StreamPeer.login(use().broker.portOf('stream'))
        return () => peer.end()
      }))

    it('count the channels of all connections', () =>
      expectLimit('channel_max_per_node', 'maximum allowed limit of 2', async () => {
        const connection = await use().connect()
        const closed = new Promise<never>((_, reject) => connection.once('error', reject))
        await Promise.race([closed, connection.createChannel().catch(() => closed)])
        return () => connection.close().catch(() => undefined)
      }))

    it('refuse a prefetch-count beyond stomp.max_prefetch_count', async () => {
      const { broker } = use()
      const client = await eventually('there is room', () =>
        StompClient.login(broker.portOf('stomp')).catch(() => undefined),
      )
      onTestFinished(() => client.destroy())
      client.send('SUBSCRIBE', { id: 'a', destination: '/topic/a', 'prefetch-count': '11' })
      expect(String((await client.expect('ERROR')).body)).toContain('must not exceed 10, got 11')
      await client.done('SUBSCRIBE', { id: 'a', destination: '/topic/a', 'prefetch-count': '10' })
    })
  },
  {
    listen: ['mqtt', 'stomp', 'stream', 'http'],
    settings: [
      ...['mqtt', 'stomp', 'stream'].map((protocol) => `${protocol}.max_connections=2`),
      'channel_max_per_node=2',
      'stomp.max_prefetch_count=10',
    ],
    warrenOnly: true,
  },
)
