// A client that keeps changing queues, exchanges and bindings of its own, and predicts each answer of the broker: what
// has been answered must hold, on whichever node the client asks next. If its connection ends before an answer, the
// request may still be carried out at any time, so the client goes on with new names.

import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { check } from '../violation.ts'
import { AmqpClient } from './amqp-client.ts'
import type { Task } from './scheduler.ts'

type Kind = 'queue' | 'exchange'

interface Binding {
  readonly source: string
  readonly destination: string
}

/** What the broker should have. Queues and exchanges have different names, which all end with `suffix`. */
class Model {
  readonly suffix: string
  /** The bodies in each queue. */
  readonly queues: Map<string, Set<string>> = new Map()
  readonly exchanges: Set<string> = new Set()
  bindings: Binding[] = []

  constructor(suffix: string) {
    this.suffix = suffix
  }

  remove(name: string): void {
    this.queues.delete(name)
    this.exchanges.delete(name)
    this.bindings = this.bindings.filter(
      (each) => each.source !== name && each.destination !== name,
    )
  }

  queuesReachedFrom(exchange: string): Set<string>[] {
    const reached = new Set([exchange])
    for (const name of reached)
      for (const { source, destination } of this.bindings)
        if (source === name) reached.add(destination)
    return [...reached].flatMap((name) => this.queues.get(name) ?? [])
  }
}

const notFound = 404

export class Declarer extends AmqpClient {
  private model = new Model(this.name)
  private isInDoubt = false
  private published = 0
  private isReturned = false
  private isChecked = false

  override missing(): string | undefined {
    return super.missing() ?? (this.isChecked ? undefined : 'its last check')
  }

  protected *script(): Task {
    if (this.isInDoubt) this.model = new Model(`${this.name}/${this.connections}`)
    this.isInDoubt = false
    yield* this.logIn()
    yield* this.call('confirm.select')
    this.isPrepared = true
    for (; ; yield* this.cluster.scheduler.sleep(this.random.below(60))) {
      if (this.cluster.hasTraffic || !this.cluster.isWhole) this.isChecked = false
      if (this.isChecked) continue
      const isLast = !this.cluster.hasTraffic
      this.isInDoubt = true
      if (isLast) for (const exchange of this.model.exchanges) yield* this.publishTo(exchange)
      else yield* this.step()
      if (isLast) for (const queue of this.model.queues.keys()) yield* this.empty(queue)
      this.isInDoubt = false
      this.isChecked = isLast
    }
  }

  protected override takes(method: Incoming): boolean {
    if (method.name !== 'basic.return') return method.name !== this.awaited && super.takes(method)
    this.isReturned = true
    return true
  }

  private *step(): Task {
    const { model, random } = this
    const queue = `q${random.below(3)} ${model.suffix}`
    const exchange = `x${random.below(2)} ${model.suffix}`
    const other = `x${random.below(2)} ${model.suffix}`
    const percent = random.below(100)
    if (!model.queues.has(queue)) yield* this.declareQueue(queue)
    else if (!model.exchanges.has(exchange)) yield* this.declareExchange(exchange)
    else if (percent < 35) yield* this.publishTo(exchange)
    else if (percent < 60) yield* this.toggleBinding(exchange, queue)
    else if (percent < 70 && model.exchanges.has(other)) yield* this.toggleBinding(exchange, other)
    else if (percent < 80) yield* this.empty(queue)
    else if (percent < 88) yield* this.purge(queue)
    else if (percent < 96) yield* this.remove('queue', queue)
    else yield* this.remove('exchange', exchange)
  }

  private *declareQueue(queue: string): Task {
    const { random } = this
    if (random.chance(0.3)) yield* this.expectAbsent('queue', queue)
    const table = { 'x-queue-type': random.chance(0.5) ? 'classic' : 'quorum' }
    const reply = yield* this.call('queue.declare', { queue, durable: true, arguments: table })
    check(numberOf(reply, 'messageCount') === 0, () => `the new queue ${queue} has messages`)
    this.model.queues.set(queue, new Set())
  }

  private *declareExchange(exchange: string): Task {
    if (this.random.chance(0.3)) yield* this.expectAbsent('exchange', exchange)
    const type = this.random.pick(['direct', 'topic', 'fanout']) as string
    yield* this.call('exchange.declare', { exchange, type, durable: true })
    this.model.exchanges.add(exchange)
  }

  private *remove(kind: Kind, name: string): Task {
    yield* this.call(`${kind}.delete`, { [kind]: name })
    this.model.remove(name)
  }

  private *purge(queue: string): Task {
    yield* this.call('queue.purge', { queue })
    this.model.queues.get(queue)?.clear()
  }

  private *expectAbsent(kind: Kind, name: string): Task {
    this.send(`${kind}.declare`, { [kind]: name, passive: true })
    const code = numberOf(yield* this.next('channel.close'), 'replyCode')
    check(code === notFound, () => `${this.name} got the code ${code} for what it has not declared`)
    this.send('channel.close-ok')
    yield* this.call('channel.open')
    yield* this.call('confirm.select')
  }

  private *toggleBinding(source: string, destination: string): Task {
    const { model } = this
    const index = model.bindings.findIndex(
      (each) => each.source === source && each.destination === destination,
    )
    const verb = index < 0 ? 'bind' : 'unbind'
    if (model.queues.has(destination))
      yield* this.call(`queue.${verb}`, { queue: destination, exchange: source, routingKey: 'key' })
    else yield* this.call(`exchange.${verb}`, { source, destination, routingKey: 'key' })
    if (index < 0) model.bindings.push({ source, destination })
    else model.bindings.splice(index, 1)
  }

  private *publishTo(exchange: string): Task {
    const body = `${this.name} ${++this.published}`
    const reached = this.model.queuesReachedFrom(exchange)
    this.isReturned = false
    this.publish(exchange, 'key', body)
    yield* this.next('basic.ack')
    check(
      this.isReturned === (reached.length === 0),
      () => `${body} should reach ${reached.length} queues, but the broker thinks otherwise`,
    )
    for (const bodies of reached) bodies.add(body)
  }

  /** A crash may have doubled some messages. The purge is needed since acknowledgements have no answer. */
  private *empty(queue: string): Task {
    const expected = this.model.queues.get(queue) as Set<string>
    const found = new Set<string>()
    for (;;) {
      const reply = yield* this.call('basic.get', { queue })
      if (reply.name === 'basic.get-empty') break
      found.add(String(reply.body))
      this.send('basic.ack', { deliveryTag: numberOf(reply, 'deliveryTag') })
    }
    const wrong = [...found.symmetricDifference(expected)]
    check(wrong.length === 0, () => `${queue} has ${[...found]} instead of ${[...expected]}`)
    yield* this.purge(queue)
  }
}
