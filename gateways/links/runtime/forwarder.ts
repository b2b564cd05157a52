// Moves messages from a source to a destination, and their settlements back. A message is copied only if it
// has to wait.

import { backoffMs } from '../../../shared/backoff.ts'
import type { AckMode } from '../../../shared/links/keys.ts'
import type { LinkStatus } from '../../../shared/links/status.ts'
import type {
  Destination,
  DestinationEvents,
  MessageSink,
  Settlement,
  Source,
  Transform,
} from './ends.ts'
import type { LinkMessage } from './message.ts'

export interface ForwardOptions {
  readonly ackMode: AckMode
  readonly transforms?: readonly Transform[]
  /** Messages per second. */
  readonly maxRate?: number | undefined
  /** It is counted down, and at 0 the link has finished. A link passes the same one to each attempt. */
  readonly quota?: { left: number } | undefined
  /** Hears that the destination has taken some messages. */
  readonly onProgress?: () => void
}

/** What a forwarder needs of its link. */
export interface ForwarderOwner {
  readonly host: { now(): number; flushSoon(): void }
  fail(error: unknown): void
  finish(): void
}

/** The source is paused while more than this waits. Each message counts with the size of its objects. */
const backlogBytesMax = 2 * 1024 * 1024
const messageOverheadBytes = 512
/** After a refusal the next try waits so long. The delay doubles while the same message is refused. */
const retryMsMin = 10
const retryMsMax = 1000
/** How far a link with a rate may catch up after a late timer. */
const burstMs = 50
/** Half of the usual `delivery-limit` of a quorum queue. */
const wornDeliveries = 10

export class Forwarder implements MessageSink, DestinationEvents {
  forwarded = 0
  rejected = 0
  private readonly owner: ForwarderOwner
  private readonly source: Source
  private readonly destination: Destination
  private readonly options: ForwardOptions
  private readonly transforms: readonly Transform[]
  private readonly quota: { left: number }
  private readonly intervalMs: number
  private state: 'running' | 'draining' | 'stopped' = 'running'
  private onDrained: (() => void) | undefined
  /** Messages that are not sent yet, oldest first. Null stands for one that a transform has dropped. */
  private readonly backlog: (LinkMessage | null)[] = []
  private backlogBytes = 0
  private isPaused = false
  private sent = 0
  private settled = 0
  /** The messages that have come and that the source was told of, and the number of the last one that was worn. */
  private received = 0
  private told = 0
  private lastWorn = 0
  /** For each dropped message that is not settled yet, how many messages were sent before it. */
  private readonly drops: number[] = []
  /**
   * So many messages are still to be sent one at a time. A refused message goes back to its source, and a
   * quorum queue drops one that comes back too often. So after a refusal, each message is kept in `probe`
   * and retried from there, until those that went back have got through.
   */
  private probesLeft = 0
  private probe: LinkMessage | undefined
  /** How often in a row the destination has refused. */
  private refusals = 0
  /** Nothing is sent before this time, because of the rate or a refusal. */
  private notBefore = 0
  private timer: NodeJS.Timeout | undefined

  constructor(
    owner: ForwarderOwner,
    source: Source,
    destination: Destination,
    options: ForwardOptions,
  ) {
    this.owner = owner
    this.source = source
    this.destination = destination
    this.options = options
    this.transforms = options.transforms ?? []
    this.quota = options.quota ?? { left: Number.POSITIVE_INFINITY }
    this.intervalMs = options.maxRate === undefined ? 0 : 1000 / options.maxRate
  }

  pending(): number {
    return this.backlog.length
  }

  unconfirmed(): number {
    return this.sent - this.settled
  }

  /** Whether the source has delivered one of the unsettled messages many times, and counts that. */
  holdsWornMessage(): boolean {
    return this.lastWorn > this.told
  }

  flow(): LinkStatus['flow'] {
    if (this.refusals > 0 || this.destination.isBlocked()) return 'blocked'
    return this.backlog.length > 0 && this.timer === undefined ? 'flow' : 'running'
  }

  // HOT: once per message
  onMessage(message: LinkMessage): void {
    if (this.state !== 'running') return
    this.owner.host.flushSoon()
    try {
      const { transforms } = this
      this.received++
      if (message.redelivered && message.deliveryCount() >= wornDeliveries)
        this.lastWorn = this.received
      for (let i = 0; i < transforms.length; i++) {
        if (!(transforms[i] as Transform)(message)) return this.enqueue(null)
      }
      const mayGo = this.backlog.length === 0 && this.probesLeft === 0
      if (!mayGo || !this.trySend(message)) this.enqueue(message.copy())
    } catch (error) {
      this.owner.fail(error)
    }
  }

  onReady(): void {
    if (this.state !== 'running' || this.backlog.length === 0) return
    this.owner.host.flushSoon()
    try {
      this.sendBacklog()
    } catch (error) {
      this.owner.fail(error)
    }
  }

