// Messages with one id enter a random cycle of deduplicating exchanges, while the shards run in a random order.

import { expect, test } from 'vitest'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { textField } from '../../../../shared/message/value.ts'
import { Random } from '../../../sim/random.ts'
import { SimChannel } from '../../../support/sim-session.ts'
import { Client, limit } from './client.ts'

const shards = 3
const messages = 5

test.each([true, false])('all are confirmed unless a queue is full (full: %s)', (isFull) => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed)
    const client = new Client(shards)
    const exchanges = Array.from({ length: 2 + random.below(3) }, () =>
      client.exchange(random.below(shards)),
    )
    const queues = exchanges.map((exchange, i) => {
      const queue = client.queue(random.below(shards), isFull && i === 0 ? limit(0) : [])
      client.bindQueue(exchange, queue)
      client.bindExchange(exchanges.at(i - 1) ?? '', exchange)
      return queue
    })
    const any = (): string => random.pick(exchanges) ?? ''
    client.bindExchange(any(), any())
    const channels = Array.from({ length: messages }, () => new SimChannel(client.connection))
    for (let round = 1; round <= 20; round++) {
      const before = queues.map((queue) => client.count(queue))
      const headers: FieldTable = [['x-deduplication-header', textField(`${round}`)]]
      const options = {
        props: Buffer.from(encodeProperties({ headers })),
        flags: EntryFlag.confirm,
      }
      for (const channel of channels) {
        channel.publish(any(), '', Buffer.from('m'), options)
        client.connection.port.flush()
        for (let turns = random.below(6); turns > 0; turns--) client.node.turn(random.below(shards))
      }
      client.node.settle()
      const answers = channels.map((channel) => (isFull ? channel.nacked : channel.confirmed))
      expect(answers, `seed ${seed}`).toEqual(channels.map(() => round))
      const unreached = queues.filter((queue, i) => client.count(queue) === before[i])
      expect(unreached, `seed ${seed}`).toEqual(queues.slice(0, isFull ? 1 : 0))
    }
  }
})
