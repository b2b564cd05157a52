// Handles SUBSCRIBE, UNSUBSCRIBE, ACK and NACK, and the queues that belong to subscriptions.

import { Outcome } from '../../../shared/bus/wire.ts'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import { keepNewest } from '../../../shared/keep-newest.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { EMPTY_TABLE } from '../../../shared/message/value.ts'
import { registryShard } from '../../../shared/placement.ts'
import { subscriptionPart } from '../../bus/subscription-part.ts'
import type { Frame } from '../codec/frame.ts'

import { Header, headerName } from '../codec/header-name.ts'
import type { Destination } from '../mapping/destination.ts'
import { parseDestination, routeOf } from '../mapping/destination.ts'
import type { Failure } from '../mapping/failure.ts'
import {
  duplicateSubscription,
  invalidHeader,
  largePrefetch,
  longSubscriptionId,
  missingDestination,
  missingHeader,
  missingIdForDurable,
  missingSubscriptionId,
  noSubscription,
  noSubscriptionForMessage,
  preconditionFailed,
  processingError,
  refusal,
  reservedSubscriptionId,
  selectorRefused,
  subscriptionCancelled,
  wrongDestination,
} from '../mapping/failure.ts'
import type { QueuePlan } from '../mapping/queue-headers.ts'
import {
  consumerArguments,
  isDurable,
  planNamedQueue,
  planSubscriptionQueue,
} from '../mapping/queue-headers.ts'
import type { StompClient } from './client.ts'
import type { AckMode, SubscriptionFacts, SubscriptionOwner } from './subscription.ts'
import { Subscription } from './subscription.ts'

/** Called at the end, with a failure if something was refused. */
export type Done = (failure: Failure | undefined) => void

interface Plan {
  readonly facts: SubscriptionFacts
  /** The queue to declare first. Undefined if the queue must exist already. */
  readonly declare: QueuePlan | undefined
  readonly queue: string
  readonly prefetch: number
  readonly arguments: FieldTable
}

/** A queue that a connection has forgotten is declared again by its next SEND. */
const declaredKept = 10_000

export class Subscriptions implements SubscriptionOwner {
  private readonly client: StompClient
  private readonly byTag: Map<string, Subscription>
  /** Subscriptions that have ended, but have deliveries that may still be acknowledged. */
  private readonly endedWithUnacked: Set<Subscription>
  /** Queues that this connection has declared. Once is enough. */
  private readonly declared: Set<string>
  /** The queues that `/temp-queue` names stand for, by the client's name. */
  private readonly temporary: Map<string, string>
  // The subscription whose message was acknowledged last. The next ACK is probably for the same
  // one.
  private recent: Subscription | undefined

  constructor(client: StompClient) {
    this.client = client
    this.byTag = new Map()
    this.endedWithUnacked = new Set()
    this.declared = new Set()
    this.temporary = new Map()
    this.recent = undefined
    client.describeSubscriptions = (range) =>
      subscriptionPart(this.byTag.values(), range, ({ facts, queue }) => {
        const { ackMode, destinationText: destination, id } = facts
        return { id, destination, ackMode, queue }
      })
  }

  subscribe(frame: Frame, done: Done): void {
    const plan = this.plan(frame)
    if ('message' in plan) {
      done(plan)
      return
    }
    if (this.byTag.has(plan.facts.tag)) {
      done(duplicateSubscription(plan.facts.tag))
      return
    }
    const { declare } = plan
    if (declare === undefined) this.consume(plan, plan.queue, done)
    else
      this.ifBindable(plan, declare, done, () =>
        this.declare(declare, done, (queue) => this.bind(plan, queue, done)),
      )
  }

