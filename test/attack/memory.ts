// Tries to make brokers of its own run out of memory, a new one for each attack, and prints a table. See README.md.

import assert from 'node:assert'
import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { answerHelp } from '../../bench/runner/help.ts'
import { HttpApi } from '../support/http-api.ts'
import { pause, within } from '../support/wait.ts'
import { exhaustingAttacks } from './exhaustion.ts'
import type { Attack } from './target.ts'
import { attackMs, Target } from './target.ts'

/** An attack has done what it can if the broker has not grown for so many milliseconds. */
const steadyMs = 8000
const lookMs = 50
const alarmMs = 60_000

const names = Object.keys(exhaustingAttacks)

answerHelp(`npm run attack:memory -- [NAME ...] [--mebibytes 1024] [--set key=value]
Without a name, all attacks run: ${names.join(', ')}`)

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    mebibytes: { type: 'string', default: '1024' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const available = Number(values.mebibytes)
if (positionals.some((name) => !names.includes(name)))
  throw new Error(`the attacks are: ${names.join(', ')}`)
console.log(`| Attack | What was done | Most memory, of ${available} MiB | Result |`)
console.log('| --- | --- | --- | --- |')
for (const name of positionals.length > 0 ? positionals : names) await runAttack(name)

async function runAttack(name: string): Promise<void> {
  // The process of a gateway gets the heap that Node.js gives it in such a container.
  const container = `process.constrainedMemory = () => ${available * 2 ** 20};
    process.env.NODE_OPTIONS = '--max-old-space-size=${available / 2}'`
  const target = await Target.start(values.set, ['--import', `data:text/javascript,${container}`])
  const cells = { done: '', peak: '', result: 'held' }
  let mapped: number[] = []
  const lookAtMapped = (): void => {
    mapped = target.mappedMegabytes().map((now, index) => Math.max(now, mapped[index] ?? 0))
  }
  // The system may take mapped pages back before a long attack is set up, while they stay in the peak of the process.
  const timer = setInterval(lookAtMapped, lookMs)
  const look = (): number => {
    const resident = target.peakMegabytes()
    if (resident.includes(0)) throw new Error('the broker has crashed')
    lookAtMapped()
    const peaks = resident.map((most, index) => most - (mapped[index] ?? 0))
    cells.peak = `${peaks.join(', ')} MiB`
    const peak = Math.max(...peaks)
    if (peak > available) throw new Error('the broker has run out of memory')
    return peak
  }
  try {
    cells.done = await within(
      'the attack is set up',
      (exhaustingAttacks[name] as Attack)(target),
      attackMs,
    )
    await untilSteady(look)
    if (!(await within('an operator has cleaned up', cleanUp(target), attackMs)))
      cells.result = 'held, but the alarm stays on'
    look()
  } catch (error) {
    cells.result = `FAILED: ${(error as Error).message.slice(0, 200)}`
    process.exitCode = 1
    writeFileSync(new URL(`${name}.log`, import.meta.url), target.logs())
  } finally {
    clearInterval(timer)
    target.broker.process?.kill('SIGKILL')
    await target.stop()
  }
  console.log(`| ${name} | ${Object.values(cells).join(' | ')} |`)
}

async function untilSteady(peakMebibytes: () => number): Promise<void> {
  const start = performance.now()
  let [level, grownAt] = [0, start]
  while (performance.now() - grownAt < steadyMs) {
    if (grownAt - start > attackMs) throw new Error('the broker still grows')
    const peak = peakMebibytes()
    if (peak > level + 4) [level, grownAt] = [peak, performance.now()]
    await pause(lookMs)
  }
}

/** Deletes the vhost, and so the attacker's connections and all that they have made. Returns whether the alarm ends. */
async function cleanUp({ broker }: Target): Promise<boolean> {
  const api = new HttpApi(broker)
  assert.equal((await api.delete('/vhosts/%2F')).status, 204, 'the vhost cannot be deleted')
  for (const start = performance.now(); performance.now() - start < alarmMs; await pause(250))
    if ((await api.get('/health/checks/alarms')).status === 200) return true
  return false
}
