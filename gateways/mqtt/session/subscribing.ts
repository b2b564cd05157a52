// Handles SUBSCRIBE and UNSUBSCRIBE. Subscriptions of QoS 0 are served by the gateway thread
// (qos0-delivery.ts). Those above are bindings of the session's queue, and shared ones are bindings
// of a queue with several consumers.

import type { AccessQuestion } from '../../../shared/bus/control.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { isFilter } from '../../../shared/message/mqtt-topic.ts'
import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { registryShard } from '../../../shared/placement.ts'
import { Reason } from '../codec/constants.ts'
import type { SubscribePacket, UnsubscribePacket } from '../codec/packets.ts'
import { codeOf } from '../mapping/refusal-code.ts'
import {
  directQueue,
  isOwnTopic,
  sessionQueue,
  sharedParts,
  sharedQueue,
} from '../mapping/topic.ts'
import type { Client } from './client.ts'
import type { Outbound } from './outbound.ts'
import type { Qos0Delivery } from './qos0-delivery.ts'
import { bindQueue, declareQueue, deleteQueue } from './queue-requests.ts'
import type { RetainedFeed } from './retained-feed.ts'
import type { SessionRows } from './session-rows.ts'
import type { Subscription } from './subscription.ts'

/** What the connection does when subscriptions change. */
export interface SubscribingOwner {
  /** The session has a queue from now on. `done` is called when that is on disk. */
  onQueue(done: () => void): void
}

type Reply = (reason: number) => void

/** A subscription that was added. `isNew` is false if it has replaced one of the same name. */
interface Added {
  readonly subscription: Subscription
  readonly isNew: boolean
}

const noFilters: readonly string[] = []

export class Subscribing {
  private readonly client: Client
  private readonly qos0: Qos0Delivery
  private readonly outbound: Outbound
  private readonly retained: RetainedFeed
  private readonly rows: SessionRows
  private readonly owner: SubscribingOwner
  /** Whether the session's queue is declared and consumed. */
  private hasQueue: boolean
  /** Filters of the current SUBSCRIBE that the gateway thread has subscribed to in advance. */
  private prepared: readonly string[]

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
  subscribe(packet: SubscribePacket, bridge: boolean): void {
    const { client } = this
    const id = packet.properties?.subscriptionIdentifier ?? 0
    const asked = packet.subscriptions.map(({ topic, qos, nl, rap, rh }) =>
      readRequested(
        topic,
        qos,
        nl === true || (bridge && sharedParts(topic) === undefined),
        rap === true || bridge,
        rh ?? 0,
        id,
      ),
    )
    const answered = client.bus.awaiting((reasons: readonly number[], added: readonly Added[]) => {
      this.unprepare()
      if (!client.live) return
      const { disconnectOnUnauthorized } = client.settings
      if (disconnectOnUnauthorized && reasons.includes(Reason.notAuthorized)) {
        client.owner.disconnect(Reason.notAuthorized, 'may not subscribe there')
        return
      }
      const codes = client.isV5 ? reasons : reasons.map((reason) => Math.min(reason, 0x80))
      client.send({ cmd: 'suback', messageId: packet.messageId ?? 0, granted: [...codes] })
      for (const { subscription, isNew } of added) this.retained.add(subscription, isNew)
    })
    // The gateway subscribes at once, while the shards are asked for permission. So the client also
    // gets the messages that are published meanwhile.
    this.prepare(asked)
    this.checkAll(asked, (granted) => this.addAll(asked, granted, answered))
  }

  /** Handles an UNSUBSCRIBE. No further packet is read before its UNSUBACK. */
  unsubscribe(packet: UnsubscribePacket): void {
    const { client } = this
    const reasons: number[] = []
    const answered = client.bus.awaiting(() => {
      if (!client.live) return
      const granted = client.isV5 ? reasons : []
      client.send({ cmd: 'unsuback', messageId: packet.messageId ?? 0, granted })
    })
    const goOn = (): void => {
      const name = packet.unsubscriptions[reasons.length]
      if (name === undefined) return answered()
      this.remove(name, (reason) => {
        reasons.push(reason)
        goOn()
      })
    }
    goOn()
  }

