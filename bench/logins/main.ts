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
import { median, medianRatio } from '../runner/statistics.ts'
import { runOnlyWhenIdle } from './idle-class.ts'

const backends = ['sha256', 'scrypt', 'ldap', 'http', 'oauth2']
/** The code of the flows is compiled meanwhile, which would raise the p99 before the first storm. */
const warmUpMs = 3000

answerHelp(`The login storm: the latency of a steady flow of messages while 2,000 clients log in at once, against
that of the seconds before. sha256 needs no backend, so it shows what new connections cost anyway.
A second flow goes through a broker that no storm reaches, so it shows what the machine does meanwhile.
rabbitmq runs only when it is named.

  node dist/bench/logins/main.js [--rounds 3] [--clients 2000] [--set key=value] [BACKEND ...]

  --idle                  the broker with the storm gets only processor time that nobody else wants. The
                          control then shows the best that a separate process for logins could achieve.
  --against-build FOLDER  compares the first storm after a start with that of another checkout, in turns

The backends are ${backends.join(', ')}.`)

const { positionals, values: options } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    clients: { type: 'string', default: '2000' },
    set: { type: 'string', multiple: true, default: [] },
    idle: { type: 'boolean', default: false },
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
  readonly controlBefore: readonly number[]
  readonly controlDuring: readonly number[]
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
  const [broker, spared] = [await startBroker(backend, args, main), await startWarren('spared', [])]
  if (options.idle && !runOnlyWhenIdle(broker.pid?.() ?? -1))
    throw new Error('--idle needs Linux, the program chrt, and a broker that is Warren')
  const [flow, control] = [await startFlow(broker.target), await startFlow(spared.target)]
  await sleep(warmUpMs)
  const rounds: Round[] = []
  while (rounds.length < count) {
    if (backend !== 'rabbitmq') await setUser(broker.target, backend)
    await sleep(1000)
    for (const each of [flow, control]) each.take()
    await sleep(2000)
    const calm = { before: flow.take(), controlBefore: control.take() }
    const startedAt = performance.now()
    const refused = Number(await ask(broker.target))
    const seconds = (performance.now() - startedAt) / 1000
    rounds.push({ seconds, refused, ...calm, during: flow.take(), controlDuring: control.take() })
    await ask('close')
  }
  storm.disconnect()
  await Promise.all([flow.stop(), control.stop()])
  await Promise.all([broker.stop(), spared.stop()])
  return rounds
}

function rowOf(label: string, rounds: readonly Round[]): string {
  const column = (name: Exclude<keyof Round, 'seconds' | 'refused'>, figure = p99): number[] =>
    rounds.map((round) => figure(round[name]))
  const figures = [
    median(rounds.map(({ seconds }) => seconds)),
    ...[column('before', median), column('during', median)].map(median),
    ...[column('before'), column('during'), column('controlDuring')].map(median),
    medianRatio(column('during'), column('before')),
    medianRatio(column('controlDuring'), column('controlBefore')),
  ]
  const refused = rounds.reduce((sum, round) => sum + round.refused, 0)
  return `| ${label} | ${refused} | ${figures.map((figure) => figure.toFixed(2)).join(' | ')} |\n`
}

async function measure(backend: string): Promise<string> {
  const count = Number(options.rounds)
  const other = options['against-build']
  if (other === undefined) return rowOf(backend, await runStorms(backend, ownMain, count))
  const [own, others]: [Round[], Round[]] = [[], []]
  while (own.length < count) {
    own.push(...(await runStorms(backend, ownMain, 1)))
    others.push(...(await runStorms(backend, mainOfBuild(other), 1)))
  }
  const p99sOf = (rounds: readonly Round[]): number[] => rounds.map(({ during }) => p99(during))
  const ratio = medianRatio(p99sOf(own), p99sOf(others)).toFixed(2)
  return rowOf(`${backend}, ${ratio} x the p99 of`, own) + rowOf('the other build', others)
}

const unknown = positionals.find((name) => name !== 'rabbitmq' && !backends.includes(name))
if (unknown !== undefined) throw new Error(`${unknown} is none of ${backends.join(', ')}`)
process.stdout.write(
  '| backend | refused | storm, s | p50 before, ms | p50 during | p99 before | p99 during | p99 of the control | to before | the control, to before |\n',
)
process.stdout.write(`${'|---'.repeat(10)}|\n`)
for (const backend of positionals.length > 0 ? positionals : backends)
  process.stdout.write(await measure(backend))
