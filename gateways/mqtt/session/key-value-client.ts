// Access to the key-value store on disk. Writes that come while another is under way are gathered
// and sent together: many retained messages at once cost only as many transactions as the disk can
// take.

import { Buffer } from 'node:buffer'
import { assert } from '../../../shared/assert.ts'
import type { OpOf, WrittenRow as Row, RowQuota } from '../../../shared/bus/control.ts'
import { largeValueBytes } from '../../../shared/bus/control.ts'
import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { Answer, Replies } from '../../../shared/bus/replies.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { LargeValues } from './large-values.ts'

/**
 * When more bytes than this are on their way to the disk, whoever wants to write more has to wait.
 */
const busyBytes: number = 8 * 1024 * 1024
/** So many keys are asked for in one request, which limits the size of its answer. */
export const questionsMax = 256

type ReadName = 'keyValueGet' | 'keyValueScan' | 'keyValueTake'

interface Question {
  readonly key: Uint8Array
  readonly done: (value: Uint8Array | undefined) => void
}

type OnWritten = (reply: Replies['keyValueWrite']) => void
export type StoredRow = readonly [key: Uint8Array, value: Uint8Array]

/** A row with the beginning of its value. */
export interface RowHead {
  readonly key: Uint8Array
  readonly head: Uint8Array
  readonly size: number
}

export type RowStore = Pick<KeyValueClient, 'get' | 'write' | 'scanPages'>

export class KeyValueClient {
  private readonly port: GatewayPort
  private gathered: Map<string, { readonly rows: Row[]; readonly authors: number[] }>
  private waiting: { readonly table: string; readonly done: OnWritten }[]
  private readonly quotas: Map<string, { readonly quota: RowQuota }> = new Map()
  /** Questions that came while another one about the same table was under way. */
  private readonly waitingQuestions: Map<string, Question[]>
  private underWay: number
  /** Bytes that are not on disk yet, including those that are not sent yet. */
  private bytes: number
  private gatheredBytes: number
  private readonly waitingWriters: (() => void)[] = []
  private readonly largeValues: LargeValues = new LargeValues((table, key, done) =>
    this.read<'keyValueGet'>({ op: 'keyValueGet', table, keys: [key] }, done),
  )

  constructor(port: GatewayPort) {
    this.port = port
    this.gathered = new Map()
    this.waiting = []
    this.waitingQuestions = new Map()
    this.underWay = 0
    this.bytes = 0
    this.gatheredBytes = 0
  }

  /** Whether so much is on its way to the disk that no more should be written now. */
  isBusy(): boolean {
    return this.bytes > busyBytes
  }

  /** Whether the disks of the cluster are nearly full. The store refuses nothing, so writers have to ask. */
  lacksSpace(): boolean {
    return Atomics.load(this.port.nodeWords, NodeWord.severeDisk) !== 0
  }

  /** For a writer that has found the store busy: calls `write` when that is over. */
  whenFree(write: () => void): void {
    this.waitingWriters.push(write)
  }

  /** All later writes to the table keep within it. */
  setQuota(table: string, quota: RowQuota): void {
    this.quotas.set(table, { quota })
  }

  /**
   * Writes a row, or deletes it if `value` is null. `done` is called when that is on disk. In a cluster, nothing is
   * written if the connection with the number `author` was closed for a change of the leader.
   */
  write(
    table: string,
    key: Uint8Array,
    value: Uint8Array | null,
    done: () => void,
    author = 0,
  ): void {
    this.writeRow(table, [key, value], () => done(), author)
  }

  /** As `write`. `done` gets the answer to all rows of the table that were sent with this one. */
  writeRow(table: string, row: Row, done: OnWritten, author: number): void {
    const [key, value] = row
    const batch = this.gathered.get(table) ?? { rows: [], authors: [] }
    if (batch.rows.length === 0) this.gathered.set(table, batch)
    batch.rows.push(row)
    batch.authors.push(author)
    const size = key.length + (value?.length ?? 0)
    this.bytes += size
    this.gatheredBytes += size
    this.waiting.push({ table, done })
    if (this.underWay === 0) this.send()
  }

