// What queues need of the log that makes them durable. A queue appends its changes and goes on. It
// must not assume that they are committed at once, or on this machine: on a single node the log is
// a write-ahead log of the shard (core/store/wal/wal-log.ts), in a cluster it would be a replicated
// one. `MemoryLog` is for nodes that store nothing.

import type { AliveSet } from './alive-set.ts'
import type { DeliveryHistory } from './delivery-history.ts'
import type { StreamLog, StreamOwner, StreamSettings } from './stream-log.ts'

/**
 * In a queue with priorities, the messages of each level have positions from `level * levelSpan`
 * on.
 */
export const levelSpan: number = 2 ** 45

/** In a quorum queue, the level of the messages that wait for their delivery time. */
export const scheduledLevel = 33

export function levelOf(position: number): number {
  return Math.floor(position / levelSpan)
}

/** The log's handle of a durable queue, or of one level of a queue with priorities. */
export interface QueueLog {
  readonly queue: number
  /** Where the positions of a journal begin, if not at 0. Only journals, which have negative ids, can be opened twice. */
  readonly firstPosition?: number
}

/**
 * What the log needs of a queue: to restore it after a restart, and to let its messages leave
 * memory when they are on disk. Positions are those in the queue.
 */
export interface BacklogOwner {
  /**
   * After a restart: the message at `position` is in `row`, which is held for the queue. Called in
   * rising order.
   */
  restore(row: number, position: number): void
  /**
   * After a restart: `count` messages in [from, to) are on disk only. Their bodies have about
   * `bytes` together; `spans` tell what they have at least.
   */
  restoreStored(
    count: number,
    from: number,
    to: number,
    bytes: number,
    spans: readonly SizedSpan[],
  ): void
  /**
   * After a restart: new messages get positions from `next` on. Those below `deliveredTo` may have
   * been delivered before.
   */
  restoreEnd(next: number, deliveredTo: number): void
  /**
   * After a restart, before `restore`: the message at `position` expires at the wall-clock time
   * `at`.
   */
  restoreExpiry(position: number, at: number): void
  /**
   * After a restart: there are messages of another priority level, which has to be opened if it is
   * not.
   */
  restoreLevel(level: number): void
  /**
   * All persistent messages below `to` can be read back from disk, so the queue may release their
   * rows. It may keep at most `bytes` of messages, even if its own budget is larger.
   */
  pageOut(to: number, bytes: number): void
  /** No message at this position or behind it was ever delivered. */
  undeliveredFrom(): number
  /**
   * All messages that are on disk only are in [storedFrom, storedTo). The two are equal if there
   * are none.
   */
  storedFrom(): number
  storedTo(): number
  /**
   * A message was read from disk into `row`, which is held for the queue. Called in rising order.
   */
  load(row: number, position: number): void
  /** The delivery history that the queue has logged by `logHistory`; undefined if it keeps none. */
  readonly history: DeliveryHistory | undefined
  /** After a restart, before `restore`: the last word that `logHistory` has logged for a message. */
  restoreHistory(position: number, word: number): void
  /** Headers that consumers have added, as `annotate` has logged them. */
  readonly annotations?: ReadonlyMap<number, Uint8Array> | undefined
  /** After a restart, before `restore`: the last table that `annotate` has logged for a message. */
  restoreAnnotation?(position: number, table: Uint8Array): void
  /**
   * A `fetch` has ended; `exhausted`: nothing is left on disk. Returns how many messages should
   * have been there and were not.
   */
  loadEnd(exhausted: boolean): number
}

/** Gets the messages that `Log.readSome` reads. */
export interface SomeSink {
  /** A message was read into `row`, which is held for the receiver. */
  loadSome(row: number, position: number): void
  /** A piece was read; `exhausted`: it was the last, even if not all wanted messages were found. */
  someEnd(exhausted: boolean): void
}

/**
 * The log of a shard. Positions in the log count up from 1, and 0 means that there is nothing to
 * wait for. Positions in a queue are something else: the numbers of its messages.
 */
