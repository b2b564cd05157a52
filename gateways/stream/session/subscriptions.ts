// The subscriptions of one connection.

import type { Replies } from '../../../shared/bus/replies.ts'
import type { LogFiles, OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import { isMissing, readRetryMs } from '../../../shared/stream/log-cursor.ts'
import { chargeMemory, objectBytes } from '../../bus/connection-allowance.ts'
import type { Outbox } from '../../host/protocol.ts'
import { Code, Key, OffsetType } from '../codec/commands.ts'
import type { FieldReader } from '../codec/frame-reader.ts'
import { readReaderProperties } from '../codec/reader-properties.ts'
import { codeOf } from '../mapping/codes.ts'
import type { StreamClient } from './client.ts'
import type { Counts } from './counts.ts'
import { followedStreams } from './follower.ts'
import { ReaderScheduler } from './reader-scheduler.ts'
import type { SubscribeOptions, SubscriptionOwner } from './subscription.ts'
import { Subscription } from './subscription.ts'

/** How long a client may take to answer a consumer update. */
const updateMs = 60_000

/** A consumer update that the client has not answered. */
interface OpenUpdate {
  readonly subscription: Subscription
  readonly active: boolean
  readonly until: number
}

export class Subscriptions implements SubscriptionOwner {
  readonly out: Outbox
  readonly scheduler: ReaderScheduler
  readonly counts: Counts
  deliverVersion: number
  /** When to call `retry`; Infinity if no subscription waits for a file. */
  retryAt: number
  private readonly client: StreamClient
  private readonly onStreamGone: (stream: string) => void
  private readonly subscriptions: Map<number, Subscription>
  private readonly updates: Map<number, OpenUpdate>
  private lastCorrelation: number
  private hasLoggedRefusal = false

  /** `onStreamGone` is called when a stream that has a subscription is deleted. */
  constructor(client: StreamClient, onStreamGone: (stream: string) => void) {
    this.out = client.host.out
    this.scheduler = new ReaderScheduler(client.host)
    this.counts = client.counts
    this.deliverVersion = 1
    this.retryAt = Number.POSITIVE_INFINITY
    this.client = client
    this.onStreamGone = onStreamGone
    this.subscriptions = new Map()
    this.updates = new Map()
    this.lastCorrelation = 0
  }

  /** Handles a command that wants an answer. False if it is not about subscriptions. */
  onCommand(key: number, correlation: number, fields: FieldReader): boolean {
    if (key === Key.subscribe) this.subscribe(correlation, fields)
    else if (key === Key.unsubscribe) this.unsubscribe(correlation, fields.u8())
    else return false
    return true
  }

  onCredit(fields: FieldReader): void {
    const id = fields.u8()
    const credit = fields.u16()
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) {
      this.refuseCredit(id, Code.noSubscription)
      return
    }
    subscription.credit += credit
    if (subscription.active) subscription.sendChunks()
    else this.refuseCredit(id, Code.preconditionFailed)
  }

  /**
   * The client has answered a consumer update. If its subscription may read from now on, the answer
   * says where to begin.
   */
  onUpdated(fields: FieldReader): void {
    const correlation = fields.u32()
    const code = fields.u16()
    const update = this.updates.get(correlation)
    if (update === undefined) return
    this.updates.delete(correlation)
    const { subscription, active } = update
    if (!this.has(subscription)) return
    if (!active) {
      const { options, slot } = subscription
      const { bus } = this.client
      bus.port.notify(bus.shardOfStream(options.stream), {
        op: 'streamStopped',
        subscription: slot,
      })
      return
    }
    // It may have lost its turn again while the answer was under way.
    if (code !== Code.ok || correlation !== subscription.lastUpdate) return
    subscription.start(readOffset(fields) ?? subscription.options.from)
  }

  onGone(subscription: Subscription): void {
    if (this.has(subscription)) this.onStreamGone(subscription.options.stream)
  }

  /** A stream was deleted, and its subscriptions end with it. */
  dropStream(stream: string): void {
    for (const subscription of this.subscriptions.values()) {
      if (subscription.options.stream !== stream) continue
      if (subscription.isFollowing) this.end(subscription, () => undefined)
      // The shard's answer is still to come, and only that may free the slot.
      else this.subscriptions.delete(subscription.options.id)
    }
  }

  onActive(subscription: Subscription, active: boolean): void {
    const { client } = this
    if (client.bus.closed || !this.has(subscription)) return
    if (!active) subscription.stop()
    const correlation = ++this.lastCorrelation
    subscription.lastUpdate = correlation
    const until = client.host.now() + updateMs
    this.updates.set(correlation, { subscription, active, until })
    client.writer
      .begin(Key.consumerUpdate)
      .u32(correlation)
      .u8(subscription.options.id)
      .u8(active ? 1 : 0)
      .send()
  }

  onDamage(subscription: Subscription, reason: string): void {
    const { stream } = subscription.options
    this.client.host.log.error(`stream '${stream}' cannot be read`, {
      code: 'data_damaged',
      reason,
    })
  }

  onRefused({ options }: Subscription, error: Error): void {
    const { host } = this.client
    const isFirst = this.retryAt === Number.POSITIVE_INFINITY
    if (!isFirst && this.retryAt > host.now()) return
    // The files of a deleted stream can be gone before this thread has heard of the deletion.
    if (!this.hasLoggedRefusal && !(isFirst && isMissing(error))) {
      this.hasLoggedRefusal = true
      host.log.error(`stream '${options.stream}' cannot be read now: its consumer waits`, {
        code: 'disk_read_failed',
        cause: error.message,
      })
    }
    this.retryAt = host.now() + readRetryMs
  }

  /** Lets subscriptions try again whose files were refused. */
  retry(): void {
    const { retryAt } = this
    for (const subscription of this.subscriptions.values()) subscription.sendChunks()
    if (this.retryAt !== retryAt) return
    this.retryAt = Number.POSITIVE_INFINITY
    this.hasLoggedRefusal = false
  }

  /** When the oldest consumer update without an answer is overdue. */
  deadline(): number {
    for (const { until } of this.updates.values()) return until
    return Number.POSITIVE_INFINITY
  }

  /** The connection ends. */
  clear(): void {
    this.subscriptions.clear()
    this.updates.clear()
  }

  /** The client says which versions of the deliver command it understands. */
  exchangeVersions(fields: FieldReader): void {
    for (const [key, , max] of fields.array(() => [fields.u16(), fields.u16(), fields.u16()])) {
      if (key === Key.deliver && max !== undefined && max >= 2) this.deliverVersion = 2
    }
  }

  private subscribe(correlation: number, fields: FieldReader): void {
    const { client } = this
    const { bus, host } = client
    const { files } = host
    chargeMemory(bus, objectBytes + fields.end - fields.at)
    const options = readSubscribe(fields)
    const refuse = (code: number): void => client.respond(Key.subscribe, correlation, code).send()
    if (this.subscriptions.has(options.id)) return refuse(Code.subscriptionExists)
    if (options.singleActive && options.name === '') return refuse(Code.preconditionFailed)
    if (files === undefined) return refuse(Code.streamUnavailable)
    const subscription = new Subscription(options, bus, this)
    const op = {
      op: 'streamSubscribe',
      connection: bus.slot,
      subscription: subscription.slot,
      stream: options.stream,
      name: options.name,
      singleActive: options.singleActive,
      superStream: options.superStream,
      from: options.singleActive ? undefined : options.from,
    } as const
    // The subscription is added before the reply, since events that follow the reply may concern
    // it.
    this.subscriptions.set(options.id, subscription)
    bus.request(bus.shardOfStream(options.stream), op, (reply) => {
      if (reply.error !== undefined) {
        this.subscriptions.delete(options.id)
        subscription.release()
        refuse(codeOf(reply.error))
        return
      }
      if (!this.has(subscription)) {
        this.end(subscription, () => undefined)
        return refuse(Code.streamUnavailable)
      }
      client.respond(Key.subscribe, correlation, Code.ok).send()
      this.follow(subscription, files, reply)
    })
  }

  private follow(
    subscription: Subscription,
    files: LogFiles,
    { id, folder, end }: Replies['streamSubscribe'],
  ): void {
    const { bus } = this.client
    const streams = followedStreams(bus.port, files)
    const shard = bus.shardOfStream(subscription.options.stream)
    const stream = streams.follow({ id, shard, folder }, end, subscription)
    subscription.follow(streams, stream)
    if (!subscription.options.singleActive) subscription.start(subscription.options.from)
  }

  private unsubscribe(correlation: number, id: number): void {
    const { client } = this
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) {
      client.respond(Key.unsubscribe, correlation, Code.noSubscription).send()
      return
    }
    const done = client.bus.awaiting(() => {
      client.respond(Key.unsubscribe, correlation, Code.ok).send()
    })
    this.end(subscription, done)
  }

  private end(subscription: Subscription, done: () => void): void {
    const { bus } = this.client
    const { options, slot } = subscription
    this.subscriptions.delete(options.id)
    subscription.shut()
    const op = { op: 'streamUnsubscribe', subscription: slot } as const
    bus.requestMeanwhile(bus.shardOfStream(options.stream), op, () => {
      subscription.release()
      done()
    })
  }

  private has(subscription: Subscription): boolean {
    return this.subscriptions.get(subscription.options.id) === subscription
  }

  private refuseCredit(id: number, code: number): void {
    this.counts.onError(code)
    this.client.writer
      .begin(Key.credit | 0x8000)
      .u16(code)
      .u8(id)
      .send()
  }
}

function readSubscribe(fields: FieldReader): SubscribeOptions {
  const id = fields.u8()
  const stream = fields.string()
  const from = readOffset(fields) ?? { kind: 'next' }
  const credit = fields.u16()
  return { id, stream, from, credit, ...readReaderProperties(fields) }
}

/** Reads an offset specification, undefined if there is none. */
export function readOffset(fields: FieldReader): OffsetSpec | undefined {
  const type = fields.u16()
  switch (type) {
    case OffsetType.first:
      return { kind: 'first' }
    case OffsetType.last:
      return { kind: 'last' }
    case OffsetType.next:
      return { kind: 'next' }
    case OffsetType.offset:
      return { kind: 'offset', value: fields.u64() }
    case OffsetType.timestamp:
      return { kind: 'timestamp', value: fields.i64() }
    default:
      return undefined
  }
}
