// Handles SUBSCRIBE and UNSUBSCRIBE. Subscriptions of QoS 0 are served by the gateway thread
// (qos0-delivery.ts). Those above are bindings of the session's queue, and shared ones are bindings
// of a queue with several consumers.

import type { AccessQuestion } from '../../../shared/bus/control.ts'
import { forAll } from '../../../shared/countdown.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { isFilter } from '../../../shared/message/mqtt-topic.ts'
import { registryShard } from '../../../shared/placement.ts'
import { chargeMemory } from '../../bus/connection-allowance.ts'
import { Reason } from '../codec/constants.ts'
import type { FilterPacket, RequestedFilter } from '../codec/filter-packet.ts'
import { codeOf } from '../mapping/refusal-code.ts'
import { isOwnTopic, sessionQueue, sharedParts, sharedQueue } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import type { Outbound } from './outbound.ts'
import type { Qos0Delivery } from './qos0-delivery.ts'
import { bindQueue, declareQueue } from './queue-requests.ts'
import type { RetainedFeed } from './retained-feed.ts'
import { inBatches, inSequence } from './sequence.ts'
import type { SessionRecord } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import type { Subscription } from './subscription.ts'
import { levelsMax, memoryOf } from './subscription.ts'
import { checkStillReadable, isDirect, questionsFor } from './subscription-access.ts'

/** What the connection does when subscriptions change. */
export interface SubscribingOwner {
  /** A SUBSCRIBE has come. */
  beforeChange(): void
  /** A SUBSCRIBE or UNSUBSCRIBE with these filters is answered when `done` is called. */
  onChanged(names: readonly string[], done: () => void): void
  /** A queue that outlasts the connection is about to be declared for the session, when `done` is called. */
  beforeQueue(done: () => void): void
  /** The session has a queue from now on. `done` is called when that is on disk. */
  onQueue(done: () => void): void
  /** The session is no member of this shared subscription any more. */
  onSharedLeft(subscription: Subscription, done: () => void): void
}

type Reply = (reason: number) => void

/** What the client asks for: a subscription, or the reason to refuse it. */
type Requested = Subscription | number

/** What the filters of a SUBSCRIBE have led to so far. */
interface Results {
  readonly reasons: number[]
  /** The subscriptions that get retained messages after the SUBACK. */
  readonly withRetained: Subscription[]
  hasTooManyLevels?: true
}

const noFilters: readonly string[] = []

/** A missing exchange is refused in the same way as a queue that has just been deleted, so the attempts have to end. */
const joinAttemptsMax = 10

export class Subscribing {
  private readonly client: Client
  private readonly qos0: Qos0Delivery
  private readonly outbound: Outbound
  private readonly retained: RetainedFeed
  private readonly rows: SessionRows
  private readonly owner: SubscribingOwner
  /** Whether the session's queue is declared and consumed. */
  private hasQueue: boolean
  /** An earlier connection has ended while it declared the queue, so this one has to declare the same. */
  private mayHaveDurableQueue = false
  /** Filters of the current SUBSCRIBE that the gateway thread has subscribed to in advance. */
  private prepared: readonly string[]
  private isClosed = false
  private isSubscribing = false

  constructor(
    client: Client,
    qos0: Qos0Delivery,
    outbound: Outbound,
    retained: RetainedFeed,
    rows: SessionRows,
    owner: SubscribingOwner,
  ) {
    this.client = client
    this.qos0 = qos0
    this.outbound = outbound
    this.retained = retained
    this.rows = rows
    this.owner = owner
    this.hasQueue = false
    this.prepared = noFilters
  }

  /** Handles a SUBSCRIBE. No further packet is read before its SUBACK. */
  subscribe(packet: FilterPacket, bridge: boolean): void {
    const { client } = this
    const names: string[] = []
    const read = (filter: RequestedFilter): Requested => {
      names.push(filter.name)
      return readRequested(filter, packet.subscriptionId, bridge)
    }
    const results: Results = { reasons: [], withRetained: [] }
    this.isSubscribing = true
    this.owner.beforeChange()
    const answered = client.bus.awaiting(() => {
      const { reasons, withRetained } = results
      this.isSubscribing = false
      if (!client.live) return
      const codes = client.isV5 ? reasons : reasons.map((reason) => Math.min(reason, 0x80))
      client.send({ cmd: 'suback', messageId: packet.messageId, granted: [...codes] })
      const { disconnectOnUnauthorized } = client.settings
      if (disconnectOnUnauthorized && reasons.includes(Reason.notAuthorized)) {
        client.owner.disconnect(Reason.notAuthorized, 'may not subscribe there')
        return
      }
      this.recheck()
      if (results.hasTooManyLevels) {
        const reason = `the filters of a session may have ${levelsMax} levels together`
        client.host.log.warn('MQTT subscriptions are refused', {
          client_id: client.session,
          reason,
        })
      }
      inBatches(client, withRetained, (batch, next) => {
        if (!client.live) return
        for (const each of batch)
          if (client.subscriptions.byName.has(each.name)) this.retained.add(each)
        next()
      })
    })
    inBatches(
      client,
      packet.filters,
      (batch, next) => this.addBatch(batch.map(read), results, next),
      () => this.owner.onChanged(names, answered),
    )
  }

