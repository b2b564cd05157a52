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
import { startWarren } from '../peers/warren.ts'
import { answerHelp } from '../runner/help.ts'
import { median, medianRatio } from '../runner/statistics.ts'

const backends = ['sha256', 'scrypt', 'ldap', 'http', 'oauth2']

answerHelp(`The login storm: the latency of a steady flow of messages while 2,000 clients log in at once, against
that of the seconds before. sha256 needs no backend, so it shows what new connections cost anyway.
A second flow goes through a broker that no storm reaches, so it shows what the machine does meanwhile.
rabbitmq runs only when it is named.

  node dist/bench/logins/main.js [--rounds 3] [--clients 2000] [--set key=value] [BACKEND ...]

The backends are ${backends.join(', ')}.`)

const { positionals, values: options } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    clients: { type: 'string', default: '2000' },
    set: { type: 'string', multiple: true, default: [] },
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

function startBroker(backend: string, args: readonly string[]): Promise<Broker> {
  if (backend !== 'rabbitmq') return startWarren('Warren', args, undefined, true)
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('RabbitMQ is not installed: see bench/README.md')
  return startRabbitmq(installation)
}

function p99(latencies: readonly number[]): number {
  return latencies.toSorted((a, b) => a - b)[Math.floor(latencies.length * 0.99)] ?? Number.NaN
}

async function measure(backend: string): Promise<string> {
  const url = new URL(`./storm${extname(import.meta.url)}`, import.meta.url)
  const storm = fork(url, [backend, options.clients])
  const ask = async (message: object | string): Promise<unknown> => {
    storm.send(message)
    return (await once(storm, 'message'))[0]
  }
  const [settings] = await once(storm, 'message')
  const args = [...settings, ...options.set].flatMap((setting) => ['--set', setting])
  const [broker, spared] = [await startBroker(backend, args), await startWarren('spared', [])]
  const [flow, control] = [await startFlow(broker.target), await startFlow(spared.target)]
  const rounds: { seconds: number; before: number[]; during: number[]; apart: number[] }[] = []
  let refused = 0
  for (let round = 0; round < Number(options.rounds); round++) {
    if (backend !== 'rabbitmq') await setUser(broker.target, backend)
    await sleep(1000)
    flow.take()
    await sleep(2000)
    const before = flow.take()
    control.take()
    const startedAt = performance.now()
    refused += Number(await ask(broker.target))
    const seconds = (performance.now() - startedAt) / 1000
    rounds.push({ seconds, before, during: flow.take(), apart: control.take() })
    await ask('close')
  }
  storm.disconnect()
  await Promise.all([flow.stop(), control.stop()])
  await Promise.all([broker.stop(), spared.stop()])
  const column = (name: 'before' | 'during' | 'apart', figure = p99): number[] =>
    rounds.map((round) => figure(round[name]))
  const figures = [
    median(rounds.map(({ seconds }) => seconds)),
    ...[column('before', median), column('during', median)].map(median),
    ...[column('before'), column('during'), column('apart')].map(median),
    medianRatio(column('during'), column('before')),
    medianRatio(column('during'), column('apart')),
  ]
  return `| ${backend} | ${refused} | ${figures.map((figure) => figure.toFixed(2)).join(' | ')} |\n`
}

const unknown = positionals.find((name) => name !== 'rabbitmq' && !backends.includes(name))
if (unknown !== undefined) throw new Error(`${unknown} is none of ${backends.join(', ')}`)
process.stdout.write(
  '| backend | refused | storm, s | p50 before, ms | p50 during | p99 before | p99 during | p99 of the control | to before | to the control |\n',
)
process.stdout.write(`${'|---'.repeat(10)}|\n`)
for (const backend of positionals.length > 0 ? positionals : backends)
  process.stdout.write(await measure(backend))
