// The requests that wait for the key-value store. They are carried out in order, so that a read sees the writes
// before it. Those that have gathered share one commit, even if there are reads between the writes: each MQTT client
// that resumes its session makes both, and a commit for each would admit only a few hundred of them a second.

import type { KeyValueOp } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { KeyValueStore } from './key-value-store.ts'
import type { KeyValueRead, KeyValueWrite, MetadataReport } from './metadata-mail.ts'

type Question = { readonly request: number; readonly op: KeyValueOp }

/** Rows that bring the store into its present form. */
export interface Migration {
  readonly rows: Uint8Array
  /** If not, they wait for the first write, so that a full disk holds up no reads. */
  readonly changesAnswers: boolean
}

type Migrate = (store: KeyValueStore) => Migration | undefined

/** Only plain writes still join a transaction that has taken so long, or whose answers have so many bytes. */
const groupMs = 20
const groupAnswerBytes = 1024 * 1024

export class KeyValueQueue {
  private readonly store: KeyValueStore
  private readonly tell: (report: MetadataReport) => void
  private readonly now: () => number
  private readonly waiting: (KeyValueWrite | Question)[] = []
  /** The outcome of the last transaction. Nobody may hear of it until its changes are replicated. */
  private untold: readonly MetadataReport[] = []
  /** Until the first request. */
  private migrate: Migrate | undefined
  /** Until the first transaction. */
  private migration: Migration | undefined

  constructor(
    store: KeyValueStore,
    tell: (report: MetadataReport) => void,
    now: () => number,
    migrate?: Migrate,
  ) {
    this.migrate = migrate
    this.store = store
    this.tell = tell
    this.now = now
  }

  add(request: KeyValueWrite | KeyValueRead): void {
    this.waiting.push(
      'op' in request ? { ...request, op: unpack<KeyValueOp>(request.op) } : request,
    )
  }

  /** Carries out all requests. If the disk refuses, this throws, and the next call goes on from there. */
  work(): void {
    const { store, waiting } = this
    for (;;) {
      store.replicate()
      for (const [i, report] of this.untold.entries()) {
        // The report of a write covers the writes before it.
        if (report.report !== 'keyValueDurable' || this.untold[i + 1]?.report !== report.report)
          this.tell(report)
      }
      this.untold = []
      const [first] = waiting
      if (first === undefined) return
      this.migration ??= this.migrate?.(store)
      this.migrate = undefined
      if ('op' in first && isRead(first.op) && !this.migration?.changesAnswers)
        this.untold = [this.answer(first)]
      else {
        this.untold = store.transact(() => this.runGroup())
        this.migration = undefined
      }
      waiting.splice(0, this.untold.length)
    }
  }

  /** Returns a report for each of the first requests. */
  private runGroup(): MetadataReport[] {
    const reports: MetadataReport[] = []
    const deadline = this.now() + groupMs
    let answerBytes = 0
    if (this.migration !== undefined) this.store.write(this.migration.rows)
    for (const next of this.waiting) {
      if ('rows' in next) {
        this.store.write(next.rows)
        reports.push({ report: 'keyValueDurable', position: next.keyValuePosition })
        continue
      }
      const isFull = answerBytes > groupAnswerBytes || this.now() > deadline
      if (isFull && reports.length > 0) break
      const report = this.answer(next)
      answerBytes += report.reply.length
      reports.push(report)
    }
    return reports
  }

  private answer({ op, request }: Question): Extract<MetadataReport, { report: 'keyValueAnswer' }> {
    return { report: 'keyValueAnswer', request, reply: new Uint8Array(pack(this.store.run(op))) }
  }
}

function isRead({ op }: KeyValueOp): boolean {
  return op === 'keyValueGet' || op === 'keyValueScan'
}
