// Clients that use Nagle's algorithm must not wait for delayed acknowledgements of TCP.

import { setImmediate as nextRound } from 'node:timers/promises'
import { connect } from 'amqplib'
import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  acksAfterStall,
  acksAtFirst,
  acksPerRound,
  TcpAcks,
  unansweredReadsMax,
} from '../../../../gateways/host/scheduling/tcp-acks.ts'
import type { Broker } from '../../../support/broker.ts'
import { startWarren } from '../../../support/broker.ts'
import { usesGlibc } from '../../../support/process-tree.ts'

function newConnection() {
  const transport = { sent: 0, sendTcpAck: () => void transport.sent++ }
  const acks = new TcpAcks(transport)
  const read = (msSinceLast = 1): void => {
    acks.onRead(msSinceLast)
    acks.plan()
  }
  /** Returns how many reads were acknowledged, of so many that each follow a write and get no answer. */
  const exchange = async (count: number): Promise<number> => {
    transport.sent = 0
    for (let i = 0; i < count; i++) {
      acks.onWrite()
      read()
      await nextRound()
    }
    return transport.sent
  }
  return { acks, exchange, read, transport }
}

describe('a read is acknowledged', () => {
  test('unless it is answered in its round, or nothing was written since the last time', async () => {
    const { acks, read, transport } = newConnection()
    const answered = (): void => {
      read()
      acks.onWrite()
    }
    const counts: number[] = []
    for (const round of [read, answered, answered, read, read]) {
      round()
      await nextRound()
      counts.push(transport.sent)
    }
    expect(counts).toEqual([0, 0, 0, 1, 1])
  })

  test.each([
    [1, 0],
    [42, acksAfterStall],
    [1000, 0],
  ])('at first, and after a silence of %i ms %i more times', async (ms, count) => {
    const { exchange, read } = newConnection()
    expect(await exchange(acksAtFirst + 1)).toBe(acksAtFirst)
    read(ms)
    expect(await exchange(acksAfterStall + 1)).toBe(count)
  })

  test('no longer if its client keeps sending without an answer', async () => {
    const { exchange, read } = newConnection()
    expect(await exchange(1)).toBe(1)
    for (let i = 0; i < unansweredReadsMax; i++) read()
    expect(await exchange(1)).toBe(0)
  })

  test('only for some connections of a busy round', async () => {
    const counts = await Promise.all(Array.from({ length: 100 }, () => newConnection().exchange(1)))
    expect(counts.filter((count) => count === 1)).toHaveLength(acksPerRound)
  })
})

describe.runIf(usesGlibc)('with its default settings', () => {
  const delayedAckMs = 40
  let broker: Broker
  beforeAll(async () => {
    broker = await startWarren({ listen: ['mqtt'] })
  })
  afterAll(() => broker.stop())

  /** A busy machine makes many rounds slow, but a delayed acknowledgement nearly all of them. */
  async function expectNoStalls(round: () => Promise<unknown>): Promise<void> {
    const times: number[] = []
    for (let i = 0; i < 3 * acksAtFirst; i++) {
      const start = performance.now()
      await round()
      times.push(performance.now() - start)
    }
    expect(times.slice(-acksAtFirst).filter((ms) => ms < delayedAckMs).length).toBeGreaterThan(4)
  }

  test('amqplib gets the confirm of a message that it writes in two parts', async () => {
    const connection = await connect({ hostname: broker.host, port: broker.port })
    onTestFinished(() => connection.close())
    const channel = await connection.createConfirmChannel()
    await expectNoStalls(() => {
      channel.sendToQueue('nowhere', Buffer.alloc(5000))
      return channel.waitForConfirms()
    })
  })

  test('MQTT.js publishes right after it has acknowledged a delivery', async () => {
    const client = await connectAsync({ host: broker.host, port: broker.portOf('mqtt') })
    onTestFinished(() => client.endAsync(true))
    await client.subscribeAsync('echo', { qos: 1 })
    await expectNoStalls(async () => {
      client.publish('echo', '', { qos: 1 })
      await new Promise((resolve) => client.once('message', resolve))
      await nextRound()
    })
  })
})
