import { expect, it } from 'vitest'
import { Amqp10Peer, bodyOf } from '../support/amqp10-peer.ts'
import { send } from '../support/clients.ts'
import { describeBrokers } from '../support/profiles.ts'

describeBrokers('credit of AMQP 1.0 beyond 2^31', (use) => {
  it('is used to its end, and no further', async () => {
    const channel = await use().confirmChannel()
    const queue = use().name('q')
    await channel.assertQueue(queue)
    send(channel, queue, ...'abcdefgh')
    await channel.waitForConfirms()
    const peer = await Amqp10Peer.open(use().broker)
    await peer.begin()
    await peer.attachReceiver(1, `/queues/${queue}`, 0, { sndSettleMode: 1 })
    // As if all but six of these had been delivered since the grant.
    peer.grant(1, 2 ** 31 + 3, { deliveryCount: 2 ** 31 + 3 })
    for (const body of 'abcdef') expect(bodyOf((await peer.expect('transfer')).payload)).toBe(body)
    expect((await channel.checkQueue(queue)).messageCount).toBe(2)
    peer.destroy()
  })
})
