/**
 * How long `warren start` takes with a new data directory and the default protocols:
 *
 *   node dist/bench/start.js [--rounds 21] [--against-build FOLDER]
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { serviceListeners } from '../shared/config/services.ts'
import { mainOfBuild, ownMain } from './peers/warren.ts'
import { median, medianRatio } from './runner/statistics.ts'

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '21' }, 'against-build': { type: 'string' } },
})

/** The lines of the log that are waited for. */
const milestones = ['listening: amqp', 'Server startup complete']
/** A broker writes its code cache two seconds after its first start. */
const firstRunMs = 4000

const listeners = Object.values(serviceListeners)
  .flat()
  .filter(({ key }) => key.endsWith('.tcp'))
  .flatMap(({ key }) => ['--set', `${key}.local=127.0.0.1:0`])

/** Returns the milliseconds until each of the milestones. */
async function timeStart(main: string, runMs = 0): Promise<number[]> {
  const folder = mkdtempSync(join(tmpdir(), 'warren-bench-'))
  const since = performance.now()
  const child = spawn(process.execPath, [main, 'start', '--data-dir', folder, ...listeners], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(child, 'exit')
  const times: number[] = []
  for await (const line of createInterface(child.stdout)) {
    if (line.includes(milestones[times.length] as string)) times.push(performance.now() - since)
    if (times.length === milestones.length) break
  }
  await sleep(runMs)
  child.kill()
  await ended
  rmSync(folder, { recursive: true })
  if (times.length < milestones.length) throw new Error(`${main} has ended before it was ready`)
  return times
}

const other = values['against-build']
const mains = other === undefined ? [ownMain] : [ownMain, mainOfBuild(other)]
const builds = mains.map((main) => ({ main, rounds: [] as number[][] }))
for (const main of mains) await timeStart(main, firstRunMs)
for (let round = 0; round < Number(values.rounds); round++) {
  for (const { main, rounds } of round % 2 === 0 ? builds : builds.toReversed())
    rounds.push(await timeStart(main))
}
for (const [index, milestone] of milestones.entries()) {
  const [ours = [], theirs] = builds.map(({ rounds }) => rounds.map((all) => all[index] as number))
  const comparison =
    theirs && `, against ${median(theirs).toFixed()} ms (${medianRatio(ours, theirs).toFixed(2)} x)`
  console.log(`${milestone}: ${median(ours).toFixed()} ms${comparison ?? ''}`)
}