  unsubscribe(frame: Frame, done: Done): void {
    const named = tagOf(frame, 'UNSUBSCRIBE')
    if ('message' in named) {
      done(named)
      return
    }
    const durable = isDurable(frame)
    if (durable && frame.find(Header.id) < 0) {
      done(missingIdForDurable())
      return
    }
    const subscription = this.byTag.get(named.tag)
    if (subscription === undefined || subscription.cancelling) {
      done(noSubscription(named.description))
      return
    }
    subscription.cancelling = true
    const { channel, consumer, shard } = subscription
    this.client.request(shard, { op: 'cancel', channel: channel.slot, consumer }, () => {
      this.forget(subscription)
      if (durable && subscription.facts.destination.kind === 'topic')
        this.deleteQueue(subscription.queue, done)
      else done(undefined)
    })
  }

  // HOT: once per ACK or NACK
  /** Settles the delivery that an ACK or NACK names. */
  settle(frame: Frame, command: 'ACK' | 'NACK'): Failure | undefined {
    const header = this.client.version === '1.2' ? Header.id : Header.messageId
    const place = frame.find(header)
    if (place < 0) return missingHeader(command, headerName(header))
    let outcome: number = Outcome.complete
    if (command === 'NACK') {
      const requeue = frame.flag(Header.requeue) ?? this.client.settings.nackRequeues
      outcome = requeue ? Outcome.handBack : Outcome.discard
    }
    const { recent } = this
    if (recent !== undefined && frame.escaped[place] === 0) {
      const tag = tagBehind(frame, place, recent.writer.idPrefix)
      if (tag >= 0 && recent.settle(tag, outcome)) {
        if (recent.unacked.live === 0 && this.endedWithUnacked.size > 0) this.closeSettled()
        return undefined
      }
    }
    return this.settleByText(frame.valueAt(place), command, headerName(header), outcome)
  }

  /**
   * Declares the queue of a /queue destination. True if this connection has done so before.
   * Otherwise `done` is called, now or later.
   */
  ensureQueue(frame: Frame, name: string, done: Done): boolean {
    if (this.declared.has(name)) return true
    const plan = planNamedQueue(frame, name)
    if ('message' in plan) done(plan)
    else this.declare(plan, done, () => done(undefined))
    return false
  }

  /** Returns whether this connection took the queue for declared. */
  forgetQueue(name: string): boolean {
    return this.declared.delete(name)
  }

  /**
   * The queue that a temporary name stands for. Undefined if it has to be declared first; `done` is
   * called then.
   */
  temporaryQueue(id: string, done: Done): string | undefined {
    const known = this.temporary.get(id)
    if (known !== undefined) return known
    const path = `/temp-queue/${id}`
    const facts: SubscriptionFacts = {
      tag: `T_${path}`,
      id: path,
      name: path,
      description: `id='${path}'`,
      destination: { kind: 'temp-queue', name: id },
      destinationText: path,
      ackMode: 'auto',
    }
    const declare = {
      queue: '',
      durable: false,
      exclusive: true,
      autoDelete: true,
      arguments: EMPTY_TABLE,
    }
    const plan = { facts, declare, queue: '', prefetch: 0, arguments: EMPTY_TABLE }
    this.declare(declare, done, (queue) => {
      this.temporary.set(id, queue)
      this.consume(plan, queue, done)
    })
    return undefined
  }

  /** For SubscriptionOwner. */
  onServerCancelled(subscription: Subscription): void {
    const { client } = this
    if (client.bus.closed || this.byTag.get(subscription.facts.tag) !== subscription) return
    const { description, name } = subscription.facts
    this.declared.delete(subscription.queue)
    client.fail(subscriptionCancelled(name, description))
    // A cancel request that is on its way still names the consumer. Its answer removes it.
    if (!subscription.cancelling) this.forget(subscription)
  }

