// Limits the bytes of messages that are under way to a shard beyond a bridge. The ring cannot do that there, since
// the bridge empties it into sockets and further rings. So a request follows each batch, and its answer makes room.

import { fewSlabsBit, NodeWord } from './link.ts'

/** Calls `done` when the shard has read all that was sent before, and with `isStored` when it has also stored that. */
export type RoundTrip = (isStored: boolean, done: () => void) => void

const batchBytes: number = 2 * 1024 * 1024
/** A message up to this size never waits for slabs. It may be the will of an MQTT consumer, which cannot come back before. */
const smallBytes = 4096

export class PublishWindow {
  /** The size of the batches that have no answer yet. */
  bytes = 0
  private readonly roundTrip: RoundTrip
  private readonly nodeWords: Int32Array
  /** These two describe the batch that has not ended. */
  private batch = 0
  private wantsConfirms = false

  constructor(nodeWords: Int32Array, roundTrip: RoundTrip) {
    this.nodeWords = nodeWords
    this.roundTrip = roundTrip
  }

  // HOT: once per publish
  /** A node of a cluster keeps a message until its confirm, so such a message counts until it is stored. */
  add(size: number, wantsConfirm: boolean): void {
    this.batch += size
    this.wantsConfirms ||= wantsConfirm
    if (this.batch >= batchBytes) this.endBatch()
  }

  // HOT: once per publish
  /** Whether the broker has so few slabs left that a message of this size has to wait here. */
  lacksSlabs(size: number): boolean {
    return size > smallBytes && ((this.nodeWords[NodeWord.alarms] as number) & fewSlabsBit) !== 0
  }

  private endBatch(): void {
    const { batch } = this
    this.bytes += batch
    this.roundTrip(this.wantsConfirms, () => {
      this.bytes -= batch
    })
    this.batch = 0
    this.wantsConfirms = false
  }
}
