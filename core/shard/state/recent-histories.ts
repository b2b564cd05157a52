// The last messages of the exchanges of the type x-recent-history. They are in memory, and all on the registry's
// shard, which is the first to know of a new binding. The other shards forward to a history as they do to a queue.

import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import { decodeHeader, PropertyScan } from '../../../shared/message/properties.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { MessageTarget } from '../../model/queue/queue.ts'

/** What all histories may keep together. They cannot move to disk, so a memory alarm leaves them less. */
export const historyBytesMax: number = 64 * 1024 * 1024
export const historyBytesInAlarm: number = historyBytesMax / 16
/** A message takes about so many bytes besides its own. */
const bytesPerRow = 64

const noStoreKey = encodeUtf8('x-recent-history-no-store')
const scan = new PropertyScan()

/** Hears of each message that a history takes, with the shard that has routed it. */
export interface HistoryListener {
  onKept(row: number, shard: number): void
}

export class RecentHistories {
  /** Every shard knows all of them, by the id of the exchange. */
  readonly byId: Map<number, RecentHistory> = new Map()
  readonly messages: MessageTable
  bytes = 0

  constructor(messages: MessageTable) {
    this.messages = messages
  }

  declare({ id, table: { historyLength } }: ExchangeRecord): void {
    if (historyLength !== undefined && !this.byId.has(id))
      this.byId.set(id, new RecentHistory(id, historyLength, this))
  }

  remove({ id }: ExchangeRecord): void {
    const history = this.byId.get(id)
    while (history !== undefined && history.bytes > 0) history.dropOldest()
    this.byId.delete(id)
  }

  /** The largest history loses messages, so that a busy exchange does not empty a quiet one. */
  trim(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      const largest = this.byId
        .values()
        .reduce((one, other) => (other.bytes > one.bytes ? other : one))
      const lossMax = largest.bytes / 16
      const before = this.bytes
      // Several go for each search, since there can be thousands of histories.
      while (before - this.bytes < lossMax) largest.dropOldest()
    }
  }
}

export class RecentHistory {
  readonly id: number
  readonly listeners: Set<HistoryListener> = new Set()
  bytes = 0
  private readonly lengthMax: number
  private readonly all: RecentHistories
  /** The rows of the messages from `head` on, oldest first. */
  private readonly kept: number[] = []
  private head = 0
  private readonly targets: MessageTarget[] = []

  constructor(id: number, lengthMax: number, all: RecentHistories) {
    this.id = id
    this.lengthMax = lengthMax
    this.all = all
  }

  rows(): number[] {
    return this.kept.slice(this.head)
  }

  /** What takes the messages that `shard` routes. */
  targetFor(shard: number): MessageTarget {
    this.targets[shard] ??= {
      id: this.id,
      durable: false,
      logsAll: false,
      logPosition: 0,
      refused: false,
      accept: (words, e, flags, row) => {
        if (!isNoStore(this.all.messages, words, e)) this.keep(words, e, flags, shard)
        return row
      },
    }
    return this.targets[shard]
  }

  private keep(words: Int32Array, e: number, flags: number, shard: number): void {
    const { all } = this
    // Queues rely on the flags of a row to tell what the log has, so this one is not shared with them.
    const own = all.messages.add(words, e, flags)
    for (const listener of this.listeners) listener.onKept(own, shard)
    this.count(own, 1)
    if (this.kept.push(own) - this.head > this.lengthMax) this.dropOldest()
    all.trim(historyBytesMax)
  }

  dropOldest(): void {
    const row = this.kept[this.head++] as number
    this.count(row, -1)
    this.all.messages.release(row)
    if (2 * this.head < this.kept.length) return
    this.kept.splice(0, this.head)
    this.head = 0
  }

  private count(row: number, sign: 1 | -1): void {
    const bytes = sign * (this.all.messages.entrySize(row) + bytesPerRow)
    this.bytes += bytes
    this.all.bytes += bytes
  }
}

function isNoStore(messages: MessageTable, words: Int32Array, e: number): boolean {
  const bytes = messages.slabBytesOf(words[e] as number)
  const propsAt = (words[e + 1] as number) + (words[e + 2] as number) + (words[e + 3] as number)
  scan.scan(bytes, propsAt, words[e + 4] as number)
  return decodeHeader(scan, bytes, noStoreKey)?.value === true
}
