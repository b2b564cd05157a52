// Topic permissions of publishers: every key that a message is published with counts.

import type { Channel } from 'amqplib'
import { expect, it } from 'vitest'
import { channelError, drain } from '../support/clients.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'

const exchange = 'amq.topic'
const text =
  "ACCESS_REFUSED - write access to topic 'secret' in exchange 'amq.topic' in vhost '/' refused for user 'writer'"

describeBrokers(
  'topic permissions',
  (use) => {
    /** A channel of a user who may write only the key `open`. */
    async function limitedChannel(write = '^open$'): Promise<Channel> {
      const { admin } = use().broker
      const [user, vhost] = ['writer', '/']
      await admin({ op: 'addUser', name: user, password: user, tags: [] })
      const all = { configure: '.*', write: '.*', read: '.*' }
      await admin({ op: 'setPermissions', user, vhost, ...all })
      await admin({ op: 'setTopicPermissions', user, vhost, exchange, write, read: '' })
      return use().channel(await use().connect({ user, password: user }))
    }

    it.each([
      ['the routing key', 'secret', {}],
      ['CC', 'open', { CC: ['open', 'secret'] }],
      ['BCC', 'open', { BCC: 'secret' }],
    ])('refuse a key that the user may not write to, in %s too', async (_where, key, options) => {
      const writer = await limitedChannel()
      const reader = await use().channel()
      const { queue } = await reader.assertQueue('', { exclusive: true })
      await reader.bindQueue(queue, exchange, '#')
      const publish = (): boolean => writer.publish(exchange, key, Buffer.from('m'), options)
      expect(await channelError(writer, publish)).toMatchObject({
        code: 403,
        text,
      })
      expect(await drain(reader, queue)).toEqual([])
    })

    it('hold for the key that a queue gives its dead letters in a topic exchange', async () => {
      const writer = await limitedChannel()
      const declare = (deadLetterExchange: string, key?: string) =>
        writer.assertQueue('', {
          exclusive: true,
          deadLetterExchange,
          ...(key && { deadLetterRoutingKey: key }),
        })
      await declare(exchange, 'open')
      await declare('amq.direct')
      await declare('amq.direct', 'secret')
      const refused = await channelError(writer, () => declare(exchange, 'secret'))
      expect(refused).toMatchObject({ code: 403, text })
    })

    it.each<[string, (channel: Channel, name: string) => Promise<unknown>]>([
      [
        'dead letters',
        (it) => it.assertQueue('', { exclusive: true, deadLetterExchange: exchange }),
      ],
      [
        'an alternate exchange',
        (it, name) => it.assertExchange(name, 'direct', { alternateExchange: exchange }),
      ],
      ['a binding', (it, name) => it.bindExchange(exchange, 'amq.direct', name)],
    ])('have to allow all keys for forwarding by %s', async (_way, forward) => {
      const name = use().name('forward')
      for (const write of ['^open$', '^[^.]+$', '\\.']) {
        const writer = await limitedChannel(write)
        expect(await channelError(writer, () => forward(writer, name))).toMatchObject({ code: 403 })
      }
      await forward(await limitedChannel('.*'), name)
    })

    it('do not refuse forwarding that is declared already', async () => {
      const name = use().name('forward')
      for (const write of ['.*', '^open$']) {
        const writer = await limitedChannel(write)
        await writer.assertQueue(name, { deadLetterExchange: exchange })
        await writer.assertExchange(name, 'direct', { alternateExchange: exchange })
        await writer.bindExchange(exchange, name, '')
      }
    })
  },
  { admin: true, warrenOnly: true, profiles: CORE_PROFILES },
)
