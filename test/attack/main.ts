// Attacks brokers of its own on loopback, a new one for each attack, and prints what has held as a table.
// See README.md.

import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import { password } from '../fuzz/input.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { pause, within } from '../support/wait.ts'
import { guessPrefix, pipelinedLogins, wrongLogins } from './logins.ts'
import { churn, decompressionBombs, headerBombs, pathTricks, patterns } from './payloads.ts'
import { forgedLine } from './requests.ts'
import { brokenTls, halfOpenSockets, hugeFrames, slowSockets } from './sockets.ts'
import type { Attack } from './target.ts'
import { Target } from './target.ts'

const attacks: Readonly<Record<string, Attack>> = {
  'half-open': halfOpenSockets,
  slow: slowSockets,
  'huge-frames': hugeFrames,
  tls: brokenTls,
  logins: wrongLogins,
  pipelining: pipelinedLogins,
  headers: headerBombs,
  decompression: decompressionBombs,
  patterns,
  paths: pathTricks,
  churn,
}

const growthMegabytesMax = 300
const slowdownMax = 2
const neverLogged = [password, guessPrefix, forgedLine, 'PRIVATE KEY', 'crashed', 'internal_error']

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { set: { type: 'string', multiple: true } },
})
console.log(
  '| Attack | What was done | Memory | Log | p99 before | p99 during | Control | Longest | Result |',
)
console.log('| --- | --- | --- | --- | --- | --- | --- | --- | --- |')
// A second bystander at a broker that nobody attacks shows what it costs to share only the machine.
const spared = await startWarren()
const control = startBystander(spared)
for (const name of positionals.length > 0 ? positionals : Object.keys(attacks)) {
  const attack = attacks[name]
  if (attack === undefined) throw new Error(`the attacks are: ${Object.keys(attacks).join(', ')}`)
  const target = await Target.start(values.set ?? [])
  const bystander = startBystander(target.broker)
  try {
    console.log(`| ${name} | ${(await observe(attack, target, bystander)).join(' | ')} |`)
  } catch (error) {
    console.log(`| ${name} | FAILED: ${error} |\n${target.broker.process?.output().slice(-2000)}`)
    process.exitCode = 1
  } finally {
    await bystander.terminate()
    await target.stop()
  }
}
await control.terminate()
await spared.stop()

function startBystander({ port }: Broker): Worker {
  // A bystander that has lost its connection shows by not answering.
  return new Worker(new URL('bystander.js', import.meta.url), { workerData: port }).on(
    'error',
    () => {},
  )
}

async function observe(attack: Attack, target: Target, bystander: Worker): Promise<string[]> {
  // The first second is for warming up.
  await roundTrips(bystander)
  await pause(1000)
  await roundTrips(bystander)
  await pause(2000)
  const before = await roundTrips(bystander)
  await roundTrips(control)
  const megabytes = target.peakMegabytes()
  const failures: string[] = []
  const done = await within('the attack ends', attack(target), 120_000).catch((error: Error) => {
    failures.push(error.message.slice(0, 200))
    return ''
  })
  const during = await roundTrips(bystander)
  const apart = await roundTrips(control)
  const growth = target.peakMegabytes() - megabytes
  const logs = target.logs()
  if (growth > growthMegabytesMax) failures.push('memory')
  for (const text of neverLogged)
    if (logs.includes(text)) failures.push(`the log has ${JSON.stringify(text)}`)
  if (failures.length > 0) process.exitCode = 1
  const slowdown = during.p99 / before.p99
  const held = slowdown > slowdownMax ? `held, but p99 is ${slowdown.toFixed(1)} x` : 'held'
  return [
    done,
    `+${growth} MB`,
    `${Math.round(logs.length / 1000)} kB`,
    ...[before.p99, during.p99, apart.p99, during.longest].map((ms) => `${ms.toFixed(1)} ms`),
    failures.length > 0 ? `FAILED: ${failures.join('; ')}` : held,
  ]
}

async function roundTrips(bystander: Worker): Promise<{ p99: number; longest: number }> {
  bystander.postMessage('times')
  const [times] = await within('the bystander is served', once(bystander, 'message'))
  return { p99: times[Math.floor(times.length * 0.99)], longest: times.at(-1) }
}
