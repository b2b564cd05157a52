// One message to so many queues that it is dispatched in steps, since another client is active. At night,
// they are more than the ring to a log, or that between two shards, can name at once.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { steppedBodyMax, steppedRouteMin } from '../../core/shard/dispatch/fan-out-steps.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, drain } from '../support/clients.ts'
import { isNightly } from '../support/nightly.ts'

const count = isNightly ? 80_000 : steppedRouteMin + 1
const settings = [`shards=${isNightly ? 2 : 1}`]
/** The last one is too large for steps, so it is divided only as far as the rings need that. */
const bodies = ['a', 'b', 'c'.repeat(steppedBodyMax + 1)]

test(`persistent messages to ${count} queues are confirmed, and there after a kill`, async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'warren-fan-out-'))
  let broker = await startWarren({ dataDir, settings })
  onTestFinished(async () => {
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })
  const connection = await new Clients(broker).connect()
  const queues = Array.from({ length: count }, (_, i) => `q${i}`).values()
  const declare = async (): Promise<void> => {
    const channel = await connection.createChannel()
    for (const queue of queues) {
      await channel.assertQueue(queue)
      await channel.bindQueue(queue, 'amq.fanout', '')
    }
  }
  await Promise.all(Array.from({ length: 500 }, declare))
  const channel = await connection.createConfirmChannel()
  const other = await new Clients(broker).channel()
  for (const body of bodies) {
    await other.checkQueue('q0')
    channel.publish('amq.fanout', '', Buffer.from(body), { persistent: true })
    await channel.waitForConfirms()
  }
  broker.process?.kill('SIGKILL')
  await broker.process?.exited
  broker = await startWarren({ dataDir, settings })
  const reader = await new Clients(broker).channel()
  for (let i = count - 1; i >= 0; i -= 499) expect(await drain(reader, `q${i}`)).toEqual(bodies)
})
