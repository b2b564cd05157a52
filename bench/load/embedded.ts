/** Times the broker for tests, in a process of its own. Prints the medians in microseconds, as JSON. */

import { execFileSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { connect } from 'amqplib'
import type * as embedded from '../../core/embedded/index.ts'
import { median } from '../runner/statistics.ts'

const require = createRequire(import.meta.url)
const entry = require.resolve('warren-broker')
const { createBroker } = require(entry) as typeof embedded

/** `round` returns its milliseconds. */
async function medianUs(rounds: number, round: () => Promise<number> | number): Promise<number> {
  const times: number[] = []
  for (let i = 0; i < rounds; i++) times.push(await round())
  return median(times) * 1000
}

async function timed(task: () => Promise<unknown>): Promise<number> {
  const since = performance.now()
  await task()
  return performance.now() - since
}

/** What a test leaves behind: a connection, and ten queues with ten messages each that expire within a day. */
async function use({ url }: embedded.Broker): Promise<void> {
  const channel = await (await connect(url)).createConfirmChannel()
  for (let i = 1; i <= 10; i++) {
    await channel.assertQueue(`q${i}`, { messageTtl: i * 3_600_000 })
    for (let k = 0; k < 10; k++) channel.sendToQueue(`q${i}`, Buffer.alloc(100))
  }
  await channel.waitForConfirms()
}

const firstStart = `const since = performance.now()
require(process.argv[1]).createBroker().then((broker) => {
  process.stdout.write(String(performance.now() - since))
  return broker.close()
})`

const first = await medianUs(5, () =>
  Number(execFileSync(process.execPath, ['--eval', firstStart, entry])),
)
const broker = await createBroker()
const further = await medianUs(15, () => timed(async () => (await createBroker()).close()))
const reset = await medianUs(25, async () => {
  await use(broker)
  return timed(broker.reset)
})
const advance = await medianUs(15, async () => {
  await broker.reset()
  await use(broker)
  return timed(() => broker.clock.advance('1d'))
})
await broker.close()
console.log(JSON.stringify({ first, further, reset, advance }))
