// Follows one attempt to copy the data from the leader, for the log and for `warren cluster status`.

import type { Log } from '../../../shared/log.ts'
import { requireRoom } from '../../store/files/free-space.ts'
import type { SnapshotWatcher } from '../replica/snapshot.ts'
import type { SnapshotSize } from '../replica/snapshot-questions.ts'

const logMs = 10_000

const inMegabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`

export class CopyProgress implements SnapshotWatcher {
  private readonly log: Log
  private readonly freeBytes: () => Promise<number | undefined>
  private readonly source: string
  private readonly done = { copied: 0, kept: 0 }
  /** It is 0 until the leader has told it. */
  private bytes = 0
  private loggedAt: number = performance.now()

  constructor(log: Log, freeBytes: () => Promise<number | undefined>, source = 'the leader') {
    this.log = log
    this.source = source
    this.freeBytes = freeBytes
  }

  /** Each change of this text is sent to all nodes at once, so it has whole percents only. */
  get status(): string {
    const { bytes, done } = this
    const text = `it copies the data from ${this.source}`
    if (bytes === 0) return text
    return `${text} (${Math.floor((100 * (done.copied + done.kept)) / bytes)} % of ${inMegabytes(bytes)})`
  }

  get amounts(): Record<string, string> {
    return { copied: inMegabytes(this.done.copied), kept: inMegabytes(this.done.kept) }
  }

  /** A copy that filled the disk would also stop this node's nats-server, which is part of the majority. */
  async onBegin({ bytes, roomBytes }: SnapshotSize): Promise<void> {
    requireRoom('the disk', (await this.freeBytes()) ?? roomBytes, roomBytes)
    this.bytes = bytes
  }

  onBytes(how: 'copied' | 'kept', bytes: number): void {
    this.done[how] += bytes
    if (performance.now() - this.loggedAt < logMs) return
    this.loggedAt = performance.now()
    this.log.info(`this node is not in sync yet: ${this.status}`, this.amounts)
  }
}
