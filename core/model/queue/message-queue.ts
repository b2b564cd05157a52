// A classic or quorum queue. Messages wait in order, consumers take turns, and a message is gone
// once it is acknowledged. How it keeps its messages is in queue-messages.ts.

import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import { deliveryTimeOfEntry } from '../delay/delivery-time.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import { levelSpan } from '../log/log.ts'
import { tellWhetherActive } from './active-notice.ts'
import { ClassicFailures } from './classic-failures.ts'
import type { ConsumerChannel } from './consumer.ts'
import { Block, Consumer, ConsumerRing } from './consumer.ts'
import { deadLettersRefused } from './death.ts'
import { largeMessageBytes } from './delivery-budget.ts'
import type { DeliveryHolder } from './delivery-holder.ts'
import { bytesPerDelivery } from './delivery-memory.ts'
import { IdleExpiry } from './idle-expiry.ts'
import type { Latencies } from './latencies.ts'
import type { GroupedQueue } from './message-groups.ts'
import { MessageGroups } from './message-groups.ts'
import { PendingLinkStates } from './pending-link-states.ts'
import type { GetOutcome } from './queue.ts'
import type { QueueContext } from './queue-context.ts'
import { QueueCounts } from './queue-counts.ts'
import type { HoldingQueue } from './queue-messages.ts'
import { QueueMessages } from './queue-messages.ts'
import { dueLevel } from './quorum-levels.ts'
import type { ClaimedQueue } from './scheduled-messages.ts'
import { Sender } from './sender.ts'
import { SingleActive } from './single-active.ts'

/** Hears of each message that comes to a queue. Its entry words are at `words[e..]`. */
export interface ArrivalTap {
  arrived(words: Int32Array, e: number): void
}

export class MessageQueue implements HoldingQueue, GroupedQueue, ClaimedQueue {
  readonly id: number
  readonly durable: boolean
  readonly logsAll: boolean
  readonly messages: QueueMessages
  readonly consumers: ConsumerRing
  readonly counts: QueueCounts
  /** Deliveries that consumers have neither acknowledged, nor rejected, nor given back. */
  unackedCount: number
  unackedBytes: number
  /** Set while the shard has this queue on its list of queues to `pump`. */
  woken: boolean
  /** How far the log must be committed before the last accepted message is safe; 0: no need. */
  logPosition: number
  refused: boolean
  /** Undefined unless an operator watches the queue. */
  arrivals: ArrivalTap | undefined
  /** A message whose time is over had to be put into the queue, and dies before the turn ends. */
  private hasLate: boolean
  /** The queue is deleted or sealed. */
  private isClosed: boolean
  private readonly context: QueueContext
  private readonly latencies: Latencies
  private readonly sender: Sender
  /** Undefined until an AMQP 1.0 receiver asks for its state. */
  private pendingLinkStates: PendingLinkStates | undefined
  private idleExpiry: IdleExpiry | undefined
  /** Only in queues with `x-message-groups`. */
  private groups: MessageGroups | undefined = undefined
  private single: SingleActive | undefined = undefined

  constructor(id: number, durable: boolean, settings: QueueSettings, context: QueueContext) {
    this.id = id
    this.durable = durable
    this.logsAll = false
    this.consumers = new ConsumerRing()
    this.counts = new QueueCounts()
    this.unackedCount = 0
    this.unackedBytes = 0
    this.woken = false
    this.logPosition = 0
    this.refused = false
    this.arrivals = undefined
    this.hasLate = false
    this.isClosed = false
    this.context = context
    this.latencies = context.latencies
    this.sender = new Sender(this.consumers, context.messages, context.want)
    this.pendingLinkStates = undefined
    this.idleExpiry = undefined
    this.messages = new QueueMessages(this, settings, context)
    this.groupBy(settings.messageGroups)
    this.serveSingle(settings.singleActiveConsumer)
    this.used()
  }

  get settings(): QueueSettings {
    return this.messages.settings
  }

  get deleted(): boolean {
    return this.messages.deleted
  }

  get singleActive(): boolean {
    return this.single !== undefined
  }