  /** Deletes rows, except those that have been written again, so that their value no longer begins with `head`. */
  deleteUnchanged(table: string, found: readonly { key: Uint8Array; head: Uint8Array }[]): void {
    const rows = found.map(({ key }): Row => [key, null])
    const ifHeads = found.map(({ head }) => head)
    const op = { op: 'keyValueWrite', table, rows, ifHeads, ...this.quotas.get(table) } as const
    this.port.request(registryShard, op, { onReply: () => undefined })
  }

  /** Writes or deletes a row if its value still has this SHA-256. One that is missing counts as empty. */
  writeIfDigest(table: string, row: Row, digest: Uint8Array, done: () => void): void {
    const rows = [row]
    const op = {
      op: 'keyValueWrite',
      table,
      rows,
      ifDigests: [digest],
      ...this.quotas.get(table),
    } as const
    this.port.request(registryShard, op, { onReply: () => done() })
  }

  /** Reads the value of a row, undefined if there is none. */
  get(table: string, key: Uint8Array, done: (value: Uint8Array | undefined) => void): void {
    const waitingQuestions = this.waitingQuestions.get(table)
    if (waitingQuestions !== undefined) {
      waitingQuestions.push({ key, done })
      return
    }
    this.waitingQuestions.set(table, [])
    this.ask(table, [{ key, done }])
  }

  private ask(table: string, questions: readonly Question[]): void {
    const keys = questions.map(({ key }) => key)
    this.read<'keyValueGet'>(
      { op: 'keyValueGet', table, keys, valueBytesMax: largeValueBytes },
      ({ largeVersion: version, values }) => {
        const next = this.waitingQuestions.get(table)?.splice(0, questionsMax) ?? []
        if (next.length > 0) this.ask(table, next)
        else this.waitingQuestions.delete(table)
        for (const [i, { done, key }] of questions.entries()) {
          const value = values[i]
          if (value === 'tooLarge') this.largeValues.get(table, key, { version, done })
          else done(value ?? undefined)
        }
      },
    )
  }

  /** The gathered rows go first, so that the answer has them. */
  private read<K extends ReadName>(op: OpOf<K>, done: (reply: Replies[K]) => void): void {
    this.send()
    this.port.request<K>(registryShard, op, { onReply: (reply) => done(unrefused(reply)) })
  }

  /**
   * Deletes a row. `done` gets its value, or undefined if the row was not there: then another
   * gateway has taken it.
   */
  take(table: string, key: Uint8Array, done: (value: Uint8Array | undefined) => void): void {
    this.read<'keyValueTake'>({ op: 'keyValueTake', table, key }, ({ value }) =>
      done(value ?? undefined),
    )
  }

  /** Reads a page of rows. `next` says where the following page begins, null after the last one. */
  scan(
    table: string,
    prefix: Uint8Array,
    filter: string | null,
    after: Uint8Array | null,
    bytesMax: number,
    done: (rows: readonly StoredRow[], next: Uint8Array | null) => void,
  ): void {
    const op = { op: 'keyValueScan', table, prefix, filter, after, bytesMax } as const
    const valueBytesMax = Math.max(largeValueBytes, bytesMax)
    this.read<'keyValueScan'>({ ...op, valueBytesMax }, (page) => {
      const { largeKey, largeVersion: version, next, rows } = page
      if (largeKey !== undefined) {
        this.largeValues.get(table, Buffer.concat([prefix, largeKey]), {
          version,
          done: (value) => done(value === undefined ? [] : [[largeKey, value]], next),
        })
      } else done(rows, next)
    })
  }

