// Groups stay without a leader while clients publish to queues on all shards: directly, with a delay, and through queues
// whose messages expire. A group comes back only when each client has got on without it.

import { placeQueue } from '../../../shared/placement.ts'
import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { check } from '../violation.ts'
import { AmqpClient } from './amqp-client.ts'
import { removeTags } from './amqp-pipeline.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import { QueueLedger } from './queue-ledger.ts'
import type { Task } from './scheduler.ts'

/** Each group has one. */
const shards = [0, 1, 2]
const patienceMs = 20_000

export function nameOn(shard: number, prefix: string): string {
  for (let number = 0; ; number++)
    if (placeQueue('/', `${prefix}-${number}`, shards.length) === shard)
      return `${prefix}-${number}`
}

interface Target {
  readonly shard: number
  readonly ledger: QueueLedger
  /** A queue on the next shard, whose dead letters come here. */
  readonly source: string
  readonly confirmed: string[]
}

export function createAbsenceClients(cluster: SimCluster): SimClient[] {
  const targets = shards.map((shard) => ({
    shard,
    ledger: new QueueLedger(nameOn(shard, 'target'), false),
    source: nameOn(sourceShardOf(shard), `source-of-${shard}`),
    confirmed: [],
  }))
  const workers = [0, 1, 2].flatMap((index) => [
    new Publisher(cluster, `publisher-${index}`, targets),
    new Visitor(cluster, `visitor-${index}`),
  ])
  cluster.scheduler.start(cluster, loseGroups(cluster, workers))
  return [...workers, ...targets.map((target) => new Consumer(cluster, target))]
}

function sourceShardOf(shard: number): number {
  return (shard + 1) % shards.length
}

function* loseGroups(cluster: SimCluster, workers: readonly Worker[]): Task {
  const { scheduler } = cluster
  const { random } = scheduler
  yield* scheduler.until(() => cluster.hasTraffic)
  for (; cluster.hasTraffic; yield* scheduler.sleep(random.below(1000))) {
    const isMistake = random.chance(0.2)
    for (const group of random.pick([[1], [2], [1, 2]]) as number[]) {
      if (isMistake) cluster.hide(group)
      else cluster.lose(group)
    }
    const wanted = workers.map(({ rounds }) => rounds + 5)
    const stuck = () => workers.find(({ rounds }, index) => rounds < (wanted[index] as number))
    check(
      yield* scheduler.until(() => stuck() === undefined, patienceMs),
      () => `${stuck()?.name} waits for ${stuck()?.missing()} while a group is absent`,
    )
    cluster.lost.clear()
    cluster.hidden.clear()
  }
}

abstract class Worker extends AmqpClient {
  /** How often it has had all its answers. */
  rounds = 0

  protected get isBusy(): boolean {
    return this.cluster.hasTraffic || this.cluster.lost.size + this.cluster.hidden.size > 0
  }

  /** Returns a function that says whether a group has been served all the time since. */
  protected watch(): (group: number) => boolean {
    const { isWhole, losses, leaders } = this.cluster
    const before = [...losses]
    const wasLinked = isWhole && leaders.every(({ peers }) => peers.every(({ link }) => link))
    return (group) => losses[group] === 0 || (wasLinked && losses[group] === before[group])
  }
}

class Publisher extends Worker {
  private readonly targets: readonly Target[]
  private readonly unconfirmed: Map<number, string> = new Map()
  private readonly outcomes: Map<string, (isConfirmed: boolean) => void> = new Map()

  constructor(cluster: SimCluster, name: string, targets: readonly Target[]) {
    super(cluster, name)
    this.targets = targets
  }

  protected *script(): Task {
    const { cluster, random, unconfirmed } = this
    unconfirmed.clear()
    yield* this.logIn()
    yield* this.call('confirm.select')
    this.isPrepared = true
    for (let tag = 0; ; yield* cluster.scheduler.sleep(random.between(1, 60))) {
      if (!this.isBusy) continue
      for (let left = random.between(1, 5); left > 0; left--) this.publishOne(++tag)
      yield* this.waitFor('a confirm', () => unconfirmed.size === 0)
      // It has to pass a fence behind the messages.
      if (random.chance(0.3))
        yield* this.call('exchange.declare', { exchange: 'now', passive: true })
      this.rounds++
    }
  }

