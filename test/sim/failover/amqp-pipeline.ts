// Publishers, a fanout exchange, and queues of several kinds with their consumers. Each confirmed message has to come
// out of each queue. As long as there are only orderly hand-overs, the clients must notice nothing but a pause.

import type { FieldTable } from '../../support/amqp-wire.ts'
import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { check } from '../violation.ts'
import { AmqpClient } from './amqp-client.ts'
import { Amqp10Consumer } from './amqp10-consumer.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import { QueueLedger } from './queue-ledger.ts'
import type { Task } from './scheduler.ts'

const quorum = { 'x-queue-type': 'quorum', 'x-delivery-limit': 1000 }
const queueArguments = {
  classic: {},
  priority: { 'x-max-priority': 3 },
  quorum,
  'single-active': { ...quorum, 'x-single-active-consumer': true },
  stream: { 'x-queue-type': 'stream' },
  'dead-letters': quorum,
  deduplicating: { ...quorum, 'x-message-deduplication': true, 'x-cache-size': 100_000 },
  retrying: {
    ...quorum,
    'x-delayed-retry-type': 'returned',
    'x-delayed-retry-min': 20,
    'x-delayed-retry-max': 50,
  },
} satisfies Record<string, FieldTable>
type Kind = keyof typeof queueArguments

interface Pipeline {
  readonly exchange: string
  readonly isDelayed: boolean
  /** Each message has a delivery time. */
  readonly isScheduled: boolean
  readonly confirmed: string[]
}

export function createPipeline(cluster: SimCluster): SimClient[] {
  const { random } = cluster.scheduler
  const pipeline = {
    exchange: `exchange-${random.below(100)}`,
    isDelayed: random.chance(0.2),
    isScheduled: random.chance(0.3),
    confirmed: [],
  }
  const clients: SimClient[] = [0, 1].map(
    (index) => new Publisher(cluster, `publisher-${index}`, pipeline),
  )
  for (let left = random.between(1, 4); left > 0; left--) {
    const kind = random.pick(Object.keys(queueArguments)) as Kind
    const queue = new QueueLedger(`${kind}-${left}`, !pipeline.isScheduled)
    for (let count = kind === 'stream' ? 1 : random.between(1, 2); count > 0; count--)
      queue.consumers.push(
        new Consumer(cluster, `consumer-${count}-of-${queue.name}`, pipeline, queue, kind),
      )
    if (kind !== 'stream' && random.chance(0.4))
      queue.consumers.push(new Amqp10Consumer(cluster, queue))
    clients.push(...queue.consumers)
  }
  return clients
}

class Publisher extends AmqpClient {
  private readonly pipeline: Pipeline
  private readonly isTransactional = this.random.chance(0.25)
  /** By their delivery tags. */
  private readonly unconfirmed: Map<number, string> = new Map()

  constructor(cluster: SimCluster, name: string, pipeline: Pipeline) {
    super(cluster, name)
    this.pipeline = pipeline
  }

  override missing(): string | undefined {
    return super.missing() ?? (this.unconfirmed.size > 0 ? 'a confirm' : undefined)
  }

  protected *script(): Task {
    const { cluster, random, unconfirmed } = this
    const { exchange, isDelayed, isScheduled } = this.pipeline
    unconfirmed.clear()
    yield* this.logIn()
    yield* this.call(this.isTransactional ? 'tx.select' : 'confirm.select')
    this.isPrepared = true
    for (let tag = 0; ; yield* cluster.scheduler.sleep(random.between(1, 60))) {
      if (cluster.hasTraffic && unconfirmed.size < 20) {
        const body = `${this.name}/${this.connections} ${++tag}`
        unconfirmed.set(tag, body)
        const time = BigInt(Math.ceil(cluster.scheduler.wall()) + 300)
        const headers = {
          'x-deduplication-header': body,
          ...(isDelayed && { 'x-delay': 50 }),
          ...(isScheduled && { 'x-opt-delivery-time': time }),
        }
        this.publish(exchange, '', body.padEnd(random.chance(0.02) ? 30_000 : (tag % 2) * 300), {
          headers,
          mandatory: !isDelayed,
        })
      }
      if (!this.isTransactional || unconfirmed.size === 0 || random.chance(0.6)) continue
      yield* this.call('tx.commit')
      this.confirm(tag, true)
    }
  }

