// A message as a list of the places in memory where it lies: a head, the body in one or more slabs,
// a tail. So any part of it can be written without joining them first.

import type { EntryToSections } from '../../../shared/amqp10/entry-to-sections.ts'
import { joinDataSections } from '../../../shared/amqp10/entry-to-sections.ts'
import { BodyLayout } from '../../../shared/amqp10/native-form.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { copyOut, writeFromSlab } from '../../bus/message-output.ts'
import type { Outbox } from '../../host/protocol.ts'

interface Piece {
  readonly bytes: Uint8Array
  readonly at: number
  readonly size: number
  /** The slab that it lies in, -1 if it is elsewhere. */
  readonly slab: number
}

/** One object serves one message after another. */
export class MessagePieces {
  size: number
  private pieces: Piece[]
  private arena: Arena | undefined
  private link: GatewayLink | undefined

  constructor() {
    this.size = 0
    this.pieces = []
    this.arena = undefined
    this.link = undefined
  }

  /** Sets a message that lies in one piece. */
  set(bytes: Uint8Array): void {
    this.link = undefined
    this.pieces = []
    this.size = 0
    this.add(bytes, 0, bytes.length, -1)
  }

  /**
   * Sets the message that is described in `words`, with the sections that `out` has made for it.
   * A message with several data sections has to be joined. That copy is returned, for later calls of `set`.
   */
  setEntry(
    arena: Arena,
    out: EntryToSections,
    link: GatewayLink,
    words: Int32Array,
  ): Uint8Array | undefined {
    this.pieces = []
    this.size = 0
    this.arena = arena
    this.link = link
    const { head } = out
    this.add(head.bytes, 0, head.at, -1)
    const bodySize = words[5] as number
    let further = 0
    for (let i = entryWords; i < words.length; i += extentWords) further += words[i + 2] as number
    const prefix = (words[2] as number) + (words[3] as number) + (words[4] as number)
    const slab = words[0] as number
    this.add(arena.slab(slab), (words[1] as number) + prefix, bodySize - further, slab)
    for (let i = entryWords; i < words.length; i += extentWords) {
      const extent = words[i] as number
      this.add(arena.slab(extent), words[i + 1] as number, words[i + 2] as number, extent)
    }
    if (out.layout === BodyLayout.dataList) {
      const body = Buffer.concat(
        this.pieces.slice(1).map(({ bytes, at, size }) => bytes.subarray(at, at + size)),
      )
      const joined = joinDataSections(out, arena.slab(slab), body)
      this.set(joined)
      return joined
    }
    this.add(out.tail, out.tailAt, out.tailSize, -1)
    return undefined
  }

  /**
   * Writes `size` bytes of the message from position `from` on. Large pieces in slabs go out
   * without a copy.
   */
  write(outbox: Outbox, from: number, size: number): void {
    let skip = from
    let left = size
    for (const piece of this.pieces) {
      if (left === 0) return
      if (skip >= piece.size) {
        skip -= piece.size
        continue
      }
      const part = Math.min(piece.size - skip, left)
      this.writePart(outbox, piece, piece.at + skip, part)
      left -= part
      skip = 0
    }
  }

  private add(bytes: Uint8Array, at: number, size: number, slab: number): void {
    if (size <= 0) return
    this.pieces.push({ bytes, at, size, slab })
    this.size += size
  }

  private writePart(outbox: Outbox, { bytes, slab }: Piece, at: number, size: number): void {
    const { arena, link } = this
    if (slab < 0 || arena === undefined || link === undefined) copyOut(outbox, bytes, at, size)
    else writeFromSlab(outbox, arena, link, slab, at, size)
  }
}