  private plan(frame: Frame): Plan | Failure {
    const named = tagOf(frame, 'SUBSCRIBE')
    if (isDurable(frame) && frame.find(Header.id) < 0) return missingIdForDurable()
    const text = frame.text(Header.destination)
    if (text === undefined) return missingDestination('SUBSCRIBE')
    const destination = parseDestination(text)
    if ('message' in destination) return destination
    if (destination.kind === 'temp-queue') return wrongDestination(text, 'SUBSCRIBE')
    if ('message' in named) return named
    if (frame.find(Header.selector) >= 0) return selectorRefused()
    const ackMode = frame.text(Header.ack) ?? 'auto'
    if (!isAckMode(ackMode)) return processingError(`the ack mode '${ackMode}' is unknown`)
    const found = consumerArguments(frame)
    if ('message' in found) return found
    const declare = planDeclare(frame, destination)
    if (declare !== undefined && 'message' in declare) return declare
    const prefetch = frame.find(Header.prefetchCount) < 0 ? 0 : readPrefetch(frame)
    if (prefetch < 0) return processingError('the prefetch-count is no number')
    const { prefetchMax } = this.client.settings
    if (prefetch > prefetchMax) return largePrefetch(prefetch, prefetchMax)
    return {
      facts: { ...named, id: frame.text(Header.id), destination, destinationText: text, ackMode },
      declare,
      queue: 'name' in destination ? destination.name : '',
      prefetch,
      arguments: found,
    }
  }

  /** A queue that outlasts the connection would be left behind if its binding were refused. */
  private ifBindable(
    plan: Plan,
    { exclusive, queue }: QueuePlan,
    done: Done,
    next: () => void,
  ): void {
    const { client } = this
    const { exchange, key } = routeOf(plan.facts.destination, client.settings.topicExchange)
    if (exclusive || exchange === '') return next()
    const questions = [{ kind: 'binding', exchange, queue, key }] as const
    const op = { op: 'checkAccess', connection: client.bus.slot, questions } as const
    client.request(registryShard, op, (reply) => {
      const error = reply.error ?? reply.refused[0]
      if (error) done(refusal(error))
      else next()
    })
  }

  private declare(plan: QueuePlan, done: Done, next: (queue: string) => void): void {
    const { client } = this
    const op = {
      op: 'queueDeclare',
      connection: client.bus.slot,
      passive: false,
      ...plan,
    } as const
    client.request(registryShard, op, (reply) => {
      if (reply.error !== undefined) {
        done(refusal(reply.error))
        return
      }
      this.declared.add(reply.queue)
      keepNewest(this.declared, declaredKept)
      next(reply.queue)
    })
  }

  private bind(plan: Plan, queue: string, done: Done): void {
    const { client } = this
    const route = routeOf(plan.facts.destination, client.settings.topicExchange)
    if (route.exchange === '') {
      this.consume(plan, queue, done)
      return
    }
    const op = {
      op: 'queueBind',
      connection: client.bus.slot,
      queue,
      exchange: route.exchange,
      routingKey: route.key,
      arguments: EMPTY_TABLE,
    } as const
    client.request(registryShard, op, (reply) => {
      if (reply.error !== undefined) done(refusal(reply.error))
      else this.consume(plan, queue, done)
    })
  }

  private consume(plan: Plan, queue: string, done: Done): void {
    const { client } = this
    const { bus } = client
    const { facts } = plan
    const shard = bus.shardOf(queue)
    const subscription = new Subscription(client, this, facts, queue, shard)
    this.byTag.set(facts.tag, subscription)
    const op = {
      op: 'consume',
      channel: subscription.channel.slot,
      consumer: subscription.consumer,
      queue,
      tag: facts.tag,
      noAck: facts.ackMode === 'auto',
      exclusive: false,
      prefetch: plan.prefetch,
      arguments: plan.arguments,
    } as const
    client.request(shard, op, (reply) => {
      if (reply.error === undefined) {
        this.recent = subscription
        done(undefined)
        return
      }
      this.forget(subscription)
      if (reply.error.isElsewhere) this.consume(plan, queue, done)
      else done(refusal(reply.error))
    })
  }

  private deleteQueue(queue: string, done: Done): void {
    const { client } = this
    const op = {
      op: 'queueDelete',
      connection: client.bus.slot,
      queue,
      ifUnused: false,
      ifEmpty: false,
    } as const
    this.declared.delete(queue)
    client.request(registryShard, op, (reply) =>
      done(reply.error === undefined ? undefined : refusal(reply.error)),
    )
  }

