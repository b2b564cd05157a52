// Moves a broker under load. Applications are switched in a random order, each side is killed once, and every
// confirmed message has to reach its consumer with its exchange and routing key.

import type { ConfirmChannel, Message } from 'amqplib'
import { connect } from 'amqplib'
import { expect, onTestFinished } from 'vitest'
import type { Random } from '../../sim/random.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { startProxy } from '../../support/proxy.ts'
import { eventually, pause } from '../../support/wait.ts'
import type { App, Ports } from './apps.ts'
import { amqpApp, confirmed, consumerApp, device, streamReader } from './apps.ts'

export interface Site {
  readonly ports: Ports
  /** Kills it, and resolves when it serves again. */
  crash(): Promise<unknown>
}

export interface Scenario {
  readonly old: Site
  readonly fresh: Site
  readonly ending: 'finish' | 'undo'
  readonly random: Random
  /** The messages that wait in each backlog at the start. */
  readonly backlog: number
}

const vhosts = ['shop', 'depot']
const batch = 10
const paceMs = 50

/** What was confirmed and has not arrived yet, by where it is to arrive. */
class Ledger {
  readonly wrong: string[] = []
  private readonly owed: Set<string> = new Set()
  private readonly arrived: Set<string> = new Set()
  private count = 0

  nextId(): string {
    return String(this.count++)
  }

  confirm(place: string, id: string): void {
    if (!this.arrived.has(`${place} ${id}`)) this.owed.add(`${place} ${id}`)
  }

  arrive(place: string, id: string): void {
    this.owed.delete(`${place} ${id}`)
    this.arrived.add(`${place} ${id}`)
  }

  missing(): string[] {
    return this.owed.values().take(10).toArray()
  }

  places(): string[] {
    return [...new Set(this.arrived.values().map((each) => each.replace(/ \d+$/, '')))].sort()
  }
}

/** The exchange and key that a publisher uses, and where its messages are to arrive. */
const routes = [
  ['work', 'order.new', 'orders'],
  ['later', 'remind.soon', 'reminders'],
  ['', 'archive', 'archive'],
  ['', 'events', 'events'],
  ['amq.topic', 'devices.all', 'device'],
] as const

export async function moveUnderLoad({
  backlog,
  ending,
  fresh,
  old,
  random,
}: Scenario): Promise<void> {
  const ledger = new Ledger()
  const apiOf = ({ ports }: Site) => new HttpApi({ host: '127.0.0.1', portOf: () => ports().http })
  const apps = vhosts.flatMap((vhost) => workingApps(vhost, ledger))
  const idle = vhosts.flatMap((vhost) => idleApps(vhost, ledger))
  const publishers = vhosts.map((vhost) => publisher(vhost, ledger))
  const all = [...apps, ...idle, ...publishers]
  onTestFinished(async () => void (await Promise.all(all.map((app) => app.stop()))))
  for (const vhost of vhosts) {
    await apiOf(old).put(`/vhosts/${vhost}`)
    await declareAndFill(old, vhost, ledger, backlog)
  }
  const moving = [...apps, ...publishers]
  for (const app of moving) await app.runAt(old.ports)

  const started = await apiOf(fresh).post('/migration/start', {
    ...(await lastingAddress(old)),
    vhosts,
  })
  expect(started.body).toMatchObject({ phase: 'joined' })
  const switches = (to: Site) => moving.map((app) => () => app.runAt(to.ports))
  const crashes = random.shuffled([old.crash, fresh.crash])
  const late = random.chance(0.5) ? crashes.pop() : undefined
  const steps = random.shuffled([...switches(fresh), ...crashes])
  if (ending === 'undo') steps.push(...random.shuffled(switches(old)))
  for (const step of steps) {
    await step()
    await pause(random.below(4 * paceMs))
  }
  const ask = (send: (api: HttpApi) => Promise<ApiAnswer>) =>
    send(apiOf(fresh)).catch((error) => error)
  await expect
    .poll(() => ask((api) => api.post(`/migration/${ending}`)))
    .toMatchObject({ status: 200 })
  await pause(random.below(10 * paceMs))
  await late?.()
  const phase = ending === 'finish' ? 'finished' : 'undone'
  const status = async () => JSON.stringify((await ask((api) => api.get('/migration'))).body)
  await expect.poll(status).toContain(`"phase":"${phase}"`)

  for (const app of publishers) await app.stop()
  for (const app of idle) await app.runAt(ending === 'finish' ? fresh.ports : old.ports)
  await expect.poll(() => ledger.missing()).toEqual([])
  expect(ledger.wrong).toEqual([])
  const places = [...routes.map(([, , place]) => place), 'invoices']
  expect(ledger.places()).toEqual(
    vhosts.flatMap((vhost) => places.map((place) => `${vhost} ${place}`)).sort(),
  )
}

