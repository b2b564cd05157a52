// What JMS clients ask for and Warren does not have. Qpid JMS does not look at the source in the
// answer, so it would take messages that it must leave in the queue. The link has to be refused.

import { expect, it } from 'vitest'
import { composite } from '../../gateways/amqp10/codec/composite.ts'
import type { CompositeFields } from '../../gateways/amqp10/codec/spec.ts'
import type { AmqpValue } from '../../shared/amqp10/value.ts'
import { symbol, utf8 } from '../../shared/amqp10/value.ts'
import { Amqp10Peer, bodyOf } from '../support/amqp10-peer.ts'
import { describeBrokers } from '../support/profiles.ts'

function selector(descriptor: AmqpValue): CompositeFields<'source'> {
  const value = { type: 'described', descriptor, value: utf8("color = 'red'") } as const
  return { filter: [[symbol('jms-selector'), value]] }
}

describeBrokers(
  'sources that JMS clients ask for',
  (use) => {
    async function attach(type: string, fields: CompositeFields<'source'>) {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } })
      const peer = await Amqp10Peer.open(use().broker)
      await peer.begin()
      const address = `/queues/${queue}`
      const source = composite('source', { address: utf8(address), ...fields })
      const reply = await peer.attachReceiver(0, address, 1, { sndSettleMode: 1, source })
      channel.sendToQueue(queue, Buffer.from('one'))
      await channel.waitForConfirms()
      return { channel, peer, queue, reply }
    }

    it.each([
      ['a queue browser', { distributionMode: 'copy' }],
      ['a selector by its name', selector(symbol('apache.org:selector-filter:string'))],
      ['a selector by its code', selector({ type: 'ulong', value: 0x468c_0000_0004n })],
    ])('%s is refused, and takes no message', async (_, fields) => {
      const { channel, peer, queue, reply } = await attach('classic', fields)
      expect(reply.source).toBeUndefined()
      expect((await peer.expect('detach')).performative.error).toBeDefined()
      expect(await channel.checkQueue(queue)).toMatchObject({ messageCount: 1 })
      peer.destroy()
    })

    it('a stream gives copies to whoever asks for them', async () => {
      const { peer } = await attach('stream', { distributionMode: 'copy' })
      expect(bodyOf((await peer.expect('transfer')).payload)).toBe('one')
      peer.destroy()
    })
  },
  { warrenOnly: true },
)
