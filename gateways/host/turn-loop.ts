// The turns of a gateway thread. A turn begins with a chunk from a socket, a signal from the
// shards, or a timer. At its end, everything that was written goes out once: each outbox to its
// socket, and all records to the rings of the shards.
//
// On a small machine a shard works on the same thread. It gets its turn when all sockets were read, so
// one turn serves all chunks that came together, and the answers leave in the same round of the event
// loop.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { LocalShard } from '../../shared/bus/local-shard.ts'
import type { BlockOutbox } from './outbox.ts'
import type { StepKind } from './scheduling/slice-scheduler.ts'
import { SliceScheduler } from './scheduling/slice-scheduler.ts'
import type { TimeSource } from './time-source.ts'

/** What the loop needs of a connection. */
export interface TurnMember {
  readonly out?: Pick<BlockOutbox, 'isSmall' | 'size'>
  /** Sends the outbox to the socket. */
  flush(): void
  /** Asked instead of `flush` in a turn with very much to write. True if it can be flushed later. */
  postpone(): boolean
  /**
   * Records from the bus were handled, so the connection tries to go on with bytes that wait. False
   * when it does not wait for anything any more.
   */
  proceed(): boolean
  /** The other sockets were served (see `TurnLoop.yieldToOthers`). */
  onOthersServed(): void
}

type Write = Pick<TurnMember, 'flush' | 'out'>

/** After so many turns of a shard on this thread, the sockets are looked at again. */
const localTurnsMax = 2
/** A write takes some 20 microseconds. A turn with more outboxes than this postpones those that can wait. */
export const writesPerTurn = 128
/** So many postponed outboxes are sent in one step while a client is interactive. */
const writesPerStep = 4
/** An outbox counts as a further write for so many of its bytes. */
export const bytesPerWrite: number = 128 * 1024
/** While a client is interactive, the sockets are read after any turn of the shard that takes so many milliseconds. */
export const longTurnMs = 4

/** Each thread has one. */
export class TurnLoop {
  readonly port: GatewayPort
  readonly time: TimeSource
  readonly slices: SliceScheduler
  /** The time at the beginning of the turn, in milliseconds of the monotonic clock. */
  now: number
  /** The shard of this thread gets no further turn until an interactive client is read, or the round ends. */
  hadLongTurn = false
  private touched: TurnMember[]
  private flushing: TurnMember[]
  private waiting: TurnMember[]
  private readonly yielding: TurnMember[]
  private readonly postponed: Set<Write>
  private readonly postponedLarge: Set<Write> = new Set()
  private rotation: number
  private readonly localShard: LocalShard | undefined
  private isTurnPlanned: boolean
  private wakePlanned: boolean
  private isWakeDue = false
  private readsInRound = 0
  private readsInLastRound = 0
  /** How often the thread had been signalled when it last read the bus. */
  private busMark = 0
  private stopped: boolean

  constructor(port: GatewayPort, time: TimeSource, localShard?: LocalShard, isSliced = false) {
    this.slices = new SliceScheduler(time, this.wake, isSliced)
    this.port = port
    // The step is deferred first, so that it gets its place behind the outboxes of the current turn.
    port.afterWrites = (step) => this.defer('sweep', () => this.postpone({ flush: step }))
    this.localShard = localShard
    if (localShard !== undefined) localShard.onDue = () => this.serveShard()
    this.time = time
    this.now = time.now()
    this.touched = []
    this.flushing = []
    this.waiting = []
    this.yielding = []
    this.postponed = new Set()
    this.rotation = 0
    this.isTurnPlanned = false
    this.wakePlanned = false
    this.stopped = false
  }

  /** Begins to read records from the bus. */
  start(): void {
    this.serveBus()
  }

  /** Stops reading records from the bus. A shard of this thread goes on until it is told to stop. */
  stop(): void {
    this.stopped = true
  }

