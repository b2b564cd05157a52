import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { Channel } from 'amqplib'
import { connect } from 'amqplib'
import type { Broker } from './peers/broker.ts'
import { findRabbitmq, startRabbitmq } from './peers/rabbitmq.ts'
import { startWarren } from './peers/warren.ts'
import { answerHelp } from './runner/help.ts'
import { median, medianRatio } from './runner/statistics.ts'

answerHelp(`How fast a migration takes a backlog, in turns with a consumer that only acknowledges it, and Warren's memory
meanwhile. The old broker is RabbitMQ (see bench/peers/rabbitmq.ts) or Warren:

  node dist/bench/migration.js [--from rabbitmq] [--rounds 3] [--messages 200000] [--size 1024] [--type quorum]`)

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: 'rabbitmq' },
    rounds: { type: 'string', default: '3' },
    messages: { type: 'string', default: '200000' },
    size: { type: 'string', default: '1024' },
    type: { type: 'string', default: 'quorum' },
  },
})

const messages = Number(values.messages)
const queue = 'backlog'
const window = 2000

function startOld(): Promise<Broker> {
  if (values.from === 'warren') return startWarren('old', [], undefined, true)
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('no RabbitMQ: see bench/peers/rabbitmq.ts')
  return startRabbitmq(installation, true)
}

async function withChannel(
  { target }: Broker,
  work: (channel: Channel & { waitForConfirms(): Promise<void> }) => Promise<void>,
): Promise<void> {
  const connection = await connect(`amqp://127.0.0.1:${target.port}`)
  const channel = await connection.createConfirmChannel()
  await work(channel)
  await channel.close()
  await connection.close()
}

function fill(broker: Broker): Promise<void> {
  const body = Buffer.alloc(Number(values.size))
  return withChannel(broker, async (channel) => {
    await channel.assertQueue(queue, { arguments: { 'x-queue-type': values.type } })
    for (let sent = 1; sent <= messages; sent++) {
      channel.sendToQueue(queue, body, { persistent: true })
      if (sent % window === 0 || sent === messages) await channel.waitForConfirms()
    }
  })
}

function consumeAll(broker: Broker): Promise<void> {
  return withChannel(broker, async (channel) => {
    const done = Promise.withResolvers<void>()
    let count = 0
    await channel.prefetch(window)
    await channel.consume(queue, (message) => {
      if (message !== null && (++count % 200 === 0 || count === messages))
        channel.ack(message, true)
      if (count === messages) done.resolve()
    })
    await done.promise
  })
}

/** Gives the seconds until all has come, and the most memory meanwhile. */
async function migrate(old: Broker): Promise<{ seconds: number; megabytes: number }> {
  const fresh = await startWarren('new', [], undefined, true)
  const ask = async (path: string, body?: object): Promise<{ counts: [{ fetched: number }] }> => {
    const answer = await fetch(
      `http://127.0.0.1:${fresh.target.managementPort}/api/migration${path}`,
      {
        headers: {
          authorization: `Basic ${btoa('guest:guest')}`,
          'content-type': 'application/json',
        },
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      },
    )
    if (!answer.ok) throw new Error(await answer.text())
    return (await answer.json()) as never
  }
  try {
    await ask('/start', { from: `http://guest:guest@127.0.0.1:${old.target.managementPort}` })
    const since = performance.now()
    let megabytes = 0
    for (
      let status = await ask('/finish', { force: true });
      status.counts[0].fetched < messages;
      status = await ask('?clients=false')
    ) {
      megabytes = Math.max(megabytes, fresh.megabytes('RssAnon') ?? 0)
      await setTimeout(100)
    }
    return { seconds: (performance.now() - since) / 1000, megabytes }
  } finally {
    await fresh.stop()
  }
}

const old = await startOld()
try {
  const [consumed, moved, memory]: [number[], number[], number[]] = [[], [], []]
  for (let round = 0; round < Number(values.rounds); round++) {
    await fill(old)
    const since = performance.now()
    await consumeAll(old)
    consumed.push((1000 * messages) / (performance.now() - since))
    await fill(old)
    const { megabytes, seconds } = await migrate(old)
    moved.push(messages / seconds)
    memory.push(megabytes)
  }
  console.log(`a consumer: ${Math.round(median(consumed))} msg/s`)
  console.log(
    `the migration: ${Math.round(median(moved))} msg/s, ${medianRatio(moved, consumed).toFixed(2)} x`,
  )
  console.log(`Warren's anonymous memory at its peak: ${Math.round(median(memory))} MB`)
} finally {
  await old.stop()
}