  protected override takes(method: Incoming): boolean {
    if (method.name !== 'basic.ack') return super.takes(method)
    this.confirm(numberOf(method, 'deliveryTag'), method.fields['multiple'] === true)
    return true
  }

  private confirm(tag: number, multiple: boolean): void {
    check(this.unconfirmed.has(tag), () => `${this.name} got a confirm too many`)
    this.pipeline.confirmed.push(...removeTags(this.unconfirmed, tag, multiple))
  }
}

class Consumer extends AmqpClient {
  private readonly pipeline: Pipeline
  private readonly queue: QueueLedger
  private readonly kind: Kind
  private readonly prefetch = this.random.between(1, 12)
  private readonly unsettled: Map<number, string> = new Map()

  constructor(
    cluster: SimCluster,
    name: string,
    pipeline: Pipeline,
    queue: QueueLedger,
    kind: Kind,
  ) {
    super(cluster, name)
    this.pipeline = pipeline
    this.queue = queue
    this.kind = kind
  }

  override missing(): string | undefined {
    return super.missing() ?? this.queue.missingOf(this.pipeline.confirmed)
  }

  protected *script(): Task {
    const { random, queue } = this
    this.unsettled.clear()
    yield* this.logIn()
    if (!this.isPrepared) yield* this.declare()
    yield* this.call('basic.qos', {
      prefetchCount: this.prefetch,
      global: this.kind === 'classic' && random.chance(0.3),
    })
    yield* this.call('basic.consume', {
      queue: queue.name,
      arguments: this.kind === 'stream' ? { 'x-stream-offset': 'first' } : {},
    })
    this.isPrepared = true
    for (; ; yield) if (random.chance(0.2)) this.settleSome()
  }

  protected override takes(method: Incoming): boolean {
    if (method.name !== 'basic.deliver') return super.takes(method)
    const { queue, name, unsettled } = this
    const body = String(method.body).trimEnd()
    unsettled.set(numberOf(method, 'deliveryTag'), body)
    const { isOrderly } = this.cluster
    check(
      unsettled.size <= this.prefetch || !isOrderly || this.kind === 'stream',
      () => `${name} has more than its prefetch`,
    )
    if (this.kind === 'deduplicating' && method.fields['redelivered'] === false)
      queue.onFirstDelivery(body)
    queue.onDelivery(body, isOrderly)
    return true
  }

  private *declare(): Task {
    const { exchange, isDelayed } = this.pipeline
    const { kind } = this
    const { name } = this.queue
    const source = kind === 'dead-letters' ? `source-of-${name}` : name
    yield* this.call('exchange.declare', {
      exchange,
      type: 'fanout',
      durable: true,
      arguments: isDelayed ? { 'x-delayed-exchange': true } : {},
    })
    yield* this.declareQueue(name, queueArguments[kind])
    if (source !== name) {
      yield* this.declareQueue(source, {
        ...quorum,
        'x-message-ttl': 30,
        'x-overflow': 'reject-publish',
        'x-dead-letter-strategy': 'at-least-once',
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': name,
      })
    }
    yield* this.call('queue.bind', { queue: source, exchange })
  }

  private *declareQueue(queue: string, table: FieldTable): Task {
    yield* this.call('queue.declare', { queue, durable: true, arguments: table })
  }

  private settleSome(): void {
    const { random, queue, unsettled } = this
    const deliveryTag = random.pick([...unsettled.keys()])
    if (deliveryTag === undefined) return
    const [multiple, requeue] = [random.chance(0.3), this.kind !== 'stream' && random.chance(0.15)]
    for (const body of removeTags(unsettled, deliveryTag, multiple)) queue.onSettled(body, requeue)
    if (requeue) this.send('basic.nack', { deliveryTag, multiple, requeue })
    else this.send('basic.ack', { deliveryTag, multiple })
  }
}

/** Returns the bodies of the messages that an acknowledgement stands for. */
export function removeTags(bodies: Map<number, string>, tag: number, multiple: boolean): string[] {
  return [...bodies].flatMap(([each, body]) =>
    (each === tag || (multiple && each < tag)) && bodies.delete(each) ? body : [],
  )
}
