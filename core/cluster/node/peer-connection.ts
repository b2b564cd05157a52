// Connects a shard of this node's broker with a shard of another leader, through a journal.

import type { Socket } from 'node:net'
import { PeerJournal } from '../failover/peer-journal.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import { heldBytesMax, queuedBytesMax, readWhile, writeAll } from './relay.ts'

export class PeerConnection {
  readonly shard: number
  readonly peer: number
  /** The latest epoch of the other leader. */
  epoch = 0
  /** Infinity while there is a link, and while nothing waits for one. */
  downSince: number = performance.now()
  private readonly journal: PeerJournal
  private readonly local: Socket
  private link: Socket | undefined

  /** `local` leads to the bridge of `shard`, for as long as the broker lives. */
  constructor(shard: number, peer: number, local: Socket) {
    this.shard = shard
    this.peer = peer
    this.journal = new PeerJournal(shard, peer)
    this.local = local
    local.on('drain', () => this.flush())
    local.on('data', (chunk: Buffer) => {
      countPassedBytes(chunk.length)
      this.journal.fromShard.push(chunk)
      this.flush()
    })
  }

  /** See PeerJournal. */
  get isQuiet(): boolean {
    return this.journal.isQuiet
  }

  /** Replaces the link to the other leader. Resolves when this one has ended. */
  async use(link: Socket, epoch: number): Promise<void> {
    if (!link.readable) return void link.destroy()
    this.drop()
    this.link = link
    this.epoch = epoch
    this.downSince = Number.POSITIVE_INFINITY
    const reader = this.journal.attach()
    const onChunk = (chunk: Buffer): void => {
      reader.push(chunk)
      this.flush()
    }
    readWhile(link, () => this.local.writableLength < queuedBytesMax, onChunk)
    link.on('drain', () => this.flush()).once('end', () => link.destroy())
    this.flush()
    await new Promise((resolve) => link.once('close', resolve))
    if (this.link === link) this.drop()
  }

  /** The link to a leader that is frozen would still be open. */
  beginAbsence(): void {
    this.drop()
    this.downSince = Number.POSITIVE_INFINITY
    this.journal.beginAbsence()
    this.flush()
  }

  leave(): void {
    this.journal.leave()
    this.flush()
  }

  /** Ends the link. What has been written to it still leaves, unless the other side is gone. */
  drop(): void {
    const { link } = this
    if (link === undefined) return
    this.link = undefined
    this.downSince = performance.now()
    link.removeAllListeners('data').destroySoon()
    this.journal.detach()
    this.flush()
  }

  private flush(): void {
    const { journal, local, link } = this
    writeAll(link, journal.toPeer.take())
    writeAll(local, journal.toShard.take())
    const hasRoom = (link?.writableLength ?? 0) < queuedBytesMax && journal.heldBytes < heldBytesMax
    if (hasRoom || journal.awaitsShard) local.resume()
    else local.pause()
  }
}
