// MQTT bridges between two vhosts of Warren. mqtt-peers.test.ts has other brokers.

import { expect, it } from 'vitest'
import { checkLinkParameter } from '../../shared/links/parameters.ts'
import { connectPacket, RawMqtt } from '../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'
import type { Bridged } from './bridged.ts'
import { bridged, bridgesToAnyBroker, listenerOf, publish, until } from './bridged.ts'
import { Site } from './site.ts'

async function hasQueues({ api, vhost }: Site, count: number): Promise<void> {
  await eventually(
    `${count} queues`,
    async () => (await api.get(`/queues/${vhost}`)).body.length === count,
  )
}

describeBrokers(
  'an MQTT bridge',
  (use) => {
    const open = async (): Promise<Bridged & { readonly hub: Site }> => {
      const hub = await Site.on(use().broker)
      return { hub, ...(await bridged(use().broker, listenerOf(hub))) }
    }

    bridgesToAnyBroker(open)

    it('keeps messages of AMQP until it gets through, and leaves no queue when it is deleted', async () => {
      const { far, hub, set, site } = await open()
      await set(
        { topics: 'a/# both 1', uri: `mqtt://127.0.0.1:${use().broker.port}` },
        'terminated',
      )
      await site.status('mqtt-bridges', {
        reason: expect.stringContaining('MQTT handshake has failed'),
      })
      await site.bindingKeys('amq.topic', ['a.#'])
      await site.publish('amq.topic', 'a.b', ['early'], { persistent: true })
      await far.client.subscribeAsync('a/b')
      await set({ topics: 'a/# both 1' })
      expect(await until(far, 'early')).toEqual(['early'])
      for (const each of [site, hub]) await hasQueues(each, 1)
      await site.api.delete(`/parameters/mqtt-bridge/${site.vhost}/b`)
      for (const each of [site, hub]) await hasQueues(each, 0)
    })

    it('is sent no echo by Warren with MQTT 3.1.1, and forgets topics that were removed', async () => {
      const { far, near, set } = await open()
      await set({ topics: 'old both 1', 'protocol-version': 'mqttv311' })
      await set({ topics: 'a both 1', 'protocol-version': 'mqttv311' })
      for (const { client } of [near, far]) await client.subscribeAsync('#', { qos: 1, nl: true })
      await publish(near, 'old', ['stale'])
      await publish(near, 'a', ['ping'])
      expect(await until(far, 'ping')).toEqual(['ping'])
      await publish(far, 'a', ['pong'])
      expect(await until(near, 'pong')).toEqual(['pong'])
    })

    it('moves large messages in both directions at once', async () => {
      const { far, near, set, site } = await open()
      await set({ topics: 'a both 1' })
      const large = 'x'.repeat(10_000_000)
      await Promise.all([near, far].map((peer) => publish(peer, 'a', [large, large])))
      await site.status('mqtt-bridges', { forwarded: 4 })
    })

    it('sends again what a full queue has refused', async () => {
      const { hub, near, set, site } = await open()
      await hub.channel.assertQueue('q', { maxLength: 1, overflow: 'reject-publish' })
      await hub.channel.bindQueue('q', 'amq.topic', 'a')
      await set({ topics: 'a out 1', 'reconnect-delay': 0 })
      await publish(near, 'a', ['first', 'second'])
      await site.status('mqtt-bridges', { reason: expect.stringContaining('quota exceeded') })
      await hub.channel.purgeQueue('q')
      await site.api.delete(`/mqtt-bridges/vhost/${site.vhost}/b/restart`)
      expect(await hub.texts('q', 1)).toEqual(['second'])
    })

    it('sends again what a full queue has refused in silence, with MQTT 3.1.1', async () => {
      const { hub, near, set, site } = await open()
      await hub.channel.assertQueue('q', { maxLength: 1, overflow: 'reject-publish' })
      await hub.channel.bindQueue('q', 'amq.topic', 'a')
      await set({ topics: 'a out 2', 'protocol-version': 'mqttv311', keepalive: 1 })
      await publish(near, 'a', ['first', 'second'], 2)
      await site.status('mqtt-bridges', { forwarded: 1 })
      await hub.channel.purgeQueue('q')
      expect(await hub.texts('q', 1)).toEqual(['second'])
    })

    it.each(['at once', 'later'])(
      'is not taken in by packet ids of an earlier session if it gets through %s',
      async (when) => {
        const { far, near, remote, set, site } = await open()
        const earlier = await RawMqtt.connect(remote.port, 4)
        earlier.send(
          connectPacket(4, {
            clientId: 'same',
            clean: false,
            username: remote.username,
            password: 'guest',
          }),
        )
        for (const messageId of [1, 2]) {
          earlier.send({
            cmd: 'publish',
            topic: 'old',
            payload: '',
            qos: 2,
            messageId,
            dup: false,
            retain: false,
          })
          await earlier.packet('pubrec')
        }
        earlier.close()
        await far.client.subscribeAsync('a', { qos: 1 })
        if (when === 'later') {
          await set(
            { topics: 'a out 2', 'client-id': 'same', uri: 'mqtt://127.0.0.1:1' },
            'terminated',
          )
          await site.bindingKeys('amq.topic', ['a'])
        }
        await set({ topics: 'a out 2', 'client-id': 'same' })
        await publish(near, 'a', ['a', 'b', 'c'], 2)
        expect(await until(far, 'c')).toEqual(['a', 'b', 'c'])
      },
    )

    it('has a session that no client can take over', async () => {
      const { connect, site } = await open()
      await expect(connect(listenerOf(site), { clientId: '$bridge/b' })).rejects.toThrow(
        /identifier not valid/i,
      )
    })
  },
  { listen: ['http', 'mqtt'], warrenOnly: true, profiles: CORE_PROFILES.slice(0, 1) },
)

it.each([
  ['a sideways', 'must have the form'],
  ['a out 3', 'must have the form'],
  ['# out 1 site', "'site#' is no topic filter"],
  ['a in 1 +/', 'has a wildcard'],
  ['$SYS/# in', 'needs a local prefix'],
])("a bridge with the topic line '%s' is refused", (topics, text) => {
  expect(checkLinkParameter('mqtt-bridge', { uri: 'mqtt://host', topics }, '/').problem).toContain(
    text,
  )
})
