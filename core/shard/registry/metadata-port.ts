// Shard 0's end of the channel to the thread that keeps the metadata.
//
// Rows are copied, not transferred. Once a thread has given away any ArrayBuffer, V8 checks at every access
// to a typed array whether that one is gone too, which costs each message about 5 % more time.

import type { MessagePort } from 'node:worker_threads'
import { receiveMessageOnPort } from 'node:worker_threads'
import { unpack } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import type {
  KeyValueRead,
  KeyValueWrite,
  MetadataReport,
  MetadataWrite,
} from '../../store/metadata/metadata-mail.ts'
import type { KeyValueReadName, MetadataStore } from '../../store/metadata/metadata-store.ts'

export type LoadedMetadata = Extract<MetadataReport, { readonly report: 'loaded' }>

export class MetadataPort implements MetadataStore {
  durableUpTo: number
  refuses: boolean
  refused: boolean
  keyValueDurableUpTo: number
  private readonly port: MessagePort
  private readonly onPart: (changes: Uint8Array) => void
  private readonly onLoaded: (loaded: LoadedMetadata) => void
  private readonly unsent: Uint8Array[] = []
  private lastPosition: number
  /** How many refusals of the metadata thread were noted by `acceptRefusal`. */
  private refusals: number
  private lastKeyed: number
  private readonly reads: Map<number, (reply: Answer<KeyValueReadName>) => void>
  private lastRead: number

  /** `receive` calls `onPart` for each part of the stored metadata but the last, then `onLoaded` once. */
  constructor(
    port: MessagePort,
    onPart: (changes: Uint8Array) => void,
    onLoaded: (loaded: LoadedMetadata) => void,
  ) {
    this.port = port
    this.onPart = onPart
    this.onLoaded = onLoaded
    this.durableUpTo = 0
    this.refuses = false
    this.refused = false
    this.keyValueDurableUpTo = 0
    this.lastPosition = 0
    this.refusals = 0
    this.lastKeyed = 0
    this.reads = new Map()
    this.lastRead = 0
  }

  write(rows: Uint8Array<ArrayBuffer>): number {
    this.unsent.push(rows)
    return ++this.lastPosition
  }

  /**
   * Called at the end of a turn. Its batches go to the metadata thread together, or the first of them would
   * have a sync to itself while the others wait.
   */
  flush(): void {
    const { lastPosition: position, refusals, unsent } = this
    if (unsent.length === 0) return
    const write: MetadataWrite = { position, refusals, rows: new Uint8Array(Buffer.concat(unsent)) }
    this.port.postMessage(write)
    unsent.length = 0
  }

  acceptRefusal(): void {
    this.refused = false
    this.refusals++
    this.unsent.length = 0
  }

  writeKeyed(rows: Uint8Array<ArrayBuffer>): number {
    this.lastKeyed++
    const write: KeyValueWrite = { keyValuePosition: this.lastKeyed, rows }
    this.port.postMessage(write)
    return this.lastKeyed
  }

  readKeyed(op: Uint8Array, answer: (reply: Answer<KeyValueReadName>) => void): void {
    this.lastRead++
    this.reads.set(this.lastRead, answer)
    const read: KeyValueRead = { request: this.lastRead, op: new Uint8Array(op) }
    this.port.postMessage(read)
  }

  /**
   * Reads the reports of the metadata thread. Called when the doorbell says that there are some.
   */
  receive(): void {
    const { port } = this
    for (
      let got = receiveMessageOnPort(port);
      got !== undefined;
      got = receiveMessageOnPort(port)
    ) {
      const report = got.message as MetadataReport
      if (report.report === 'durable') this.durableUpTo = report.position
      else if (report.report === 'refused') {
        this.refuses = true
        this.refused = true
      } else if (report.report === 'room') this.refuses = false
      else if (report.report === 'keyValueDurable') this.keyValueDurableUpTo = report.position
      else if (report.report === 'keyValueAnswer') this.onAnswer(report.request, report.reply)
      else if (report.report === 'part') this.onPart(report.changes)
      else this.onLoaded(report)
    }
  }

  private onAnswer(request: number, reply: Uint8Array): void {
    const answer = this.reads.get(request)
    this.reads.delete(request)
    answer?.(unpack<Answer<KeyValueReadName>>(reply))
  }
}