  configure(settings: QueueSettings): void {
    const before = this.settings
    if (settings.messageGroups !== before.messageGroups) this.groupBy(settings.messageGroups)
    this.messages.configure(settings)
    if (settings.expiresMs === undefined) this.idleExpiry?.stop()
    this.used()
    if (settings.alteration === before.alteration) return
    this.serveSingle(settings.singleActiveConsumer)
    for (const consumer of this.consumers.all) this.tellActive(consumer)
    this.context.wake(this)
  }

  private groupBy(header: string | undefined): void {
    this.putBackGroups()
    this.groups =
      header === undefined ? undefined : new MessageGroups(this.context.messages, header)
    this.consumers.aside = this.groups !== undefined
  }

  /** Consumers that have to wait from now on keep the deliveries that they hold. */
  private serveSingle(isSingle: boolean): void {
    if (isSingle === this.singleActive) return this.single?.elect()
    this.single = isSingle ? new SingleActive(this, (each) => this.tellActive(each)) : undefined
    for (const consumer of this.consumers.all) {
      if (this.single === undefined) this.unblock(consumer, Block.waiting)
      else this.single.add(consumer)
    }
  }

  /** The queue was used: the time that it may stay unused (`x-expires`) begins anew. */
  used(): void {
    const ms = this.messages.settings.expiresMs
    if (ms === undefined || this.consumers.all.size > 0) return
    const { clock, timers, unused } = this.context
    this.idleExpiry ??= new IdleExpiry(clock, timers, () => unused(this))
    this.idleExpiry.renew(ms)
  }

  /** Messages that wait for a consumer. */
  readyCount(): number {
    return this.messages.ready.size() + (this.groups?.count() ?? 0)
  }

  delayedCount(): number {
    return this.messages.delayedCount()
  }

  readyBytes(): number {
    return this.messages.waitingBytes()
  }

  oldestArrival(): number {
    const aside = this.groups?.oldestArrival() ?? 0
    const waiting = this.messages.oldestArrival()
    return aside === 0 || waiting === 0 ? aside || waiting : Math.min(aside, waiting)
  }

  headTimestamp(): number {
    return this.messages.headTimestamp()
  }

  // HOT: once per publish and queue; bench/micro/queue.ts
  /**
   * Takes a message: delivers it if a consumer can take it now, else keeps it. Its entry words are
   * at `words[e..]`. `row` is its row if another queue keeps it already, else -1. Returns the row,
   * still -1 when it went to a consumer that need not acknowledge.
   */
  accept(words: Int32Array, e: number, flags: number, row: number): number {
    const { counts, messages } = this
    this.logPosition = 0
    if (this.isClosed) return this.acceptClosed(words, e, flags, row)
    counts.published++
    if (this.arrivals !== undefined) this.arrivals.arrived(words, e)
    if (!counts.isChanged) this.context.counted(this)
    if (this.groups !== undefined) this.context.wake(this)
    if (messages.bounds !== undefined || (flags & messages.watched) !== 0) {
      return this.acceptNew(words, e, flags, row)
    }
    const { ready } = messages
    if (ready.isEmpty()) {
      const bytes = (words[e + 4] as number) + (words[e + 5] as number)
      for (let c = this.consumers.pick(); c !== undefined; c = this.consumers.pick()) {
        // `acceptBounded` does not ask, since there a message could expire or be dropped for having to wait.
        if (bytes >= largeMessageBytes && !this.sender.admitsLarge(c, words, e, flags)) continue
        if (c.noAck) {
          if (!this.sender.sendEntry(c, words, e, flags)) continue
          if (--this.latencies.deliveries.left === 0) this.timeDelivery(-1)
          ready.pass(0)
          counts.deliveredNoAck++
          this.consumers.served(c)
          return row
        }
        if (!this.sender.canServe(c)) continue
        const kept = messages.keep(words, e, flags, row)
        const position = ready.pass(0)
        this.logPosition = messages.append(flags, position, kept, undefined)
        this.sendRow(c, kept, position, false)
        this.consumers.served(c)
        return kept
      }
    }
    const kept = messages.keep(words, e, flags, row)
    const position = ready.push(kept, 0)
    this.logPosition = messages.append(flags, position, kept, undefined)
    return kept
  }

  /** A sealed queue is about to be deleted, so it tells no sender that a message is safe. */
  setSealed(isSealed: boolean): void {
    this.isClosed = isSealed
    this.refused = isSealed
  }