  /** Begins a turn. */
  begin(): void {
    this.now = this.time.now()
    this.port.times.begin(this.time.shardNow?.() ?? this.now)
  }

  /**
   * Sends the outbox of `member` at the end of the turn. A member has to make sure that it calls
   * this only once in each turn.
   */
  touch(member: TurnMember): void {
    this.touched.push(member)
  }

  /** Runs `step` in a turn of its own, when the scheduler has time for it. */
  defer(kind: StepKind, step: () => void): void {
    this.slices.add(kind, () => {
      this.begin()
      step()
      this.end()
    })
  }

  /** Whether the shard of this thread holds back bulk work for other clients. */
  isBulkPaused(): boolean {
    return this.localShard?.isPaused() === true
  }

  isSlicing(): boolean {
    return this.slices.isSlicing(this.now)
  }

  /** Calls `member.onOthersServed()` when all other sockets had their turn. */
  yieldToOthers(member: TurnMember): void {
    if (this.yielding.length === 0) setImmediate(this.endYield)
    this.yielding.push(member)
  }

  /**
   * Calls `member.proceed()` whenever records from the bus were handled, until it returns false.
   */
  wait(member: TurnMember): void {
    this.waiting.push(member)
  }

  /**
   * Ends a turn. Records that the shards have sent meanwhile are handled too: the event loop may
   * read many chunks of one socket before it comes to the next signal.
   */
  end(): void {
    if (this.port.drain()) this.proceedAll()
    this.sendOut()
    if (this.touched.length > 0) this.planTurn()
    // Much at once is told to a shard without delay, but one on this thread still needs its turn.
    if (this.port.show() || this.localShard?.isAsked() === true) this.wakeSoon()
    this.endLongTurn()
  }

  /** Returns whether the turn has kept an interactive client waiting. If so, what follows counts as a new turn. */
  private endLongTurn(): boolean {
    const ms = this.isSlicing() ? this.time.now() - this.now : 0
    if (ms < longTurnMs) return false
    this.slices.onLongTurn(ms)
    this.begin()
    return true
  }

  /**
   * Called after the turn of a read. If rounds have a single read, and its client waits for the answer,
   * the shards get it without waiting for the end of the round.
   */
  afterRead(isAwaited: boolean): void {
    if (!this.isWakeDue) return
    if (isAwaited) this.hadLongTurn = false
    if (++this.readsInRound === 1 && this.readsInLastRound <= 1 && isAwaited) this.wake()
  }

  /**
   * Lets waiting members try again even if nothing has come from the bus, for example since an
   * alarm has ended.
   */
  retryWaiting(): void {
    this.begin()
    this.proceedAll()
    this.end()
  }

  /** Sends what the turn has written to sockets, and writes the rest of what the shards have to know. */
  private sendOut(): void {
    this.flushTouched()
    // Flushing may write more, such as window that is given back. That goes out too, but only once,
    // since it could go on for ever.
    if (this.touched.length > 0) this.flushTouched()
    this.port.reportTimes()
  }

  private flushTouched(): void {
    const members = this.touched
    if (members.length === 0) return
    this.touched = this.flushing
    this.flushing = members
    const areMany = members.length > writesPerTurn
    const areManyLarge = this.areManyLarge(members)
    for (const member of members) {
      const mayWait = isLarge(member) ? areManyLarge : areMany
      if (mayWait && member.postpone()) this.postpone(member)
      else member.flush()
    }
    members.length = 0
  }

  /** To write large outboxes in steps costs throughput, so that is done only for the sake of an interactive client. */
  private areManyLarge(members: readonly TurnMember[]): boolean {
    if (!this.slices.hadInteractiveClient(this.now)) return false
    // Clients that ask for more one by one must not overtake those that wait.
    if (this.postponedLarge.size > 0) return true
    return members.length > 1 && members.reduce(addLargeWrites, 0) > writesPerTurn
  }

