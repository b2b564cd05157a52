import { execFileSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { connect } from 'amqplib'
import type * as embedded from '../core/embedded/index.ts'
import { answerHelp } from './runner/help.ts'
import { median } from './runner/statistics.ts'

answerHelp(`Times the broker for tests:

  node dist/bench/embedded.js [folder of an installed package]`)

const [, , folder] = process.argv
const require = createRequire(
  folder === undefined ? import.meta.url : resolve(folder, 'package.json'),
)
const entry = require.resolve('warren-broker')
const { createBroker } = require(entry) as typeof embedded

/** Prints a row of the table. `round` returns its milliseconds. */
async function row(
  what: string,
  rounds: number,
  round: () => Promise<number> | number,
): Promise<void> {
  const times: number[] = []
  for (let i = 0; i < rounds; i++) times.push(await round())
  const p95 = times.sort((a, b) => a - b)[Math.ceil(rounds * 0.95) - 1] ?? 0
  console.log(`| ${what} | ${median(times).toFixed(1)} ms | ${p95.toFixed(1)} ms | ${rounds} |`)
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

console.log(`Node ${process.version}\n\n| | median | 95 % | rounds |\n| --- | ---: | ---: | ---: |`)
await row('loading the package and the first `createBroker`, in a new process', 20, () =>
  Number(execFileSync(process.execPath, ['--eval', firstStart, entry])),
)
const broker = await createBroker()
await row('a further `createBroker` with its `close`', 50, () =>
  timed(async () => (await createBroker()).close()),
)
await row('`reset` with a connection, 10 queues and 100 messages', 200, async () => {
  await use(broker)
  return timed(broker.reset)
})
await row('`clock.advance` by a day, in which these expire', 50, async () => {
  await broker.reset()
  await use(broker)
  return timed(() => broker.clock.advance('1d'))
})
await broker.close()