  private acceptClosed(words: Int32Array, e: number, flags: number, row: number): number {
    // Routes are remembered, and can still lead to a reply queue that was just deleted.
    if (this.deleted) return row
    if ((flags & (EntryFlag.confirm | EntryFlag.moved)) !== 0) return row
    // Other senders may not try again, so their messages are kept in case the deletion fails.
    this.setSealed(false)
    const kept = this.accept(words, e, flags, row)
    this.setSealed(true)
    return kept
  }

  /** Drops a message whose id was seen before, unless it comes from a queue; gives all others to `acceptBounded`. */
  private acceptNew(words: Int32Array, e: number, flags: number, row: number): number {
    const { messages } = this
    const { ids } = messages
    const isDuplicate = ids?.isDuplicate(words, e, messages.logs(flags)) === true
    if (!isDuplicate || (flags & (EntryFlag.died | EntryFlag.moved)) !== 0)
      return this.acceptBounded(words, e, flags, row)
    this.refused = false
    this.counts.published--
    this.logPosition = ids.coveredBy()
    return row
  }

  // HOT: once per publish to a bounded queue
  /** `accept` for queues with a message TTL, a length limit, priorities or delivery times. */
  private acceptBounded(words: Int32Array, e: number, flags: number, row: number): number {
    const { messages } = this
    const { ids } = messages
    const bounds = messages.ensureBounds()
    // An acknowledgement of this turn may have freed a consumer, which makes room.
    if (this.woken && bounds.isFull(words[e + 5] as number)) this.serve()
    this.refused = bounds.refuses(words[e + 5] as number)
    if (this.refused) return this.refuse(words, e, flags, row)
    bounds.look(words, e, flags)
    if ((flags & messages.watched & EntryFlag.deliveryTime) !== 0) {
      const { clock, messages: table } = this.context
      const due = clock.fromWall(deliveryTimeOfEntry(table, words, e))
      if (due > clock.now) return this.schedule(messages.keep(words, e, flags, row), flags, due)
    }
    const level = messages.levelFor(flags)
    const { ready } = messages
    if (ready.isEmpty()) {
      for (let c = this.consumers.pick(); c !== undefined; c = this.consumers.pick()) {
        if (c.noAck) {
          if (!this.sender.sendEntry(c, words, e, flags)) continue
          if (--this.latencies.deliveries.left === 0) this.timeDelivery(-1)
          ready.pass(level)
          ids?.passed()
          this.counts.deliveredNoAck++
          this.consumers.served(c)
          return row
        }
        if (!this.sender.canServe(c)) continue
        const kept = messages.keep(words, e, flags, row)
        const position = ready.pass(level)
        this.logPosition = messages.appendWithId(flags, position, kept)
        bounds.passed(position)
        this.sendRow(c, kept, position, false)
        this.consumers.served(c)
        return kept
      }
    }
    const isLate = bounds.comesLate()
    // For at-least-once dead-lettering, a message has to be in the log before it dies.
    if (isLate && !messages.atLeastOnce()) return this.passOn(words, e, flags, row, 'expired')
    const kept = messages.keep(words, e, flags, row)
    const position = ready.push(kept, level)
    this.logPosition = messages.appendWithId(flags, position, kept)
    bounds.queued(kept, position)
    if (isLate) {
      this.hasLate = true
      this.context.wake(this)
    }
    // The length limit may have dropped this very message.
    return this.context.messages.isAlive(kept) ? kept : -1
  }

  /** Takes a new message whose delivery time is to come. Returns its row, or -1. */
  private schedule(row: number, flags: number, due: number): number {
    const { messages } = this
    const position = messages.schedule(row, due)
    this.logPosition = messages.appendWithId(flags, position, row)
    messages.bounds?.passed(position)
    messages.bounds?.enforce()
    return this.context.messages.isAlive(row) ? row : -1
  }

  /** The queue is full. */
  private refuse(words: Int32Array, e: number, flags: number, row: number): number {
    const { counts, messages, settings } = this
    counts.published--
    if (settings.overflow !== 'reject-publish-dlx' || (flags & EntryFlag.staysIfRefused) !== 0) {
      counts.overflowed++
      return row
    }
    // A dead letter that is passed on is not lost, so the queue that it comes from has nothing to report.
    if ((flags & EntryFlag.died) !== 0 && deadLettersRefused(settings)) this.refused = false
    // A publisher that gets a nack still has the message. Queues and delaying exchanges forget it.
    if ((flags & EntryFlag.confirm) !== 0) return messages.dieAtOnce(words, e, flags, row, 'maxlen')
    messages.bounds?.look(words, e, flags)
    return this.passOn(words, e, flags, row, 'maxlen')
  }