  /** As `scan`, for who needs only the first `headBytes` of values that may have megabytes. */
  scanHeads(
    range: Pick<OpOf<'keyValueScan'>, 'table' | 'prefix' | 'after' | 'bytesMax'>,
    headBytes: number,
    done: (rows: readonly RowHead[], next: Uint8Array | null) => void,
  ): void {
    this.read<'keyValueScan'>(
      { op: 'keyValueScan', ...range, filter: null, headBytes },
      ({ next, rows, sizes }) =>
        done(
          rows.map(([key, head], i) => ({ key, head, size: sizes?.[i] ?? head.length })),
          next,
        ),
    )
  }

  /** Reads all rows whose keys begin with `prefix`, page by page. If `onPage` returns false, nothing more is called. */
  scanPages(
    table: string,
    prefix: Uint8Array,
    onPage: (rows: readonly StoredRow[]) => boolean,
    done: () => void,
  ): void {
    const goOn = (after: Uint8Array | null): void => {
      this.scan(table, prefix, null, after, scanBytes, (rows, next) => {
        if (!onPage(rows)) return
        if (next === null) done()
        else goOn(next)
      })
    }
    goOn(null)
  }

  /**
   * Closes a connection that has a client id. The gathered rows go first, since the next owner of
   * the id may read and write them through another gateway.
   */
  closeAfterWrites(bus: BusConnection, done: () => void = () => undefined): void {
    this.send()
    bus.close(done)
  }

  /** Calls `done` when all rows so far are on disk. */
  afterWrites(done: () => void): void {
    if (this.bytes === 0) done()
    else this.read<'keyValueGet'>({ op: 'keyValueGet', table: '', keys: [] }, () => done())
  }

  /** Sends the gathered rows without waiting for earlier ones. */
  send(): void {
    if (this.waiting.length === 0) return
    const { gathered, gatheredBytes, waiting } = this
    this.gatheredBytes = 0
    this.gathered = new Map()
    this.waiting = []
    const replies = new Map<string, Replies['keyValueWrite']>()
    const onWritten = (): void => {
      this.bytes -= gatheredBytes
      for (const { done, table } of waiting) done(replies.get(table) ?? {})
      while (this.waitingWriters.length > 0 && !this.isBusy()) this.waitingWriters.shift()?.()
      if (this.underWay === 0) this.send()
    }
    this.underWay += gathered.size
    for (const [table, batch] of gathered) {
      const op = { op: 'keyValueWrite', table, ...batch, ...this.quotas.get(table) } as const
      const onReply = (reply: Answer<'keyValueWrite'>): void => {
        this.underWay--
        if (replies.set(table, unrefused(reply)).size === gathered.size) onWritten()
      }
      this.port.request<'keyValueWrite'>(registryShard, op, { onReply })
    }
  }
}

/** The store for one client. An exception in one of its callbacks costs only its connection. */
export class GuardedStore implements RowStore {
  private readonly store: RowStore
  private readonly bus: BusConnection

  constructor(store: RowStore, bus: BusConnection) {
    this.store = store
    this.bus = bus
  }

  get(...[table, key, done]: Parameters<RowStore['get']>): void {
    this.store.get(table, key, (value) => this.bus.guard(() => done(value)))
  }

  write(...[table, key, value, done]: Parameters<RowStore['write']>): void {
    this.store.write(table, key, value, () => this.bus.guard(done), this.bus.slot)
  }

  scanPages(...[table, prefix, onPage, done]: Parameters<RowStore['scanPages']>): void {
    const { bus } = this
    const guarded = (rows: readonly StoredRow[]): boolean => {
      let goesOn = false
      bus.guard(() => {
        goesOn = onPage(rows)
      })
      return goesOn
    }
    this.store.scanPages(table, prefix, guarded, () => bus.guard(done))
  }
}

const scanBytes = 64 * 1024

/** The store never refuses a request. If the disk is full, the answer comes late. */
function unrefused<K extends ReadName | 'keyValueWrite'>(answer: Answer<K>): Replies[K] {
  assert(answer.error === undefined, 'the key-value store refuses nothing')
  return answer
}
