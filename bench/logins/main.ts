/**
 * The login storm: the latency of a steady flow of messages while 2,000 clients log in at once, against
 * that of the second before. `sha256` needs no backend, so it shows what new connections cost anyway.
 * `control` is that storm at a second broker, so it shows what it costs to share only the machine.
 * `rabbitmq` runs only when it is named.
 *
 *   node dist/bench/logins/main.js [--rounds 3] [--clients 2000] [--set key=value] [BACKEND ...]
 */

import { once } from 'node:events'
import { extname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import { connect } from 'amqplib'
import { scryptAlgorithm, sha256Algorithm } from '../../shared/topology/passwords.ts'
import type { Target } from '../load/connection.ts'
import type { Broker } from '../peers/broker.ts'
import { findRabbitmq, startRabbitmq } from '../peers/rabbitmq.ts'
import { startWarren } from '../peers/warren.ts'
import { median, medianRatio } from '../runner/statistics.ts'

const backends = ['control', 'sha256', 'scrypt', 'ldap', 'http', 'oauth2']
const { positionals, values: options } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    clients: { type: 'string', default: '2000' },
    set: { type: 'string', multiple: true, default: [] },
  },
})

interface Flow {
  /** The median and p99 of latencies since the last call, in milliseconds. */
  take(): readonly [p50: number, p99: number]
  stop(): Promise<void>
}

/** Publishes a message about every millisecond, whether or not the one before has arrived. */
async function startFlow({ port }: Target): Promise<Flow> {
  const connection = await connect(`amqp://127.0.0.1:${port}`, { noDelay: true })
  const channel = await connection.createChannel()
  const { queue } = await channel.assertQueue('', { exclusive: true })
  const latencies: number[] = []
  await channel.consume(
    queue,
    (message) => latencies.push(performance.now() - Number(message?.content)),
    { noAck: true },
  )
  const timer = setInterval(
    () => channel.sendToQueue(queue, Buffer.from(String(performance.now()))),
    1,
  )
  return {
    take: () => {
      const sorted = latencies.splice(0).sort((a, b) => a - b)
      return [median(sorted), sorted[Math.floor(sorted.length * 0.99)] ?? Number.NaN]
    },
    stop: () => {
      clearInterval(timer)
      return connection.close()
    },
  }
}

/** Each call gives the user a new hash, so that the broker has to verify the password again. */
async function setUser({ managementPort }: Target, backend: string): Promise<void> {
  await fetch(`http://127.0.0.1:${managementPort}/api/users/app`, {
    method: 'PUT',
    headers: { authorization: `Basic ${btoa('guest:guest')}` },
    body: JSON.stringify({
      password: 'secret',
      hashing_algorithm: backend === 'scrypt' ? scryptAlgorithm : sha256Algorithm,
      tags: '',
      permissions: { '/': { configure: '', write: '', read: '' } },
    }),
  })
}

function startBroker(backend: string, args: readonly string[]): Promise<Broker> {
  if (backend !== 'rabbitmq') return startWarren('Warren', args, undefined, true)
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('RabbitMQ is not installed: see bench/README.md')
  return startRabbitmq(installation)
}

async function measure(backend: string): Promise<string> {
  const storm = new Worker(new URL(`./storm${extname(import.meta.url)}`, import.meta.url), {
    workerData: { backend, count: Number(options.clients) },
  })
  const ask = async (message: unknown): Promise<unknown> => {
    storm.postMessage(message)
    return (await once(storm, 'message'))[0]
  }
  const [settings] = await once(storm, 'message')
  const args = [...settings, ...options.set].flatMap((setting) => ['--set', setting])
  const broker = await startBroker(backend, args)
  const second = backend === 'control' ? await startWarren('second', args) : undefined
  const flow = await startFlow((second ?? broker).target)
  const rounds: number[][] = []
  let refused = 0
  for (let round = 0; round < Number(options.rounds); round++) {
    if (backend !== 'rabbitmq') await setUser(broker.target, backend)
    await sleep(300)
    flow.take()
    await sleep(1000)
    const before = flow.take()
    const startedAt = performance.now()
    refused += Number(await ask(broker.target))
    rounds.push([(performance.now() - startedAt) / 1000, ...before, ...flow.take()])
    await ask('close')
  }
  await flow.stop()
  await Promise.all([broker.stop(), second?.stop(), storm.terminate()])
  const column = (i: number): number[] => rounds.map((round) => round[i] as number)
  const figures = [
    ...[0, 1, 3, 2, 4].map((i) => median(column(i))),
    medianRatio(column(4), column(2)),
  ]
  return `| ${backend} | ${refused} | ${figures.map((figure) => figure.toFixed(2)).join(' | ')} |\n`
}

const unknown = positionals.find((name) => name !== 'rabbitmq' && !backends.includes(name))
if (unknown !== undefined) throw new Error(`${unknown} is none of ${backends.join(', ')}`)
process.stdout.write(
  '| backend | refused | storm, s | p50 before, ms | p50 during | p99 before | p99 during | ratio of p99 |\n',
)
process.stdout.write(`${'|---'.repeat(8)}|\n`)
for (const backend of positionals.length > 0 ? positionals : backends)
  process.stdout.write(await measure(backend))