  /** A message that dies without having waited is logged until its dead letter is safe. */
  private passOn(
    words: Int32Array,
    e: number,
    flags: number,
    row: number,
    reason: DeathReason,
  ): number {
    const { messages } = this
    const { bounds, ready, settings } = messages
    if (settings.deadLetterExchange === undefined || !messages.logs(flags))
      return messages.dieAtOnce(words, e, flags, row, reason)
    const kept = messages.keep(words, e, flags, row)
    const position = ready.skip(messages.levelFor(flags))
    this.logPosition = messages.append(flags, position, kept, bounds)
    bounds?.passed(position)
    messages.die(kept, position, reason)
    return this.context.messages.isAlive(kept) ? kept : -1
  }

  /** Enforces the length limit, delivers what consumers can take, answers who asked for credit. */
  pump(): void {
    this.context.counted(this)
    if (this.hasLate) {
      this.hasLate = false
      this.messages.bounds?.expireHead()
    }
    this.serve()
    if (this.pendingLinkStates !== undefined && this.pendingLinkStates.count > 0)
      this.pendingLinkStates.answer(this.consumers, this.messages.ready.size())
  }

  /** As in RabbitMQ, a classic queue drops what is too much before it delivers, and a quorum queue after. */
  private serve(): void {
    const { bounds, levels, settings } = this.messages
    if (settings.type !== 'quorum') bounds?.enforce()
    levels.scheduled?.serveClaims(this)
    this.deliverReady()
    // Claims may have waited for messages that were due.
    levels.scheduled?.serveClaims(this)
    if (settings.type === 'quorum') bounds?.enforce()
  }

  private deliverReady(): void {
    const { messages } = this
    const { ready } = messages
    if (this.groups !== undefined) return this.groups.deliver(this)
    while (!ready.isEmpty()) {
      const c = this.consumers.pick()
      if (c === undefined) return
      if (!this.sender.canServeBacklog(c)) continue
      if (ready.levelToRead() >= 0) messages.fetch()
      // The next message is still being read from disk. The queue is pumped when it is here.
      if (!ready.take()) return
      const position = ready.takenPosition
      if (messages.isLate(ready.takenRow, position)) continue
      this.deliver(c, ready.takenRow, position, ready.takenReturned)
    }
  }

  /** Whether `consumer` can be sent a message now. */
  canServe(consumer: Consumer): boolean {
    return consumer.blocked === 0 && !consumer.ended && this.sender.canServeBacklog(consumer)
  }

  canServeClaim(consumer: Consumer): boolean {
    const isBehindDue = this.messages.levels.at(dueLevel * levelSpan)?.list.isEmpty() === false
    return !isBehindDue && !this.consumers.paused && this.canServe(consumer)
  }

  /** In a queue with message groups, the group decides who gets the message. */
  deliverClaimed(consumer: Consumer, row: number, position: number): void {
    const { messages } = this
    const passes = this.groups === undefined
    const next = messages.makeDue(row, position, passes)
    if (passes && !messages.isLate(row, next))
      this.deliver(consumer, row, next, (messages.history?.get(next) ?? 0) !== 0)
  }

  /** Sends a message that was taken out of `ready`. */
  deliver(consumer: Consumer, row: number, position: number, returned: boolean): void {
    this.sender.chargeBacklog(consumer, row, returned)
    this.sendRow(consumer, row, position, returned)
    this.consumers.served(consumer)
  }

  // HOT: once per delivery
  /** Sends a message that has a row. `Sender.canServe` has to be asked first. */
  private sendRow(c: Consumer, row: number, position: number, returned: boolean): void {
    const { counts } = this
    let flags = this.messages.beginDelivery(position, returned)
    if (returned) flags |= this.failuresFor(c)?.flagsOf(position) ?? 0
    this.sender.sendRow(c, row, position, flags)
    if (returned) counts.redelivered++
    else if (--this.latencies.deliveries.left === 0) this.timeDelivery(row)
    if (c.noAck) {
      counts.deliveredNoAck++
      this.messages.drop(row, position)
    } else {
      counts.delivered++
      this.unackedCount++
      this.unackedBytes += this.context.messages.bodySize[row] as number
      c.heldBytes += this.heldBy(row)
      this.context.deliveryMemory?.pauseIfBeyond(c)
    }
  }