  private publishOne(tag: number): void {
    const { random } = this
    const { shard, ledger, source, confirmed } = random.pick(this.targets) as Target
    const body = `${this.name}/${this.connections} ${tag}`
    const [exchange, key, needed] = random.pick([
      ['', ledger.name, shard],
      ['now', ledger.name, shard],
      ['', source, sourceShardOf(shard)],
      ['later', ledger.name, 0],
    ]) as [string, string, number]
    const wasServed = this.watch()
    this.unconfirmed.set(tag, body)
    this.outcomes.set(body, (isConfirmed) => {
      if (isConfirmed) confirmed.push(body)
      else check(!wasServed(needed), () => `${body} is refused, although its group is there`)
    })
    this.publish(exchange, key, body, { headers: { 'x-delay': 50 } })
  }

  protected override takes(method: Incoming): boolean {
    if (method.name !== 'basic.ack' && method.name !== 'basic.nack') return super.takes(method)
    const tag = numberOf(method, 'deliveryTag')
    check(this.unconfirmed.has(tag), () => `${this.name} got a confirm too many`)
    for (const body of removeTags(this.unconfirmed, tag, method.fields['multiple'] === true))
      this.outcomes.get(body)?.(method.name === 'basic.ack')
    return true
  }
}

/** Sends itself a message through a new exclusive queue, on a new channel each time. */
class Visitor extends Worker {
  private wasServed: (group: number) => boolean = () => true

  protected *script(): Task {
    const { cluster, random } = this
    yield* this.logIn()
    this.isPrepared = true
    for (; ; yield* cluster.scheduler.sleep(random.between(1, 100))) {
      if (!this.isBusy) continue
      this.wasServed = this.watch()
      yield* this.call('confirm.select')
      const queue = String((yield* this.call('queue.declare', { exclusive: true })).fields['queue'])
      yield* this.call('queue.bind', { queue, exchange: 'now', routingKey: queue })
      this.publish('now', queue, queue)
      yield* this.next('basic.ack')
      yield* this.call('basic.get', { queue, noAck: true })
      if (random.chance(0.7)) yield* this.call('queue.delete', { queue })
      yield* this.call('channel.close', { replyCode: 200 })
      yield* this.call('channel.open')
      this.rounds++
    }
  }

  /** Its queue may have been placed just before its group was lost. A registry that gives up its node deletes the queue. */
  protected override takes(method: Incoming): boolean {
    if (isDown(method) || method.name === 'basic.nack')
      return this.giveUp(method, !shards.every(this.wasServed))
    if (method.name === 'channel.close' || method.name === 'basic.return')
      return this.giveUp(method, this.cluster.hadLateGateway)
    return super.takes(method)
  }
}

class Consumer extends AmqpClient {
  private readonly target: Target

  constructor(cluster: SimCluster, target: Target) {
    super(cluster, `consumer-of-${target.ledger.name}`)
    this.target = target
  }

  override missing(): string | undefined {
    return super.missing() ?? this.target.ledger.missingOf(this.target.confirmed)
  }

  protected *script(): Task {
    yield* this.logIn()
    if (!this.isPrepared) yield* this.declare()
    yield* this.call('basic.qos', { prefetchCount: 5, global: this.random.chance(0.3) })
    yield* this.call('basic.consume', { queue: this.target.ledger.name })
    this.isPrepared = true
  }

  private *declare(): Task {
    const { ledger, source } = this.target
    const [queue, durable] = [ledger.name, true]
    const dying = {
      'x-message-ttl': 30,
      'x-dead-letter-exchange': 'now',
      'x-dead-letter-routing-key': queue,
    }
    yield* this.call('queue.declare', { queue, durable })
    yield* this.call('queue.declare', { queue: source, durable, arguments: dying })
    for (const [exchange, table] of Object.entries({
      now: {},
      later: { 'x-delayed-exchange': true },
    })) {
      yield* this.call('exchange.declare', { exchange, type: 'direct', durable, arguments: table })
      yield* this.call('queue.bind', { queue, exchange, routingKey: queue })
    }
  }

  protected override takes(method: Incoming): boolean {
    if (isDown(method)) return this.giveUp(method, this.cluster.losses[this.target.shard] !== 0)
    if (method.name !== 'basic.deliver') return super.takes(method)
    this.target.ledger.onSettled(String(method.body), false)
    this.send('basic.ack', { deliveryTag: numberOf(method, 'deliveryTag') })
    return true
  }
}

function isDown({ name, fields }: Incoming): boolean {
  return name === 'channel.close' && String(fields['replyText']).includes(' is down: ')
}
