// Handles BEGIN, COMMIT and ABORT. A transaction keeps its frames as they came. A commit reads them
// once more, in order, as if they had come just now.

import { TextMap } from '../../../shared/text-map.ts'
import type { Frame } from '../codec/frame.ts'
import { Header } from '../codec/header-name.ts'
import type { Failure } from '../mapping/failure.ts'
import { badTransaction, missingTransaction, transactionTooLarge } from '../mapping/failure.ts'

/** How many bytes all open transactions of a connection may keep. */
export const transactionBytesMax: number = 64 * 1024 * 1024

/** How many transactions may be open at the same time. */
const transactionsMax = 1024

export class Transactions {
  private readonly open: TextMap<Uint8Array[]>
  private bytes: number

  constructor() {
    this.open = new TextMap()
    this.bytes = 0
  }

  begin(frame: Frame): Failure | undefined {
    const id = frame.text(Header.transaction)
    if (id === undefined) return missingTransaction('BEGIN')
    if (this.open.size >= transactionsMax) return transactionTooLarge(transactionBytesMax)
    this.remove(id)
    this.open.set(id, [])
    return undefined
  }

  /** The frames of the transaction, one after the other, to be read again. */
  commit(frame: Frame): Uint8Array | Failure {
    const frames = this.end(frame, 'COMMIT')
    return Array.isArray(frames) ? Buffer.concat(frames) : frames
  }

  abort(frame: Frame): Failure | undefined {
    const frames = this.end(frame, 'ABORT')
    return Array.isArray(frames) ? undefined : frames
  }

  /** Keeps a frame that names a transaction. */
  keep(frame: Frame): Failure | undefined {
    const id = frame.text(Header.transaction) ?? ''
    const frames = this.open.get(id)
    if (frames === undefined) return badTransaction(id)
    this.bytes += frame.size + frameCost
    if (this.bytes > transactionBytesMax) return transactionTooLarge(transactionBytesMax)
    // A real copy is needed here. `slice` would not do, since for a Buffer it is only another view.
    frames.push(new Uint8Array(frame.bytes.subarray(frame.at, frame.at + frame.size)))
    return undefined
  }

  private end(frame: Frame, command: string): Uint8Array[] | Failure {
    const id = frame.text(Header.transaction)
    if (id === undefined) return missingTransaction(command)
    return this.remove(id) ?? badTransaction(id)
  }

  private remove(id: string): Uint8Array[] | undefined {
    const frames = this.open.get(id)
    this.open.delete(id)
    for (const each of frames ?? []) this.bytes -= each.length + frameCost
    return frames
  }
}

/** In memory, a frame takes so much more than its own bytes. */
export const frameCost = 128