  // HOT: twice per delivery that must be acknowledged
  /** The memory that a delivery takes. Its message counts only if it could wait on disk instead. */
  private heldBy(row: number): number {
    const table = this.context.messages
    const isOnDisk = this.messages.logs(table.flags[row] as number)
    return isOnDisk ? bytesPerDelivery + table.entrySize(row) : bytesPerDelivery
  }

  /**
   * The consumer has got these messages from the last leader of a cluster, which has counted those deliveries. They
   * are its own again, without being sent. `takeRecalled` has taken them out.
   */
  giveAgain(consumer: Consumer, rows: readonly number[]): void {
    const { consumers, context } = this
    for (const row of rows) this.unackedBytes += context.messages.bodySize[row] as number
    for (const row of rows) consumer.heldBytes += this.heldBy(row)
    this.unackedCount += rows.length
    consumer.delivered += rows.length
    consumer.unacked += rows.length
    if (consumer.prefetch !== 0 && consumer.unacked >= consumer.prefetch)
      consumers.block(consumer, Block.prefetch)
    if (rows.length > 0) this.single?.restore(consumer)
    this.readyCountChanged()
  }

  /** The message of `row` is delivered for the first time; -1: it comes straight from its publisher. */
  private timeDelivery(row: number): void {
    const { messages } = this.context
    const arrivedAt = row < 0 ? messages.arrival : (messages.arrivedAt[row] as number)
    this.latencies.delivered(this.id, arrivedAt)
  }

  /** Answers a `basic.get` with one message. 'full': nothing has changed, try again later. */
  get(
    channel: ConsumerChannel,
    getter: DeliveryHolder,
    request: number,
    noAck: boolean,
  ): GetOutcome {
    this.used()
    if (this.consumers.paused) return 'empty'
    // An answer that waited would hold up the acknowledgements behind it.
    if (!noAck && this.context.deliveryMemory?.refusesGet(getter) === true) return 'empty'
    const { messages } = this
    messages.bounds?.expireHead()
    const { ready } = messages
    const first = ready.first()
    if (ready.levelToRead() >= 0) messages.fetch()
    if (first < 0) {
      if (ready.size() > 0) return 'full'
      this.counts.gotEmpty++
      this.context.counted(this)
      return 'empty'
    }
    if (!this.sender.admitsGot(channel, first)) return 'full'
    ready.take()
    const position = ready.takenPosition
    messages.bounds?.taken(first, position)
    const flags = messages.beginDelivery(position, ready.takenReturned)
    const id = noAck ? 0 : channel.unacked.push(first, position, getter.slot)
    this.sender.sendGot(
      channel,
      request,
      first,
      id,
      noAck ? flags | EntryFlag.settled : flags,
      ready.size(),
    )
    this.readyCountChanged()
    if (ready.takenReturned) this.counts.redelivered++
    else if (--this.latencies.deliveries.left === 0) this.timeDelivery(first)
    if (noAck) {
      this.counts.gotNoAck++
      messages.drop(first, position)
    } else {
      this.counts.got++
      getter.unacked++
      this.unackedCount++
      this.unackedBytes += this.context.messages.bodySize[first] as number
    }
    return 'sent'
  }

  settled(holder: DeliveryHolder, row: number, position: number, outcome: number): void {
    const { counts, messages } = this
    holder.unacked--
    // Added headers can have made the message larger than it was counted.
    if (holder instanceof Consumer)
      holder.heldBytes = holder.unacked === 0 ? 0 : holder.heldBytes - this.heldBy(row)
    this.unackedCount--
    this.unackedBytes -= this.context.messages.bodySize[row] as number
    if (!counts.isChanged) this.context.counted(this)
    if (this.consumers.tap !== undefined) this.consumers.tap.settled(row, outcome)
    if (messages.deleted) {
      this.context.messages.release(row)
      return
    }
    this.groups?.settled(holder, position, this)
    if (outcome === Outcome.complete) {
      counts.acknowledged++
      messages.drop(row, position)
    } else if (outcome === Outcome.discard) {
      counts.rejected++
      messages.die(row, position, 'rejected')
    } else {
      this.failuresFor(holder)?.returned(position, outcome === Outcome.requeueFailed)
      messages.takeBack(row, position, outcome)
    }
  }

