import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { serviceListeners } from '../shared/config/services.ts'
import { mainOfBuild, nodeFor, ownMain } from './peers/warren.ts'
import { answerHelp } from './runner/help.ts'
import { median, medianRatio } from './runner/statistics.ts'

answerHelp(`How long warren start takes with the default protocols. Its data directory is new, or has --queues empty queues,
or --users users with patterns of their own:

  node dist/bench/start.js [--rounds 21] [--queues N] [--users N] [--set KEY=VALUE]... [--against-build FOLDER]`)

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '21' },
    queues: { type: 'string', default: '0' },
    users: { type: 'string', default: '0' },
    set: { type: 'string', multiple: true, default: [] },
    'against-build': { type: 'string' },
  },
})

/** The lines of the log that are waited for. */
const milestones = ['listening: amqp', 'Server startup complete']
/** The first run fills the compile cache, also with what is loaded after the start. */
const firstRunMs = 4000

const listeners = Object.values(serviceListeners)
  .flat()
  .filter(({ key }) => key.endsWith('.tcp'))
  .map(({ key }) => `${key}.local=127.0.0.1:0`)

const scratch = mkdtempSync(join(tmpdir(), 'warren-bench-'))
process.once('exit', () => rmSync(scratch, { recursive: true }))

interface Build {
  readonly main: string
  readonly folder: string
  readonly rounds: number[][]
}

const namesOf = (count: string, prefix: string): string[] =>
  Array.from({ length: Number(count) }, (_, index) => `${prefix}${index}`)
const [queueNames, userNames] = [namesOf(values.queues, 'q'), namesOf(values.users, 'device-')]
const isEmpty = queueNames.length + userNames.length === 0

/** Returns the setting with which a start declares the queues and users. */
function writeDefinitions(): string {
  const file = join(scratch, 'definitions.json')
  const queues = queueNames.map((name) => ({ name, vhost: '/', durable: true }))
  const users = userNames.map((name) => ({ name, password: name, tags: [] }))
  const permissions = userNames.map((user) => {
    const own = `^(amq\\.gen.*|amq\\.default|${user}\\..*)$`
    return { user, vhost: '/', configure: own, write: own, read: own }
  })
  writeFileSync(file, JSON.stringify({ vhosts: [{ name: '/' }], queues, users, permissions }))
  return `load_definitions=${file}`
}

/** Returns the milliseconds until each of the milestones. */
async function timeStart(
  { main, folder }: Build,
  runMs = 0,
  settings: readonly string[] = [],
): Promise<number[]> {
  const flags = [...listeners, ...values.set, ...settings].flatMap((each) => ['--set', each])
  const since = performance.now()
  const child = spawn(nodeFor(main), [main, 'start', '--data-dir', folder, ...flags], {
    env: { ...process.env, SYS_PREFIX: folder },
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
  if (isEmpty) rmSync(folder, { recursive: true, force: true })
  if (times.length < milestones.length) throw new Error(`${main} has ended before it was ready`)
  return times
}

const other = values['against-build']
const mains = other === undefined ? [ownMain] : [ownMain, mainOfBuild(other)]
const builds = mains.map(
  (main, index): Build => ({ main, folder: join(scratch, `${index}`), rounds: [] }),
)
const firstSettings = isEmpty ? [] : [writeDefinitions()]
for (const build of builds) await timeStart(build, firstRunMs, firstSettings)
for (let round = 0; round < Number(values.rounds); round++) {
  for (const build of round % 2 === 0 ? builds : builds.toReversed())
    build.rounds.push(await timeStart(build))
}
for (const [index, milestone] of milestones.entries()) {
  const [ours = [], theirs] = builds.map(({ rounds }) => rounds.map((all) => all[index] as number))
  const comparison =
    theirs && `, against ${median(theirs).toFixed()} ms (${medianRatio(ours, theirs).toFixed(2)} x)`
  console.log(`${milestone}: ${median(ours).toFixed()} ms${comparison ?? ''}`)
}