  /** Handles an UNSUBSCRIBE. No further packet is read before its UNSUBACK. */
  unsubscribe(packet: FilterPacket): void {
    const { client } = this
    const names: string[] = []
    const reasons: number[] = []
    const answered = client.bus.awaiting(() => {
      if (!client.live) return
      const granted = client.isV5 ? reasons : []
      client.send({ cmd: 'unsuback', messageId: packet.messageId, granted })
    })
    const remove = ({ name }: RequestedFilter, next: () => void): void =>
      this.remove(name, (reason) => {
        names.push(name)
        reasons.push(reason)
        next()
      })
    const removeBatch = (batch: readonly RequestedFilter[], next: () => void): void => {
      if (!this.isClosed) inSequence(batch, remove, next)
    }
    inBatches(client, packet.filters, removeBatch, () => this.owner.onChanged(names, answered))
  }

  /**
   * Restores the subscriptions of an earlier connection. `done` is called when they are in effect.
   */
  resume(subscriptions: readonly Subscription[], record: SessionRecord, done: () => void): void {
    const { client } = this
    this.hasQueue = record.queue
    this.mayHaveDurableQueue = record.mayHaveQueue === true
    const restore = (batch: readonly Subscription[], next: () => void): void => {
      const bytes = batch.reduce((sum, each) => sum + memoryOf(each), 0)
      // Nothing would remove what is added after the connection's end.
      if (this.isClosed || !chargeMemory(client.bus, bytes)) return
      for (const each of batch) client.subscriptions.add(each)
      const direct = batch.filter(({ qos, shared }) => shared === undefined && qos === 0)
      forAll(direct, (each, added) => this.qos0.add(client, each, added), next)
    }
    inBatches(client, subscriptions, restore, done)
  }

  /** Begins to consume the queues of the session, after its CONNACK. */
  consume(): void {
    const { client, outbound } = this
    this.recheck()
    if (this.hasQueue) {
      outbound.consume(sessionQueue(client.session), undefined, (error) => {
        if (error !== undefined)
          client.owner.disconnect(Reason.notAuthorized, 'may not read its session’s queue')
      })
    }
    for (const each of client.subscriptions.byName.values()) {
      if (each.shared === undefined) continue
      // The subscription would stay silent when its queue is back.
      this.addShared(each, (code) => {
        if (code === Reason.implementationSpecific)
          client.owner.disconnect(code, 'the queue of a shared subscription is down')
      })
    }
  }

  /**
   * Disconnects a client whose user may no longer read one of its subscriptions. This waits for the end of a CONNECT
   * or SUBSCRIBE, which may still add what the earlier permissions have allowed.
   */
  recheck(): void {
    const { client } = this
    if (!client.isAccessInDoubt || !client.live || this.isSubscribing) return
    client.isAccessInDoubt = false
    checkStillReadable(client, [...client.subscriptions.byName.values()], (refusal) => {
      if (refusal !== undefined) client.owner.disconnect(Reason.notAuthorized, refusal.text)
    })
  }

  /** The connection ends. Removes its subscriptions from the gateway thread. */
  close(): void {
    this.isClosed = true
    this.unprepare()
    this.qos0.removeAll(this.client)
  }

  /** The session ends. Stops consuming the queues of its shared subscriptions. */
  cancelAllShared(done: () => void): void {
    const subscriptions = [...this.client.subscriptions.byName.values()]
    const queues = subscriptions.flatMap(({ shared }) => (shared ? sharedQueue(shared) : []))
    inSequence(queues, (queue, next) => this.outbound.cancel(queue, next), done)
  }

  private addBatch(asked: readonly Requested[], results: Results, done: () => void): void {
    if (this.isClosed) return
    // The gateway subscribes at once, while the shards are asked for permission. So the client also
    // gets the messages that are published meanwhile.
    this.prepare(asked)
    this.checkAll(asked, (checked) =>
      inSequence(
        checked,
        (each, next) => this.addChecked(each, results, next),
        () => {
          this.unprepare()
          done()
        },
      ),
    )
  }

  /**
   * Subscribes the gateway thread to the QoS 0 filters that the client asks for, before it has
   * them.
   */
  private prepare(asked: readonly Requested[]): void {
    this.prepared = asked.flatMap((each) => {
      if (typeof each === 'number' || !isDirect(each)) return []
      return this.client.subscriptions.hasRoomFor(each) ? each.filter : []
    })
    for (const filter of this.prepared) this.qos0.bindAhead(filter)
  }

