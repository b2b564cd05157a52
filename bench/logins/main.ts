import { fork } from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { connect } from 'amqplib'
import { scryptAlgorithm, sha256Algorithm } from '../../shared/topology/passwords.ts'
import type { Target } from '../load/connection.ts'
import type { Broker } from '../peers/broker.ts'
import { findRabbitmq, startRabbitmq } from '../peers/rabbitmq.ts'
import { mainOfBuild, ownMain, startWarren } from '../peers/warren.ts'
import { answerHelp } from '../runner/help.ts'
import { median } from '../runner/statistics.ts'

const backends = ['sha256', 'scrypt', 'ldap', 'http', 'oauth2']
/** The code of the flows is compiled meanwhile, which would raise the p99 before the first storm. */
const warmUpMs = 3000
const p99MsMax = 50

answerHelp(`The login storm: the latency of a steady flow of messages while 2,000 clients log in at once. The exit code
is 1 unless its p99 stays under ${p99MsMax} ms with each backend, and no login is refused. Figures are medians of the rounds.
sha256 needs no backend, so it shows what new connections cost anyway. rabbitmq runs only when it is named.

  node dist/bench/logins/main.js [--rounds 3] [--clients 2000] [--set key=value] [BACKEND ...]

  --against-build FOLDER  compares the first storm after a start with that of another checkout, in turns

The backends are ${backends.join(', ')}.`)

const { positionals, values: options } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    clients: { type: 'string', default: '2000' },
    set: { type: 'string', multiple: true, default: [] },
    'against-build': { type: 'string' },
  },
})

interface Flow {
  /** The latencies since the last call, in milliseconds. */
  take(): number[]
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
    take: () => latencies.splice(0),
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

function startBroker(backend: string, args: readonly string[], main: string): Promise<Broker> {
  if (backend !== 'rabbitmq') return startWarren('Warren', args, main, true)
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('RabbitMQ is not installed: see bench/README.md')
  return startRabbitmq(installation)
}

function p99(latencies: readonly number[]): number {
  return latencies.toSorted((a, b) => a - b)[Math.floor(latencies.length * 0.99)] ?? Number.NaN
}

interface Round {
  readonly seconds: number
  readonly refused: number
  readonly before: readonly number[]
  readonly during: readonly number[]
}

/** Starts a broker, and sends it `count` storms. */
async function runStorms(backend: string, main: string, count: number): Promise<Round[]> {
  const url = new URL(`./storm${extname(import.meta.url)}`, import.meta.url)
  const storm = fork(url, [backend, options.clients])
  const ask = async (message: object | string): Promise<unknown> => {
    storm.send(message)
    return (await once(storm, 'message'))[0]
  }
  const [settings] = await once(storm, 'message')
  const args = [...settings, ...options.set].flatMap((setting) => ['--set', setting])
  const broker = await startBroker(backend, args, main)
  const flow = await startFlow(broker.target)
  await sleep(warmUpMs)
  const rounds: Round[] = []
  while (rounds.length < count) {
    if (backend !== 'rabbitmq') await setUser(broker.target, backend)
    await sleep(1000)
    flow.take()
    await sleep(2000)
    const before = flow.take()
    const startedAt = performance.now()
    const refused = Number(await ask(broker.target))
    const seconds = (performance.now() - startedAt) / 1000
    rounds.push({ seconds, refused, before, during: flow.take() })
    await ask('close')
  }
  storm.disconnect()
  await flow.stop()
  await broker.stop()
  return rounds
}

function refusedIn(rounds: readonly Round[]): number {
  return rounds.reduce((sum, round) => sum + round.refused, 0)
}

function printRow(label: string, rounds: readonly Round[]): void {
  const figures = [
    rounds.map(({ seconds }) => seconds),
    rounds.map(({ before }) => p99(before)),
    rounds.map(({ during }) => median(during)),
    rounds.map(({ during }) => p99(during)),
    rounds.map(({ during }) => Math.max(...during)),
  ].map((column) => median(column).toFixed(2))
  console.log(`| ${label} | ${refusedIn(rounds)} | ${figures.join(' | ')} |`)
}

async function measure(backend: string): Promise<void> {
  const count = Number(options.rounds)
  const other = options['against-build']
  const own = await runStorms(backend, ownMain, other === undefined ? count : 1)
  const others: Round[] = []
  while (other !== undefined && others.length < count) {
    others.push(...(await runStorms(backend, mainOfBuild(other), 1)))
    if (own.length < count) own.push(...(await runStorms(backend, ownMain, 1)))
  }
  printRow(backend, own)
  if (other !== undefined) printRow(`${backend}, the other build`, others)
  const holds = refusedIn(own) === 0 && median(own.map(({ during }) => p99(during))) < p99MsMax
  if (holds || backend === 'rabbitmq') return
  console.error(`${backend}: logins were refused, or the p99 is not under ${p99MsMax} ms`)
  process.exitCode = 1
}

const unknown = positionals.find((name) => name !== 'rabbitmq' && !backends.includes(name))
if (unknown !== undefined) throw new Error(`${unknown} is none of ${backends.join(', ')}`)
console.log(
  '| backend | refused | storm, s | p99 at rest, ms | p50 during | p99 during | longest |',
)
console.log(`${'|---'.repeat(7)}|`)
for (const backend of positionals.length > 0 ? positionals : backends) await measure(backend)
