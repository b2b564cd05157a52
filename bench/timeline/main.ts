import type { LoadOptions } from '../load/options.ts'
import { defaultLoadOptions } from '../load/options.ts'
import type { Broker } from '../peers/broker.ts'
import { exitOnSignals } from '../peers/broker.ts'
import { startBrokers } from '../runner/brokers.ts'
import { answerHelp } from '../runner/help.ts'
import { parseRunnerOptions } from '../runner/options.ts'
import { Progress } from '../runner/progress.ts'
import { median } from '../runner/statistics.ts'
import { heavyLoads } from '../scenarios/fairness.ts'
import { stalls } from './stalls.ts'
import { steps } from './steps.ts'
import { systemCalls } from './system-calls.ts'
import type { Figures, Timeline } from './timeline.ts'

const loads: readonly (readonly [name: string, Timeline, Partial<LoadOptions>])[] = [
  ['reply', steps, { mode: 'library-reply' }],
  ['pace', steps, { mode: 'library-pace', rate: 1000 }],
  ['prefetch-1', steps, { mode: 'library-consume', prefetch: 1, messages: 100_000 }],
  ['persistent', steps, { mode: 'library-confirm', persistent: true }],
  ['declare', steps, { mode: 'library-declare', concurrency: 1 }],
  ['prefetch-10', systemCalls, { mode: 'library-consume', prefetch: 10, messages: 200_000 }],
  ['prefetch-100', systemCalls, { mode: 'library-consume', prefetch: 100, messages: 500_000 }],
  ['fair-consumer', systemCalls, { ack: '100', prefetch: 1000 }],
  ['64kib', systemCalls, { size: 64 * 1024 }],
  ['1mib', systemCalls, { size: 1024 * 1024 }],
  ...heavyLoads
    .filter(([, , , tls]) => tls !== true)
    .map(([name, , load]) => [`beside-${name}`, stalls, load] as const),
]

answerHelp(`Where the time of a client goes, as the kernel sees it. This needs root, perf and Linux 6.3. Tracing adds
a few microseconds to each step. Warren and its peer take turns, and each figure is the median of the rounds.

  node dist/bench/timeline/main.js --only prefetch --peer lavinmq

It takes the options of npm run bench that choose loads, peers, rounds and seconds.`)

const options = parseRunnerOptions(['--seconds=1', ...process.argv.slice(2)], '')
const chosen = loads.filter(
  ([name]) => options.only.length === 0 || options.only.some((part) => new RegExp(part).test(name)),
)
if (chosen.length === 0) throw new Error(`the loads are: ${loads.map(([name]) => name).join(', ')}`)

exitOnSignals()
const brokers: Broker[] = []
try {
  await startBrokers(options, new Progress(), brokers)
  printRow('load', 'microseconds, or calls for a message', ...brokers.map(({ label }) => label))
  printRow('---', '---', ...brokers.map(() => '---:'))
  for (const [name, timeline, load] of chosen) {
    const measured = new Map<Broker, Figures[]>(brokers.map((broker) => [broker, []]))
    for (let round = 0; round < options.rounds; round++) {
      for (const [broker, rounds] of measured) {
        const { seconds, warmup } = options
        const run = { ...broker.target, seconds, warmup, run: `timeline.${Date.now()}` }
        rounds.push(await timeline(broker, { ...defaultLoadOptions, ...run, ...load }))
      }
    }
    const columns = [...measured.values()]
    for (const row of new Set(columns.flat().flatMap((figures) => [...figures.keys()])))
      printRow(name, row, ...columns.map((rounds) => cellOf(rounds, row)))
  }
} finally {
  await Promise.all(brokers.map((broker) => broker.stop()))
}

function cellOf(rounds: readonly Figures[], row: string): string {
  const value = median(rounds.flatMap((figures) => figures.get(row) ?? []))
  if (Number.isNaN(value)) return '-'
  return value.toFixed(Math.abs(value) < 1 ? 2 : Math.abs(value) < 20 ? 1 : 0)
}

function printRow(...cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`)
}