  onSettled(count: number, settlement: Settlement): void {
    if (this.options.ackMode === 'on-confirm') this.settle(count, settlement)
  }

  /** Sends nothing more, and resolves when all that was sent is settled. So a stop leaves no duplicates. */
  drain(): Promise<void> {
    if (this.state !== 'running' || this.sent === this.settled) {
      this.stop()
      return Promise.resolve()
    }
    this.state = 'draining'
    return new Promise((resolve) => {
      this.onDrained = resolve
    })
  }

  /** Nothing is sent or settled from now on. */
  stop(): void {
    this.state = 'stopped'
    clearTimeout(this.timer)
    this.backlog.length = 0
    this.backlogBytes = 0
    this.updatePause()
    this.onDrained?.()
  }

  private enqueue(message: LinkMessage | null): void {
    this.backlog.push(message)
    this.backlogBytes += costOf(message)
    if (this.backlog.length === 1) this.sendBacklog()
    else this.updatePause()
  }

  private sendBacklog(): void {
    const { backlog } = this
    while (backlog.length > 0 && this.probe === undefined) {
      const next = backlog[0] as LinkMessage | null
      if (next === null) this.drops.push(this.sent)
      else if (this.probesLeft > 0 && this.sent > this.settled) break
      else if (!this.trySend(next)) break
      else if (this.probesLeft > 0) this.probe = next
      backlog.shift()
      this.backlogBytes -= costOf(next)
    }
    this.settleDrops()
    this.updatePause()
  }

  // HOT: once per message
  private trySend(message: LinkMessage): boolean {
    if (this.sent - this.settled >= this.quota.left) return false
    if ((this.intervalMs > 0 || this.refusals > 0) && !this.isDue()) return false
    if (!this.destination.send(message)) return false
    this.notBefore += this.intervalMs
    // Without confirms, all messages of a turn are settled together at its end.
    if (this.sent++ === this.settled && this.options.ackMode !== 'on-confirm') {
      queueMicrotask(this.settleSent)
    }
    return true
  }

  private readonly settleSent = (): void => this.settle(this.sent - this.settled, 'accepted')

  private isDue(): boolean {
    const now = this.owner.host.now()
    this.notBefore = Math.max(this.notBefore, now - burstMs)
    if (this.notBefore <= now) return true
    this.timer ??= setTimeout(
      () => {
        this.timer = undefined
        this.onReady()
      },
      Math.ceil(this.notBefore - now),
    )
    return false
  }

  private settle(count: number, settlement: Settlement): void {
    if (this.state === 'stopped') return
    if (settlement === 'refused') this.onRefused(count)
    else this.onTaken(count, settlement)
    this.probe = undefined
    this.owner.host.flushSoon()
    if (this.quota.left === 0) this.owner.finish()
    if (this.state === 'draining' && this.sent === this.settled) this.stop()
    this.onReady()
  }

  private onRefused(count: number): void {
    if (this.probe === undefined) {
      this.probesLeft = Math.max(this.probesLeft, this.backlog.length) + count
      this.refusals = 1
      this.settleAtSource(count, 'refused')
    } else {
      this.sent--
      this.backlog.unshift(this.probe)
      this.backlogBytes += costOf(this.probe)
      this.refusals++
    }
    this.notBefore = this.owner.host.now() + retryMsAfter(this.refusals)
  }

  private onTaken(count: number, settlement: Settlement): void {
    if (this.probe !== undefined) this.probesLeft--
    if (settlement === 'accepted') this.forwarded += count
    else this.rejected += count
    this.refusals = 0
    this.quota.left -= count
    // Otherwise the last acknowledgement would bring further messages, only to be requeued.
    if (this.quota.left === 0) this.source.stop()
    this.settleAtSource(count, settlement)
    this.options.onProgress?.()
  }

  private settleAtSource(count: number, settlement: Settlement): void {
    const end = this.settled + count
    while (this.settled < end) {
      const upTo = Math.min(end, this.drops[0] ?? end)
      this.tellSource(upTo - this.settled, settlement)
      this.settled = upTo
      this.settleDrops()
    }
  }

  private settleDrops(): void {
    let count = 0
    while (this.drops[count] === this.settled) count++
    if (count === 0) return
    this.drops.splice(0, count)
    this.tellSource(count, 'accepted')
  }

  private tellSource(count: number, settlement: Settlement): void {
    this.told += count
    if (this.options.ackMode !== 'no-ack') this.source.settle(count, settlement)
  }

  private updatePause(): void {
    const isPaused = this.backlogBytes > backlogBytesMax
    if (isPaused === this.isPaused) return
    this.isPaused = isPaused
    this.source.setPaused(isPaused)
  }
}

/** The wait after so many refusals of one message. */
export function retryMsAfter(refusals: number): number {
  return backoffMs(retryMsMin, refusals - 1, retryMsMax)
}

function costOf(message: LinkMessage | null): number {
  return messageOverheadBytes + (message?.size() ?? 0)
}