  private postpone(write: Write): void {
    if (this.postponed.size === 0) this.defer('sweep', this.flushPostponed)
    this.postponed.add(write)
    if (isLarge(write)) this.postponedLarge.add(write)
  }

  private readonly flushPostponed = (): void => {
    const writesMax = this.isSlicing() ? writesPerStep : writesPerTurn
    let writes = 0
    for (const member of this.postponed) {
      this.postponed.delete(member)
      this.postponedLarge.delete(member)
      writes += writesOf(member)
      member.flush()
      if (writes >= writesMax) break
    }
    if (this.postponed.size > 0) this.defer('sweep', this.flushPostponed)
  }

  private readonly serveBus = (): void => {
    if (this.stopped && this.localShard === undefined) return
    this.readBus()
    // If more has come meanwhile, sockets are served before the next round, so that neither side
    // has to wait for ever.
    if (this.port.sleep(this.busMark, this.serveBus)) setImmediate(this.serveBus)
  }

  /** Handles what other threads have sent, without waiting until their signal comes through the event loop. */
  pollBus(): void {
    if (!this.stopped && this.port.mark() !== this.busMark) this.readBus()
  }

  /** Handles the records that the rings have at the beginning, and no more. */
  private readBus(): void {
    this.busMark = this.port.mark()
    if (this.localShard !== undefined) this.serveShard()
    else {
      this.begin()
      this.port.drain()
      this.proceedAll()
      this.end()
    }
  }

  /**
   * Gives the shard of this thread its turn, and sends out what it answers. What it finds to do then is
   * done at once, but only once, since other sockets wait.
   */
  private serveShard(): void {
    const { localShard, port } = this
    if (localShard === undefined) return
    this.begin()
    let more = true
    for (let turns = 0; more && turns < localTurnsMax && !this.hadLongTurn; turns++) {
      more = localShard.turn()
      port.drain()
      this.proceedAll()
      this.sendOut()
      port.flush()
      if (localShard.isAsked()) more = true
      this.hadLongTurn = this.endLongTurn()
    }
    if (more || this.hadLongTurn || this.touched.length > 0) this.wakeSoon()
  }

  /**
   * Wakes the shards after all sockets were read. So one system call serves all chunks that came
   * together.
   */
  private wakeSoon(): void {
    this.isWakeDue = true
    if (this.wakePlanned) return
    this.wakePlanned = true
    setImmediate(this.endRound)
  }

  private readonly endRound = (): void => {
    this.wakePlanned = false
    this.hadLongTurn = false
    this.readsInLastRound = this.readsInRound
    this.readsInRound = 0
    this.wake()
  }

  private readonly endYield = (): void => {
    for (const member of this.yielding.splice(0)) member.onOthersServed()
  }

  /** Lets the shards handle what the turns so far have written, without waiting for further sockets. */
  readonly wake = (): void => {
    if (!this.isWakeDue) return
    this.isWakeDue = false
    this.port.wake()
    this.serveShard()
  }

  /** Plans a turn, which sends what was written outside of one. */
  planTurn(): void {
    if (this.isTurnPlanned) return
    this.isTurnPlanned = true
    setImmediate(() => {
      this.isTurnPlanned = false
      this.begin()
      this.end()
    })
  }

  private proceedAll(): void {
    const count = this.waiting.length
    if (count === 0) return
    const members = this.waiting
    this.waiting = []
    // Each time another member begins, so that not always the same one gets the room in a ring.
    this.rotation = (this.rotation + 1) % count
    for (let i = 0; i < count; i++) {
      const member = members[(i + this.rotation) % count] as TurnMember
      if (member.proceed()) this.waiting.push(member)
    }
  }
}

function isLarge({ out }: Write): boolean {
  return out?.isSmall() === false
}

function addLargeWrites(sum: number, write: Write): number {
  return isLarge(write) ? sum + writesOf(write) : sum
}

function writesOf({ out }: Write): number {
  return 1 + Math.floor((out?.size() ?? 0) / bytesPerWrite)
}