export interface Log {
  /**
   * A durable queue, or one more priority level of it, was created. All further calls for it need
   * the result.
   */
  openQueue(queue: number, owner: BacklogOwner, level: number): QueueLog
  /** Deletes a queue with all its messages. */
  deleteQueue(log: QueueLog): void
  /** A stream was created; `name` is that of its queue. */
  openStream(queue: number, name: string, settings: StreamSettings, owner: StreamOwner): StreamLog
  /**
   * Whether a message with `extents` further extents can be appended for `queues` durable queues
   * now. If not, the log rings the shard's doorbell once when that may have changed.
   */
  hasRoom(extents: number, queues: number): boolean
  /**
   * Whether the messages that the broker sends by itself, such as dead letters, have to wait since the disk refuses.
   * No alarm stops them, so they would use up the room that clients need. The doorbell is rung as for `hasRoom`.
   */
  holdsBackCopies(): boolean
  /**
   * Logs that a message was added to a durable queue at `position`. `expiry` is the wall-clock time
   * at which it expires, 0: never. Returns the log position at which it is safe.
   */
  enqueue(log: QueueLog, position: number, row: number, expiry: number): number
  /**
   * One message is about to go to several queues. What they settle or deliver is logged only at
   * `endFanOut`, since after each record in between, the bytes of the message would be written again.
   */
  beginFanOut(): void
  endFanOut(): void
  /** While this is false, nobody waits for what is enqueued, so the log may sync it later, with other records. */
  isAwaited: boolean
  /**
   * A crash leaves all or nothing of what queues log until `endAtomic`, if that fits into a block of 1 MiB. The bytes
   * of a large first message do not count. What goes to streams is on disk before the rest. Calls may be nested.
   */
  beginAtomic(): void
  endAtomic(): void
  /**
   * Logs that the messages in [from, from + count) have left the queue. Some of these positions may
   * be empty.
   */
  settle(log: QueueLog, from: number, count: number): void
  /** The message at `position` is about to be settled since it has moved on, so its file must outlast that record. */
  noteMove(log: QueueLog, position: number): void
  /**
   * Logs the delivery history of a message (core/model/log/delivery-history.ts), which is kept until the
   * message is settled.
   */
  logHistory(log: QueueLog, position: number, word: number): void
  /**
   * Whether quorum queues call `logDelivery`, so that after a crash it is known which messages were
   * delivered, and how often. The leader of a cluster does that.
   */
  readonly tracksDeliveries: boolean
  /** As `logHistory`, for a delivery that must not leave before this is committed. */
  logDelivery(log: QueueLog, position: number, word: number): void
  /** A queue begins to call `logDelivery`. Messages below `position` may have been delivered without that. */
  trackFrom(log: QueueLog, position: number): void
  /** As `barrier`, for the deliveries that were logged so far. */
  deliveryBarrier(): number
  /**
   * Logs headers that a consumer has added to a message, as an encoded table, which is kept until
   * the message is settled.
   */
  annotate(log: QueueLog, position: number, table: Uint8Array): void
  /** Whether the log has the message at `position`, and it is not settled. */
  isAlive(log: QueueLog, position: number): boolean
  /** For how many positions in [from, to) that holds. */
  countAlive(log: QueueLog, from: number, to: number): number
  /**
   * The first position from `from` on whose message is in the log and not settled; `Infinity`:
   * there is none.
   */
  nextAlive(log: QueueLog, from: number): number
  /**
   * Reads the next messages of those that are on disk only. `load` is called for each, `loadEnd` at
   * the end.
   */
  fetch(log: QueueLog): void
  /** Whether a `fetch` waits for the disk. One that waits for memory does not count. */
  isReading(log: QueueLog): boolean
  /** Whether the node has more messages in memory than its backlogs should keep there. */
  isMemoryShort(): boolean
  /** Makes the next read begin again with the first message on disk. Not allowed while `isReading`. */
  rewind(log: QueueLog): void
  /**
   * Begins to read the messages in `wanted`, out of those of a queue that are on disk only. The set
   * may change meanwhile. Each call of the returned function reads a piece and hands it to `sink`.
   */
  readSome(log: QueueLog, wanted: AliveSet, sink: SomeSink): () => void
  /** Takes the answers to `fetch` and `readSome`. True if there were any. */
  poll(): boolean
  /**
   * The position at which everything appended so far is committed, settled messages too. It is
   * reached even if nothing else is appended. -1: some of it has found no room yet, ask again.
   */
  barrier(): number
  /** Whether the disk has refused the last attempt to commit. */
  isFailing(): boolean
  /** Everything up to this position is as durable as this log makes it. */
  readonly committedUpTo: number
  /**
   * The shard's turn ends. `isAwaited`: somebody waits for a commit, so the next one has to wake
   * the shard. True if there has been a commit meanwhile.
   */
  rest(isAwaited: boolean): boolean
  /**
   * Starts the commit of what was appended (in memory, it is complete at once), and looks how far
   * earlier commits have come.
   */
  flush(): void
}

