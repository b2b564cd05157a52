// Reads and writes the MQTT sessions of the old broker, without connecting in their names: it would begin to
// deliver their messages.

import { ReplyCode } from '../../../../shared/errors.ts'
import { expiryMsMax } from '../../../../shared/message/expiration.ts'
import { isFilter } from '../../../../shared/message/mqtt-topic.ts'
import type { FieldEntry, FieldTable } from '../../../../shared/message/value.ts'
import { longField, textField } from '../../../../shared/message/value.ts'
import type { MqttSubscription, SessionState } from '../../../host/mqtt-state.ts'
import { directQueue, isOwnTopic, sessionQueue, sharedParts } from '../../../mqtt/mapping/topic.ts'
import {
  declareIfMissing,
  deleteQueue,
  durableQueue,
  unlessRefused,
} from '../../ends/broker-client.ts'
import type { Control } from '../control.ts'
import type { Joint } from '../joint.ts'
import type { ListedBinding, ListedQueue, WarrenSession } from '../old/mqtt-sessions.ts'
import {
  optionsArgument,
  showsOptions,
  stateOfWarren,
  subscriptionOf,
} from '../old/mqtt-sessions.ts'
import { OldBrokerError, pathOf } from '../old/old-broker.ts'
import { bindingKeyOf } from './topics.ts'

type Subscriptions = readonly MqttSubscription[]

export interface OldSessions {
  read(session: string): Promise<SessionState | undefined>
  /** `hasArrived`: its client is connecting or connected here, so what an earlier connection has there ends. */
  write(session: string, state: SessionState, hasArrived: boolean): Promise<void>
  end(session: string): Promise<void>
  /** What tells subscriptions apart there. Undefined for one that it cannot have. */
  keyOf(name: string): string | undefined
  /** Its subscriptions, with what it could not keep of those here. */
  complete(there: Subscriptions, here: Subscriptions): Subscriptions
}

export class WarrenSessions implements OldSessions {
  private readonly joint: Joint
  private readonly control: Control

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
  }

  async read(session: string): Promise<SessionState | undefined> {
    const found = await this.joint.old.find<WarrenSession>(this.pathOf(session))
    return found === undefined || found.expiry_interval === 0 ? undefined : stateOfWarren(found)
  }

  async write(session: string, state: SessionState, hasArrived: boolean): Promise<void> {
    const { expirySeconds, hasQueue, leftAt, subscriptions } = state
    const body = {
      expiry_interval: Number.isFinite(expirySeconds) ? expirySeconds : null,
      disconnected_at: leftAt === 0 ? null : leftAt,
      has_queue: hasQueue,
      take_over: hasArrived,
      subscriptions: subscriptions.map(({ id, name, noLocal, qos, retainAsPublished }) => ({
        name,
        qos,
        no_local: noLocal,
        retain_as_published: retainAsPublished,
        identifier: id,
      })),
    }
    await this.joint.old.put(this.pathOf(session), body).catch((error: unknown) => {
      // The client has gone back.
      if (!(error instanceof OldBrokerError && error.status === 412)) throw error
    })
    // What is published here comes there by AMQP, and its routing key matches no filter with a dot.
    const exchange = this.joint.host.settings['mqtt.exchange']
    for (const { name, qos } of subscriptions) {
      if (qos === 0 || !name.includes('.') || sharedParts(name) !== undefined) continue
      const binding = { exchange, routingKey: bindingKeyOf(name), arguments: [] }
      await this.control.declare({ op: 'queueBind', queue: sessionQueue(session), ...binding })
    }
  }

  end(session: string): Promise<void> {
    return this.joint.old.delete(this.pathOf(session))
  }

  keyOf(name: string): string {
    return name
  }

  complete(there: Subscriptions): Subscriptions {
    return there
  }

  private pathOf(session: string): string {
    return pathOf('mqtt', 'sessions', this.joint.vhost.name, session)
  }
}