  // Forgets a subscription whose consumer has ended. Its deliveries may be acknowledged as long as
  // the connection lasts.
  private forget(subscription: Subscription): void {
    const { channel, consumer, facts } = subscription
    if (this.byTag.get(facts.tag) === subscription) this.byTag.delete(facts.tag)
    channel.removeConsumer(consumer)
    if (subscription.unacked.live > 0) this.endedWithUnacked.add(subscription)
    else this.closeChannel(subscription)
  }

  private closeSettled(): void {
    for (const subscription of this.endedWithUnacked)
      if (subscription.unacked.live === 0) this.closeChannel(subscription)
  }

  private closeChannel(subscription: Subscription): void {
    if (this.recent === subscription) this.recent = undefined
    this.endedWithUnacked.delete(subscription)
    // Its last acknowledgements may still wait for room in the ring, and a close would drop them.
    this.client.bus.whenSent(() => subscription.channel.close(() => undefined))
  }

  private settleByText(
    text: string,
    command: string,
    header: string,
    outcome: number,
  ): Failure | undefined {
    const parts = /^(.*)@@(session-[^@]*)@@(\d{1,16})$/s.exec(text)
    const [, subscriptionTag = '', client, digits] = parts ?? []
    if (client !== this.client.id) return invalidHeader(command, header)
    const tag = Number(digits)
    let known = false
    for (const subscription of this.candidates(subscriptionTag)) {
      known = true
      if (!subscription.settle(tag, outcome)) continue
      this.recent = subscription
      this.closeSettled()
      return undefined
    }
    if (!known) return noSubscriptionForMessage(text)
    return preconditionFailed(`unknown delivery tag ${tag}`)
  }

  private *candidates(tag: string): Generator<Subscription> {
    const present = this.byTag.get(tag)
    if (present !== undefined) yield present
    for (const subscription of this.endedWithUnacked) {
      if (subscription.facts.tag === tag) yield subscription
    }
  }
}

function planDeclare(frame: Frame, destination: Destination): QueuePlan | Failure | undefined {
  if (destination.kind === 'queue') return planNamedQueue(frame, destination.name)
  if (destination.kind === 'topic' || destination.kind === 'exchange')
    return planSubscriptionQueue(frame, destination)
  return undefined
}

/** Each MESSAGE has the id up to three times, and the window of a connection does not count that. */
const idBytesMax = 512

// The name of a subscription: its id, or without one its destination.
function tagOf(
  frame: Frame,
  command: string,
): { readonly tag: string; readonly name: string; readonly description: string } | Failure {
  const id = frame.text(Header.id)
  if (id !== undefined) {
    if (id.startsWith('/temp-queue/')) return reservedSubscriptionId(command)
    if (utf8Size(id) > idBytesMax) return longSubscriptionId(command, idBytesMax)
    return { tag: `T_${id}`, name: id, description: `id='${id}'` }
  }
  const destination = frame.text(Header.destination)
  if (destination === undefined) return missingSubscriptionId()
  const description = `destination='${destination}'`
  return { tag: `Q_${destination}`, name: destination, description }
}

function isAckMode(text: string): text is AckMode {
  return text === 'auto' || text === 'client' || text === 'client-individual'
}

function readPrefetch(frame: Frame): number {
  const text = frame.text(Header.prefetchCount)?.trim() ?? ''
  return /^\d{1,15}$/.test(text) ? Number(text) : -1
}

// Reads the number that follows `prefix` in a header's value, -1 if the value does not begin so.
function tagBehind(frame: Frame, place: number, prefix: Uint8Array): number {
  const { bytes, at } = frame
  const from = at + (frame.valueFrom[place] as number)
  const to = at + (frame.valueTo[place] as number)
  const size = prefix.length
  if (to - from <= size || to - from > size + 15) return -1
  // Compared from the end, since the ids of subscriptions differ there.
  for (let i = size - 1; i >= 0; i--) if (bytes[from + i] !== prefix[i]) return -1
  let tag = 0
  for (let i = from + size; i < to; i++) {
    const digit = (bytes[i] as number) - 0x30
    if (digit < 0 || digit > 9) return -1
    tag = tag * 10 + digit
  }
  return tag
}