/** The log of a node without storage. It counts positions and keeps nothing. */
export class MemoryLog implements Log {
  isAwaited = true
  readonly tracksDeliveries: boolean = false
  committedUpTo: number
  private appended: number

  constructor() {
    this.committedUpTo = 0
    this.appended = 0
  }

  openQueue(queue: number, _owner: BacklogOwner, _level: number): QueueLog {
    return { queue }
  }

  /** Counts positions only, so nothing can be read back. */
  openStream(
    _queue: number,
    _name: string,
    _settings: StreamSettings,
    _owner: StreamOwner,
  ): StreamLog {
    return {
      folder: '',
      append: () => ++this.appended,
      appendBatch: () => ++this.appended,
      writer: () => 1,
      storeOffset: () => {},
      storeSequence: () => {},
      removeOffset: () => {},
      configure: () => {},
      openCursor: () => ({ allow: () => {}, permit: () => {}, close: () => {} }),
      delete: () => {},
    }
  }

  fetch(_log: QueueLog): void {}

  isReading(_log: QueueLog): boolean {
    return false
  }

  isMemoryShort(): boolean {
    return false
  }

  rewind(_log: QueueLog): void {}

  isAlive(_log: QueueLog, _position: number): boolean {
    return false
  }

  countAlive(_log: QueueLog, _from: number, _to: number): number {
    return 0
  }

  nextAlive(_log: QueueLog, _from: number): number {
    return Number.POSITIVE_INFINITY
  }

  readSome(_log: QueueLog, _wanted: AliveSet, _sink: SomeSink): () => void {
    return () => {}
  }

  poll(): boolean {
    return false
  }

  deleteQueue(_log: QueueLog): void {
    this.appended++
  }

  hasRoom(_extents: number, _queues: number): boolean {
    return true
  }

  holdsBackCopies(): boolean {
    return false
  }

  noteMove(): void {}

  beginFanOut(): void {}

  endFanOut(): void {}

  beginAtomic(): void {}

  endAtomic(): void {}

  enqueue(_log: QueueLog, _position: number, _row: number, _expiry: number): number {
    return ++this.appended
  }

  settle(_log: QueueLog, _from: number, _count: number): void {
    this.appended++
  }

  logHistory(_log: QueueLog, _position: number, _word: number): void {
    this.appended++
  }

  logDelivery(): void {}

  trackFrom(): void {}

  deliveryBarrier(): number {
    return 0
  }

  annotate(_log: QueueLog, _position: number, _table: Uint8Array): void {
    this.appended++
  }

  isFailing(): boolean {
    return false
  }

  barrier(): number {
    return this.appended
  }

  rest(): boolean {
    return false
  }

  flush(): void {
    this.committedUpTo = this.appended
  }
}

/** The messages on disk from the end of the span before this one up to position `to`. */
export interface SizedSpan {
  readonly to: number
  /** Their bodies have at least this size together. */
  bytes: number
  /** They may have so many bytes more. */
  unmeasured: number
  /** No body that counts in `bytes` is larger. */
  largest: number
}
