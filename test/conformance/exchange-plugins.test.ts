// The exchange types x-jms-topic and x-recent-history.

import type { Channel, ConfirmChannel, Options } from 'amqplib'
import { expect, it } from 'vitest'
import { channelError, consume } from '../support/clients.ts'
import { describeCore } from '../support/profiles.ts'

const range = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => String(from + i))

async function newQueue(channel: Channel): Promise<string> {
  return (await channel.assertQueue('', { exclusive: true })).queue
}

describeCore('exchanges of plugins', (use) => {
  it('x-jms-topic selects behind a topic exchange, as the JMS client binds it', async () => {
    const channel = await use().confirmChannel()
    const [exchange, queue] = [use().name('selector'), await newQueue(channel)]
    const args = { rjms_erlang_selector: `{'>',{'ident',<<"n">>},1}.`, rjms_version: '3.5.0' }
    await channel.assertExchange(exchange, 'x-jms-topic', { internal: false })
    await channel.bindExchange(exchange, 'amq.topic', exchange)
    await channel.bindQueue(queue, exchange, exchange, args)
    for (const n of [2, 1, undefined, 3])
      channel.publish('amq.topic', exchange, Buffer.from(`${n}`), { headers: { n } })
    expect(await (await consume(channel, queue)).bodies(2)).toEqual(['2', '3'])
    const wrong = () => channel.bindQueue(queue, exchange, '', { rjms_erlang_selector: 'n > 1' })
    expect(await channelError(channel, wrong)).toMatchObject({ code: 406 })
  })

  async function history(length?: number): Promise<[ConfirmChannel, string]> {
    const channel = await use().confirmChannel()
    const exchange = use().name('history')
    const args = { 'x-recent-history-length': length }
    await channel.assertExchange(exchange, 'x-recent-history', { arguments: args })
    return [channel, exchange]
  }

  async function publish(
    channel: ConfirmChannel,
    exchange: string,
    bodies: readonly string[],
    options?: Options.Publish,
  ): Promise<void> {
    for (const body of bodies) channel.publish(exchange, `key.${body}`, Buffer.from(body), options)
    await channel.waitForConfirms()
  }

  async function newcomer(channel: Channel, exchange: string) {
    const queue = await newQueue(channel)
    await channel.bindQueue(queue, exchange, '')
    return { queue, inbox: await consume(channel, queue, { noAck: true }) }
  }

  it.each([
    [undefined, 20],
    [3, 3],
  ])('x-recent-history of the length %s gives a new binding %i messages', async (length, count) => {
    const [channel, exchange] = await history(length)
    // Channels publish through different shards.
    for (let from = 0; from < 30; from += 5)
      await publish(await use().confirmChannel(), exchange, range(from, from + 5), { type: 'kept' })
    await publish(channel, exchange, ['secret'], { headers: { 'x-recent-history-no-store': true } })
    const { inbox, queue } = await newcomer(channel, exchange)
    expect(await inbox.bodies(count)).toEqual(range(30 - count, 30))
    expect(inbox.messages.at(-1)).toMatchObject({
      fields: { exchange, routingKey: 'key.29' },
      properties: { type: 'kept' },
    })
    await channel.bindQueue(queue, exchange, '')
    await publish(channel, exchange, ['live'], { headers: { 'x-recent-history-no-store': true } })
    expect((await inbox.bodies(count + 1)).at(-1)).toBe('live')
  })

  it('x-recent-history keeps what it returns, and replays through a bound exchange', async () => {
    const [channel, exchange] = await history()
    let returned = 0
    channel.on('return', () => returned++)
    await publish(channel, exchange, range(0, 3), { mandatory: true })
    expect(returned).toBe(3)
    // Its confirm says that the history has the messages before it too.
    await publish(channel, exchange, ['3'])
    const [direct, queue] = [use().name('behind'), await newQueue(channel)]
    await channel.assertExchange(direct, 'direct')
    for (const key of ['key.1', 'key.3']) await channel.bindQueue(queue, direct, key)
    await channel.bindExchange(direct, exchange, '')
    expect(await (await consume(channel, queue)).bodies(2)).toEqual(['1', '3'])
  })

  it('x-recent-history forgets its messages when it is deleted', async () => {
    const [channel, exchange] = await history()
    await publish(channel, exchange, ['old'])
    await channel.deleteExchange(exchange)
    await channel.assertExchange(exchange, 'x-recent-history')
    await publish(channel, exchange, ['new'])
    expect(await (await newcomer(channel, exchange)).inbox.bodies(1)).toEqual(['new'])
  })

  it.each([0, -1, '20'])('x-recent-history refuses the length %j', async (length) => {
    const channel = await use().channel()
    const options = { arguments: { 'x-recent-history-length': length } }
    const declare = () => channel.assertExchange(use().name('wrong'), 'x-recent-history', options)
    expect((await channelError(channel, declare)).text).toContain('must be a positive integer')
  })
})