  /**
   * Restores the subscriptions of an earlier connection. `done` is called when they are in effect.
   */
  resume(subscriptions: readonly Subscription[], queue: boolean, done: () => void): void {
    const { client } = this
    let left = subscriptions.length + 1
    const one = (): void => {
      left--
      if (left === 0) done()
    }
    for (const each of subscriptions) {
      client.subscriptions.add(each)
      if (each.shared === undefined && each.qos === 0) {
        this.qos0.add(client, each, one)
      } else one()
    }
    this.hasQueue = queue
    one()
  }

  /** Begins to consume the queues of the session, after its CONNACK. */
  consume(): void {
    const { client, outbound } = this
    if (this.hasQueue) {
      outbound.consume(sessionQueue(client.session), undefined, (ok) => {
        if (!ok) client.owner.disconnect(Reason.notAuthorized, 'may not read its session’s queue')
      })
    }
    for (const each of client.subscriptions.byName.values()) {
      if (each.shared !== undefined) this.addShared(each, () => undefined)
    }
  }

  /** The connection ends. Removes its subscriptions from the gateway thread. */
  close(): void {
    this.unprepare()
    this.qos0.removeAll(this.client)
  }

  /** The session ends. Deletes the queues of its shared subscriptions that have no other member. */
  leaveAllShared(done: () => void): void {
    const subscriptions = [...this.client.subscriptions.byName.values()]
    const goOn = (): void => {
      const each = subscriptions.pop()
      if (each === undefined) done()
      else if (each.shared === undefined) goOn()
      else this.leaveShared(sharedQueue(each.shared), goOn)
    }
    goOn()
  }

  /**
   * Subscribes the gateway thread to the QoS 0 filters that the client asks for, before it has
   * them.
   */
  private prepare(asked: readonly (Subscription | number)[]): void {
    this.prepared = asked.flatMap((each) => {
      if (typeof each === 'number' || !isDirect(each)) return []
      return each.filter
    })
    for (const filter of this.prepared) this.qos0.bindAhead(filter)
  }

  /** Takes back what `prepare` has done. Filters that the client has got by now stay subscribed. */
  private unprepare(): void {
    for (const filter of this.prepared) this.qos0.unbindAhead(filter)
    this.prepared = noFilters
  }

  /**
   * Stops consuming the queue of a shared subscription, and deletes it if nobody else consumes it.
   */
  private leaveShared(queue: string, done: () => void): void {
    this.outbound.cancel(queue, () => deleteQueue(this.client.bus, queue, true, done))
  }

  /**
   * Finds for each subscription its QoS, or the reason to refuse it. For subscriptions with a
   * queue, permissions are checked when the queue is declared and bound.
   */
  private checkAll(
    asked: readonly (Subscription | number)[],
    done: (granted: readonly number[]) => void,
  ): void {
    const { client } = this
    const questions: AccessQuestion[] = []
    const from: number[] = []
    for (const each of asked) {
      from.push(questions.length)
      if (typeof each !== 'number' && (isDirect(each) || each.shared !== undefined)) {
        questions.push(...questionsFor(client, each))
      }
    }
    from.push(questions.length)
    if (questions.length === 0) {
      done(asked.map((each) => (typeof each === 'number' ? each : each.qos)))
      return
    }
    const op = { op: 'checkAccess', connection: client.bus.slot, questions } as const
    client.bus.requestMeanwhile(registryShard, op, (reply) => {
      const refused = reply.error === undefined ? reply.refused : []
      done(
        asked.map((each, i) => {
          if (typeof each === 'number') return each
          const first = refused.slice(from[i], from[i + 1]).find((error) => error !== null)
          return first === undefined || first === null ? each.qos : codeOf(first)
        }),
      )
    })
  }