  /** Takes back what `prepare` has done. Filters that the client has got by now stay subscribed. */
  private unprepare(): void {
    for (const filter of this.prepared) this.qos0.unbindAhead(filter)
    this.prepared = noFilters
  }

  /**
   * Replaces each subscription that is not permitted by the reason. For subscriptions with a
   * queue, permissions are checked when the queue is declared and bound.
   */
  private checkAll(
    asked: readonly Requested[],
    done: (checked: readonly Requested[]) => void,
  ): void {
    const { client } = this
    const questions: AccessQuestion[] = []
    const from: number[] = []
    for (const each of asked) {
      from.push(questions.length)
      if (typeof each === 'number') continue
      if (isDirect(each) || isOwnTopic(each.name) || each.shared !== undefined) {
        questions.push(...questionsFor(client, each))
      } else if (client.durable && !this.hasQueue) {
        // The record will name the queue before it is declared, and the node deletes what a record names.
        questions.push({ kind: 'queue', name: sessionQueue(client.session), access: 'configure' })
      }
    }
    from.push(questions.length)
    if (questions.length === 0) return done(asked)
    const op = { op: 'checkAccess', connection: client.bus.slot, questions } as const
    client.bus.requestMeanwhile(registryShard, op, (reply) => {
      const refused = reply.error === undefined ? reply.refused : questions.map(() => reply.error)
      done(
        asked.map((each, i) => {
          if (typeof each === 'number') return each
          const first = refused.slice(from[i], from[i + 1]).find((error) => error !== null)
          return first === undefined || first === null ? each : codeOf(first)
        }),
      )
    })
  }

  private addChecked(checked: Requested, results: Results, done: () => void): void {
    const { reasons, withRetained } = results
    if (typeof checked === 'number') {
      reasons.push(checked)
      return done()
    }
    if (this.isClosed) return
    if (!this.client.subscriptions.hasRoomFor(checked)) {
      results.hasTooManyLevels = true
      reasons.push(Reason.quotaExceeded)
      return done()
    }
    const isNew = !this.client.subscriptions.byName.has(checked.name)
    this.add(checked, (reason) => {
      if (reason < Reason.unspecified && wantsRetained(checked, isNew)) withRetained.push(checked)
      reasons.push(reason)
      done()
    })
  }

  /**
   * Adds a subscription, or replaces the one of the same name. `done` gets its QoS or the reason of
   * a refusal.
   */
  private add(subscription: Subscription, done: Reply): void {
    const { client } = this
    const old = client.subscriptions.byName.get(subscription.name)
    const hadQueue = this.hasQueue
    const finish = (reason: number): void => {
      if (this.isClosed) return
      if (reason >= Reason.unspecified) return done(reason)
      this.replace(old, subscription)
      client.subscriptions.add(subscription)
      this.qos0.forget()
      this.outbound.forgetWishes()
      const wasQueued = old !== undefined && old.shared === undefined && old.qos > 0
      const saved = (): void => {
        if (!client.durable) done(reason)
        else this.rows.saveSubscription(subscription, () => done(reason))
      }
      // The subscription had a QoS above 0 and has it no longer, so the queue need not get its
      // messages any more.
      if (wasQueued && subscription.qos === 0) this.unbind(subscription.filter, saved)
      // The disk is waited for only now, since a delivery that matches no subscription is dropped.
      else if (this.hasQueue && !hadQueue) this.owner.onQueue(saved)
      else saved()
    }
    if (subscription.shared !== undefined) this.addShared(subscription, finish)
    else if (subscription.qos === 0) {
      this.qos0.remove(client, subscription.name)
      this.qos0.add(client, subscription, () => finish(0))
    } else if (isOwnTopic(subscription.filter)) {
      this.qos0.add(client, { ...subscription, qos: 0 }, () => finish(0))
    } else if (hadQueue || !client.durable) this.addQueued(subscription, finish)
    // After a crash, nobody would ever delete a queue that the record on disk does not name.
    else this.owner.beforeQueue(() => this.isClosed || this.addQueued(subscription, finish))
  }

  /**
   * Removes an older subscription from the gateway thread, if the new one is served by the queue.
   */
  private replace(old: Subscription | undefined, by: Subscription): void {
    if (old === undefined || old.shared !== undefined || isOwnTopic(old.filter)) return
    const { client } = this
    if (old.qos === 0 && by.qos > 0) this.qos0.remove(client, old.name)
  }

