import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { LoadOptions } from '../load/options.ts'
import type { Broker } from '../peers/broker.ts'
import { exitOnSignals } from '../peers/broker.ts'
import { mainOfBuild, ownMain, startWarren } from '../peers/warren.ts'
import { answerHelp } from '../runner/help.ts'
import { runLoad } from '../runner/run-load.ts'
import { median } from '../runner/statistics.ts'
import { anonymousMegabytes, roles, sampleThreads, timesPerSecond } from './thread-times.ts'

const manyClients: Partial<LoadOptions> = {
  producers: 64,
  consumers: 64,
  queues: 64,
  size: 400,
  persistent: true,
  confirm: 100,
  ack: 'single',
  prefetch: 200,
}

type Load = Partial<LoadOptions> | 'idle'

const loads: Readonly<Record<string, Load>> = {
  idle: 'idle',
  full: manyClients,
  paced: { ...manyClients, rate: 10_000 },
  fanout: { ...manyClients, exchange: 'fanout', queues: 16, consumers: 16, confirm: 10 },
  connections: { mode: 'connection-churn', concurrency: 16 },
}

answerHelp(`The processor time of each kind of thread for a message, with several numbers of AMQP threads and shards.
It needs Linux. Figures are medians of the rounds, in microseconds: all threads of a kind, and the busiest of them.

  node dist/bench/threads/main.js [--threads 1x1,2x2,4x4,8x8] [--rounds 3] [--seconds 3] [--warmup 12] [--set KEY=VALUE]...
                                  [--build FOLDER] [LOAD ...]

  --threads  pairs of gateways x shards
  --warmup   each thread compiles its own code, so many threads on few cores need long
  --build    measures the build of another checkout

  idle         only the memory, which is without mapped files here and after each load
  full         64 publishers and 64 consumers on 64 queues at full speed: 400 bytes, persistent, confirms, an ack for each
  paced        the same at 10,000 messages a second, so that few messages share a turn
  fanout       64 publishers to 16 queues by a fanout exchange; it counts deliveries
  connections  16 clients that connect, open a channel and close; it counts connections`)

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    threads: { type: 'string', default: '1x1,2x2,4x4,8x8' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    warmup: { type: 'string', default: '12' },
    set: { type: 'string', multiple: true, default: [] },
    build: { type: 'string' },
  },
})

const sampleMs = 100
const listenMs = 1000
/** By then, a quiet broker has given back the garbage of its start. */
const settleMs = 6000

/** The figures of one run, by the titles of their columns. */
type Figures = Record<string, number>

async function measure(pair: string, load: Load): Promise<Figures> {
  const [gateways, shards] = pair.split('x')
  const settings = [
    `gateways.amqp.workers=${gateways}`,
    `shards=${shards}`,
    'shard_thread=own',
    // Polling would count as work.
    'gateways.busy_poll_us=0',
    ...values.set,
  ]
  const args = settings.flatMap((setting) => ['--set', setting])
  const broker = await startWarren(pair, args, values.build ? mainOfBuild(values.build) : ownMain)
  // The other threads listen a moment after the first, which would get all connections.
  await sleep(listenMs)
  const figures = load === 'idle' ? await measureIdle(broker) : await measureLoad(broker, load)
  await broker.stop()
  return figures
}

async function measureIdle(broker: Broker): Promise<Figures> {
  await sleep(settleMs)
  return { MB: anonymousMegabytes(broker.pid?.() as number) }
}

async function measureLoad(broker: Broker, load: Partial<LoadOptions>): Promise<Figures> {
  const pid = broker.pid?.() as number
  const samples = [sampleThreads(pid)]
  const sampling = setInterval(() => samples.push(sampleThreads(pid)), sampleMs)
  const times = { seconds: Number(values.seconds), warmup: Number(values.warmup) }
  const result = await runLoad({ ...broker.target, ...load, ...times })
  clearInterval(sampling)

  const rate = result.roundsPerS || result.deliveredPerS
  const endedAt = result.endedAt as number
  const threads = timesPerSecond(samples, endedAt - result.seconds * 1000, endedAt)
  const figures: Figures = { 'a second': rate }
  for (const role of roles) {
    const each = threads.filter((one) => one.role === role).map(({ micros }) => micros / rate)
    figures[role] = each.reduce((sum, micros) => sum + micros, 0)
    if (role === 'gateway' || role === 'shard') figures[`busiest ${role}`] = Math.max(...each)
  }
  return { ...figures, MB: anonymousMegabytes(pid) }
}

function medians(rounds: readonly Figures[]): Figures {
  const entries = Object.keys(rounds[0] ?? {}).map((title) => {
    const value = median(rounds.map((figures) => figures[title] as number))
    return [title, Number(value.toPrecision(3))]
  })
  return Object.fromEntries(entries)
}

exitOnSignals()
for (const name of positionals.length > 0 ? positionals : Object.keys(loads)) {
  const load = loads[name]
  if (load === undefined) throw new Error(`the loads are ${Object.keys(loads).join(', ')}`)
  const runs = values.threads.split(',').map((pair) => ({ pair, rounds: [] as Figures[] }))
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { pair, rounds } of round % 2 === 0 ? runs : runs.toReversed())
      rounds.push(await measure(pair, load))
  }
  console.log(name)
  console.table(Object.fromEntries(runs.map(({ pair, rounds }) => [pair, medians(rounds)])))
}