  private addAll(
    asked: readonly (Subscription | number)[],
    granted: readonly number[],
    done: (reasons: readonly number[], added: readonly Added[]) => void,
  ): void {
    const reasons: number[] = []
    const added: Added[] = []
    const goOn = (i: number): void => {
      const each = asked[i]
      if (each === undefined) return done(reasons, added)
      const grant = granted[i] as number
      if (typeof each === 'number' || grant >= Reason.unspecified) {
        reasons.push(grant)
        return goOn(i + 1)
      }
      const isNew = !this.client.subscriptions.byName.has(each.name)
      this.add(each, (reason) => {
        if (reason < Reason.unspecified) added.push({ subscription: each, isNew })
        reasons.push(reason)
        goOn(i + 1)
      })
    }
    goOn(0)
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
    } else this.addQueued(subscription, finish)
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
      const type = client.durable ? client.settings.durableQueueType : 'classic'
      declareQueue(client, queue, client.durable, type, ({ error }) => {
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
    this.outbound.consume(queue, undefined, (ok) => {
      this.hasQueue = ok
      done(ok ? qos : Reason.notAuthorized)
    })
  }

  private addShared(subscription: Subscription, done: Reply): void {
    const { client, outbound } = this
    const { shared } = subscription
    if (shared === undefined) return done(Reason.unspecified)
    const queue = sharedQueue(shared)
    const bound = (): void => {
      outbound.cancel(queue, () => {
        outbound.consume(queue, subscription, (ok) =>
          done(ok ? subscription.qos : Reason.notAuthorized),
        )
      })
    }
    declareQueue(client, queue, true, 'classic', (declared) => {
      if (declared.error !== undefined) return done(codeOf(declared.error))
      bindQueue(client, 'queueBind', queue, shared.filter, (reply) => {
        const { sharedQos2 } = outbound
        if (reply.error !== undefined) done(codeOf(reply.error))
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
    const { client, outbound } = this
    const { subscriptions } = client
    const old = subscriptions.remove(name)
    if (old === undefined) return done(Reason.noSubscriptionExisted)
    this.qos0.forget()
    outbound.forgetWishes()
    const gone = (): void => {
      if (!client.durable) done(Reason.success)
      else this.rows.removeSubscription(name, () => done(Reason.success))
    }
    this.qos0.remove(client, name)
    if (old.shared !== undefined) {
      this.leaveShared(sharedQueue(old.shared), gone)
    } else if (old.qos > 0 && !isOwnTopic(old.filter)) this.unbind(old.filter, gone)
    else gone()
  }

  private unbind(filter: string, done: () => void): void {
    const { client } = this
    bindQueue(client, 'queueUnbind', sessionQueue(client.session), filter, () => done())
  }
}

/** Reads what the client asks for. The result is a subscription, or the reason to refuse it. */
function readRequested(
  name: string,
  qos: number,
  noLocal: boolean,
  retainAsPublished: boolean,
  retainHandling: number,
  id: number,
): Subscription | number {
  const shared = sharedParts(name)
  if (shared === 'malformed') return Reason.topicFilterInvalid
  const filter = shared?.filter ?? name
  if (!isFilter(filter)) return Reason.topicFilterInvalid
  return { name, filter, shared, qos, noLocal, retainAsPublished, retainHandling, id }
}

/** Whether the gateway thread gets the messages from the bus, without a queue. */
function isDirect({ filter, qos, shared }: Subscription): boolean {
  return shared === undefined && qos === 0 && !isOwnTopic(filter)
}

function questionsFor(client: Client, subscription: Subscription): AccessQuestion[] {
  const { exchange } = client.settings
  const { filter, qos, shared } = subscription
  const ofSession = qos > 0 ? sessionQueue(client.session) : directQueue(client.session)
  const name = shared === undefined ? ofSession : sharedQueue(shared)
  return [
    { kind: 'queue', name, access: 'configure' },
    { kind: 'queue', name, access: 'write' },
    { kind: 'queue', name, access: 'read' },
    { kind: 'exchange', name: exchange, access: 'read' },
    { kind: 'topic', exchange, key: topicToRoutingKey(filter), access: 'read' },
  ]
}