  /** Undefined unless this is a classic queue, and the holder a receiver of AMQP 1.0. */
  private failuresFor(holder: DeliveryHolder): ClassicFailures | undefined {
    const isReceiver = holder instanceof Consumer && holder.link !== undefined
    if (!isReceiver || this.settings.type !== 'classic') return undefined
    this.messages.failures ??= new ClassicFailures()
    return this.messages.failures
  }

  annotate(row: number, position: number, headers: FieldTable): number {
    return this.messages.annotate(row, position, headers)
  }

  // HOT: once per settled delivery
  /** Serves `consumer` again if a settled delivery has brought it below its prefetch. */
  afterSettle(consumer: Consumer): void {
    if ((consumer.blocked & (Block.waiting | Block.timeout)) !== 0) this.single?.elect()
    if ((consumer.blocked & Block.memory) !== 0)
      this.context.deliveryMemory?.resumeIfBelow(consumer)
    if ((consumer.blocked & Block.prefetch) !== 0 && consumer.unacked < consumer.prefetch) {
      this.unblock(consumer, Block.prefetch)
    }
  }

  unblock(consumer: Consumer, reason: number): void {
    const canBeServed = this.consumers.unblock(consumer, reason)
    if (reason === Block.takeover) this.tellActive(consumer)
    if (!canBeServed) return
    this.groups?.freed(consumer, this)
    const { levels, ready } = this.messages
    if (ready.size() > 0 || levels.scheduled?.hasClaims === true) this.context.wake(this)
  }

  /** An AMQP 1.0 receiver grants credit. The parameters are those of `Record.linkCredit`. */
  grantCredit(consumer: Consumer, deliveryCount: number, credit: number, flags: number): void {
    const { link } = consumer
    if (link === undefined) return
    const mustAnswer = link.grant(deliveryCount, credit, flags)
    if (link.toldActive === undefined) this.tellActive(consumer)
    if (link.credit > 0) this.unblock(consumer, Block.credit)
    else this.consumers.block(consumer, Block.credit)
    if (!mustAnswer) return
    this.pendingLinkStates ??= new PendingLinkStates()
    this.pendingLinkStates.add(consumer)
    this.context.wake(this)
  }

  private tellActive(consumer: Consumer): void {
    if (this.settings.type !== 'quorum') return
    const isActive = this.single === undefined || this.single.active === consumer
    tellWhetherActive(consumer, isActive, this.messages.ready.size())
  }

  addConsumer(consumer: Consumer): void {
    this.consumers.add(consumer)
    this.single?.add(consumer)
    this.context.counted(this)
    this.idleExpiry?.stop()
    if (this.messages.ready.size() > 0) this.context.wake(this)
  }

  /** It may still settle its deliveries. If it was the single active one, another takes over. */
  removeConsumer(consumer: Consumer): void {
    consumer.ended = true
    this.consumers.remove(consumer)
    this.context.counted(this)
    this.used()
    this.single?.remove(consumer)
  }

  /** The messages that wait for a retry or for their group go back among the others. */
  putBackAside(): void {
    this.putBackGroups()
    this.messages.putBackRetries()
  }

  putBackGroups(): void {
    this.groups?.putBackAll(this)
  }

  /** Drops all messages that wait for a consumer; returns how many. */
  purge(): number {
    this.putBackGroups()
    const count = this.messages.purge()
    this.readyCountChanged()
    return count
  }

  /** An AMQP 1.0 receiver that drains its credit may have waited for the messages that are gone. */
  readyCountChanged(): void {
    this.context.counted(this)
    if (this.pendingLinkStates !== undefined && this.pendingLinkStates.count > 0)
      this.context.wake(this)
  }

  /** The queue is deleted. Waiting messages go now, unsettled ones when they are settled. */
  destroy(): void {
    this.isClosed = true
    this.putBackGroups()
    this.messages.destroy()
    this.idleExpiry?.stop()
  }
}
