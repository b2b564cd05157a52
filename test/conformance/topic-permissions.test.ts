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
    async function limitedChannel(): Promise<Channel> {
      const { admin } = use().broker
      const [user, vhost] = ['writer', '/']
      await admin({ op: 'addUser', name: user, password: user, tags: [] })
      const all = { configure: '.*', write: '.*', read: '.*' }
      await admin({ op: 'setPermissions', user, vhost, ...all })
      await admin({ op: 'setTopicPermissions', user, vhost, exchange, write: '^open$', read: '' })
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
      await declare(exchange)
      await declare('amq.direct', 'secret')
      const refused = await channelError(writer, () => declare(exchange, 'secret'))
      expect(refused).toMatchObject({ code: 403, text })
    })
  },
  { admin: true, warrenOnly: true, profiles: CORE_PROFILES },
)