  private addQueued(subscription: Subscription, done: Reply): void {
    const { client } = this
    const queue = sessionQueue(client.session)
    let refused: Refusal | undefined
    if (!this.hasQueue) {
      const isDurable = client.durable || this.mayHaveDurableQueue
      const type = isDurable ? client.settings.durableQueueType : 'classic'
      declareQueue(client, queue, isDurable, type, ({ error }) => {
        refused = error
      })
    }
    // This request follows the first one in the same ring, so the queue has the binding before the
    // next message comes.
    bindQueue(client, 'queueBind', queue, subscription.filter, (bound) => {
      const error = refused ?? bound.error
      if (error !== undefined) done(codeOf(error))
      else if (this.hasQueue) done(subscription.qos)
      else this.consumeQueue(queue, subscription.qos, done)
    })
  }

  private consumeQueue(queue: string, qos: number, done: Reply): void {
    this.outbound.consume(queue, undefined, (error) => {
      this.hasQueue = error === undefined
      done(this.hasQueue ? qos : Reason.notAuthorized)
    })
  }

  private addShared(subscription: Subscription, done: Reply, attempt = 1): void {
    const { client, outbound } = this
    const { shared } = subscription
    if (shared === undefined) return done(Reason.unspecified)
    const queue = sharedQueue(shared)
    // Another member that leaves deletes the queue, as long as this one does not consume it yet.
    const onRefused = (error: Refusal): void => {
      if (error.reason !== 'notFound' || attempt === joinAttemptsMax || this.isClosed)
        done(codeOf(error))
      else this.addShared(subscription, done, attempt + 1)
    }
    const bound = (): void => {
      outbound.cancel(queue, () => {
        outbound.consume(queue, subscription, (error) =>
          error === undefined ? done(subscription.qos) : onRefused(error),
        )
      })
    }
    declareQueue(client, queue, true, 'classic', (declared) => {
      if (declared.error !== undefined) return done(codeOf(declared.error))
      bindQueue(client, 'queueBind', queue, shared.filter, (reply) => {
        const { sharedQos2 } = outbound
        if (reply.error !== undefined) onRefused(reply.error)
        else if (!client.durable || subscription.qos < 2 || sharedQos2 === undefined) bound()
        else {
          const shard = client.bus.shardOf(queue)
          sharedQos2.prepare(shard, (error) => {
            if (error === undefined) bound()
            else done(codeOf(error))
          })
        }
      })
    })
  }

  private remove(name: string, done: Reply): void {
    const { client } = this
    const old = client.subscriptions.byName.get(name)
    if (old === undefined) return done(Reason.noSubscriptionExisted)
    if (old.shared !== undefined || old.qos === 0 || isOwnTopic(old.filter))
      return this.forget(old, done)
    this.unbind(old.filter, (refusal) => {
      // A client that has lost its permission must still be able to stop the deliveries.
      if (refusal?.reason !== 'diskFull') return this.forget(old, done)
      // The UNSUBACK of MQTT 3 cannot tell of a failure.
      if (!client.isV5) client.owner.disconnect(Reason.unspecified, refusal.text)
      done(Reason.unspecified)
    })
  }

  /** Removes a subscription for which the session's queue has no binding. */
  private forget(old: Subscription, done: Reply): void {
    const { client, outbound } = this
    const { name } = old
    client.subscriptions.remove(name)
    this.qos0.forget()
    outbound.forgetWishes()
    const answer = (): void => done(Reason.success)
    const removed = old.shared === undefined ? answer : () => this.owner.onSharedLeft(old, answer)
    const gone = (): void => {
      if (!client.durable) removed()
      else this.rows.removeSubscription(name, removed)
    }
    this.qos0.remove(client, name)
    if (old.shared !== undefined) outbound.cancel(sharedQueue(old.shared), gone)
    else gone()
  }

  private unbind(filter: string, done: (refusal?: Refusal) => void): void {
    const { client } = this
    bindQueue(client, 'queueUnbind', sessionQueue(client.session), filter, ({ error }) =>
      done(error),
    )
  }
}

function readRequested(requested: RequestedFilter, id: number, isBridge: boolean): Requested {
  const { name, qos, retainHandling } = requested
  const shared = sharedParts(name)
  if (shared === 'malformed') return Reason.topicFilterInvalid
  const filter = shared?.filter ?? name
  if (!isFilter(filter)) return Reason.topicFilterInvalid
  const noLocal = requested.noLocal || (isBridge && shared === undefined)
  const retainAsPublished = requested.retainAsPublished || isBridge
  return { name, filter, shared, qos, noLocal, retainAsPublished, retainHandling, id }
}

/** `isNew` is false if the subscription has replaced one of the same name. */
function wantsRetained({ retainHandling, shared }: Subscription, isNew: boolean): boolean {
  return shared === undefined && (retainHandling === 0 || (retainHandling === 1 && isNew))
}