export class RabbitSessions implements OldSessions {
  private readonly joint: Joint
  private readonly control: Control

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
  }

  async read(session: string): Promise<SessionState | undefined> {
    const { old } = this.joint
    const found = await Promise.all(
      queuesOf(session).map((queue) =>
        old.find<ListedQueue>(`${this.pathOf(queue)}?disable_stats=true`),
      ),
    )
    const queues = found.flatMap((each) => (each === undefined || each.exclusive ? [] : each))
    if (queues.length === 0) return undefined
    const bindings = await this.bindingsOf(queues.map(({ name }) => name))
    const expiryMs = queues.map((each) => Number(each.arguments?.['x-expires'] ?? Infinity))
    return {
      expirySeconds: Math.ceil(Math.max(...expiryMs) / 1000),
      // It does not tell when the client has left.
      leftAt: 0,
      hasQueue: true,
      subscriptions: bindings.map(subscriptionOf).filter(({ name }) => isFilter(name)),
    }
  }

  async write(session: string, state: SessionState, hasArrived: boolean): Promise<void> {
    const { control, joint } = this
    const exchange = joint.host.settings['mqtt.exchange']
    const [direct, stored] = queuesOf(session)
    const wanted = new Map(
      state.subscriptions.flatMap((each) => {
        const key = this.keyOf(each.name)
        return key === undefined ? [] : [[this.identityOf(key, each), { ...each, key }] as const]
      }),
    )
    const queues = new Set([...wanted.values()].map(({ qos }) => (qos === 0 ? direct : stored)))
    if (state.hasQueue) queues.add(stored)
    const expiryMs = Math.max(1, state.expirySeconds) * 1000
    const table: FieldTable = expiryMs > expiryMsMax ? [] : [['x-expires', longField(expiryMs)]]
    for (const queue of queues) {
      const declaration = durableQueue(queue, table)
      // The queue of a clean session goes with its connection, which may not have ended yet.
      const declared = await control.inTurn((client) =>
        unlessRefused(ReplyCode.RESOURCE_LOCKED, declareIfMissing(client, declaration)),
      )
      if (declared === undefined) throw new Error(`a clean session there still has '${queue}'`)
    }
    const stale: ListedBinding[] = []
    for (const each of await this.bindingsOf([direct, stored])) {
      const subscription = subscriptionOf(each)
      const isKept = wanted.delete(this.identityOf(each.routing_key, subscription))
      if (!isKept && isFilter(subscription.name)) stale.push(each)
    }
    for (const each of wanted.values()) {
      const queue = each.qos === 0 ? direct : stored
      const binding = {
        exchange,
        routingKey: each.key,
        arguments: this.argumentsOf(each.key, each),
      }
      await control.declare({ op: 'queueBind', queue, ...binding })
    }
    // AMQP could not name the arguments that older versions give their bindings.
    for (const { destination, properties_key: key, source } of stale)
      await joint.old.delete(
        pathOf('bindings', joint.vhost.name, 'e', source, 'q', destination, key),
      )
    if (hasArrived) await this.delete(willQueue(session))
  }

  async end(session: string): Promise<void> {
    for (const queue of [...queuesOf(session), willQueue(session)]) await this.delete(queue)
  }

  keyOf(name: string): string | undefined {
    return sharedParts(name) !== undefined || isOwnTopic(name) ? undefined : bindingKeyOf(name)
  }

  complete(there: Subscriptions, here: Subscriptions): Subscriptions {
    const byKey = Map.groupBy(here, ({ name }) => this.keyOf(name))
    const completed = there.flatMap((its) => {
      const own = byKey.get(this.keyOf(its.name)) ?? []
      return own.some(({ qos }) => Math.min(qos, 1) === its.qos) ? own : its
    })
    return [...completed, ...(byKey.get(undefined) ?? [])]
  }

  private identityOf(key: string, subscription: MqttSubscription): string {
    return JSON.stringify([key, subscription.qos === 0, this.argumentsOf(key, subscription)])
  }

  /** RabbitMQ removes a binding only by the very arguments that it would have given it. It takes none for no options. */
  private argumentsOf(key: string, subscription: MqttSubscription): FieldTable {
    const { id, noLocal, qos, retainAsPublished } = subscription
    const hasOptions = id > 0 || noLocal || retainAsPublished
    if (!hasOptions || !showsOptions(this.joint.state().product)) return []
    const options: FieldEntry[] = [
      ['no-local', { type: 't', value: noLocal }],
      ['qos', { type: 'B', value: Math.min(qos, 1) }],
      ['retain-as-published', { type: 't', value: retainAsPublished }],
      ['retain-handling', { type: 'B', value: 0 }],
    ]
    if (id > 0) options.unshift(['id', { type: 'i', value: id }])
    return [
      ['x-binding-key', textField(key)],
      [optionsArgument, { type: 'F', value: options }],
    ]
  }

  private async bindingsOf(queues: readonly string[]): Promise<ListedBinding[]> {
    const lists = await Promise.all(
      queues.map((queue) => this.joint.old.find<ListedBinding[]>(`${this.pathOf(queue)}/bindings`)),
    )
    return lists.flatMap((list = []) => list.filter(({ source }) => source !== ''))
  }

  private delete(queue: string): Promise<unknown> {
    return this.control.inTurn((client) =>
      unlessRefused(ReplyCode.RESOURCE_LOCKED, deleteQueue(client, queue)),
    )
  }

  private pathOf(queue: string): string {
    return pathOf('queues', this.joint.vhost.name, queue)
  }
}

/** By QoS. */
function queuesOf(session: string): readonly [string, string] {
  return [directQueue(session), sessionQueue(session)]
}

/** It holds a will until its delay is over. */
function willQueue(session: string): string {
  return `mqtt-will-${session}`
}