/** A Warren of the tests has other ports after each start. */
async function lastingAddress({ ports }: Site): Promise<object> {
  const relay = async (protocol: keyof ReturnType<Ports>): Promise<string> => {
    const proxy = await startProxy({
      host: '127.0.0.1',
      get port() {
        return ports()[protocol]
      },
    })
    onTestFinished(() => proxy.stop())
    return `127.0.0.1:${proxy.port}`
  }
  return {
    from: `http://guest:guest@${await relay('http')}`,
    amqp: `amqp://${await relay('amqp')}`,
    stream: `stream://${await relay('stream')}`,
    mqtt: `mqtt://${await relay('mqtt')}`,
  }
}

async function declareAndFill(
  old: Site,
  vhost: string,
  ledger: Ledger,
  backlog: number,
): Promise<void> {
  const connection = await connect({ hostname: '127.0.0.1', port: old.ports().amqp, vhost })
  const channel = await connection.createConfirmChannel()
  const quorum = { 'x-queue-type': 'quorum' }
  // Only so does RabbitMQ keep a dead letter over a crash.
  const dyingInto = (exchange: string, more = {}) => ({
    ...quorum,
    'x-dead-letter-exchange': exchange,
    'x-dead-letter-strategy': 'at-least-once',
    'x-overflow': 'reject-publish',
    ...more,
  })
  for (const exchange of ['work', 'retry', 'later']) await channel.assertExchange(exchange, 'topic')
  for (const [queue, table, exchange, key] of [
    ['orders', dyingInto('retry'), 'work', 'order.*'],
    ['retries', dyingInto('work', { 'x-message-ttl': 100 }), 'retry', 'order.*'],
    ['delay', dyingInto('work', { 'x-message-ttl': 1000 }), 'later', 'remind.*'],
    ['reminders', {}, 'work', 'remind.*'],
    ['invoices', {}, 'work', 'invoice.*'],
    ['archive', quorum],
    ['events', { 'x-queue-type': 'stream' }],
  ] as const) {
    await channel.assertQueue(queue, { arguments: table })
    if (exchange !== undefined) await channel.bindQueue(queue, exchange, key)
  }
  const session = device(vhost, `sensor-${vhost}`, 'devices/all', () => undefined)
  await session.runAt(old.ports)
  await eventually('the device has subscribed', () => session.hasSubscribed)
  await session.stop()
  for (let filled = 0; filled < backlog; filled += 100)
    await publishSome(channel, vhost, ledger, 100)
  await connection.close()
}

function publishSome(
  channel: ConfirmChannel,
  vhost: string,
  ledger: Ledger,
  count: number,
): Promise<unknown> {
  const sent = routes.flatMap(([exchange, key, place]) =>
    Array.from({ length: count }, async () => {
      const id = ledger.nextId()
      await confirmed(channel, exchange, key, id)
      ledger.confirm(`${vhost} ${place}`, id)
    }),
  )
  return Promise.all(sent)
}

function publisher(vhost: string, ledger: Ledger): App {
  return amqpApp(`the publisher in ${vhost}`, vhost, async (channel, isOver) => {
    for (; !isOver(); await pause(paceMs))
      await publishSome(channel, vhost, ledger, batch / routes.length)
  })
}

function recorder(vhost: string, queue: string, route: string, ledger: Ledger): App {
  return consumerApp(vhost, queue, (message) => {
    ledger.arrive(`${vhost} ${queue}`, checked(message, route, ledger))
    return true
  })
}

function checked({ content, fields, properties }: Message, route: string, ledger: Ledger): string {
  const exchange = properties.headers?.['x-original-exchange'] ?? fields.exchange
  if (`${exchange} ${fields.routingKey}` !== route)
    ledger.wrong.push(`${exchange} ${fields.routingKey} for ${route}`)
  return content.toString()
}

function workingApps(vhost: string, ledger: Ledger): App[] {
  const offsets = new Map<number, string>()
  return [
    consumerApp(vhost, 'orders', async (message, channel) => {
      const id = checked(message, 'work order.new', ledger)
      if (id.endsWith('0') && message.properties.headers?.['x-death'] === undefined) return false
      await confirmed(channel, 'work', 'invoice.new', id)
      ledger.confirm(`${vhost} invoices`, id)
      ledger.arrive(`${vhost} orders`, id)
      return true
    }),
    recorder(vhost, 'invoices', 'work invoice.new', ledger),
    recorder(vhost, 'reminders', 'work remind.soon', ledger),
    streamReader(vhost, 'events', (id, offset) => {
      if ((offsets.get(offset) ?? id) !== id)
        ledger.wrong.push(`offset ${offset} has had two messages`)
      offsets.set(offset, id)
      ledger.arrive(`${vhost} events`, id)
    }),
  ]
}

/** Their messages wait until the migration is over. */
function idleApps(vhost: string, ledger: Ledger): App[] {
  const sensor = device(vhost, `sensor-${vhost}`, 'devices/all', (id) =>
    ledger.arrive(`${vhost} device`, id),
  )
  sensor.hasSubscribed = true
  return [recorder(vhost, 'archive', ' archive', ledger), sensor]
}
