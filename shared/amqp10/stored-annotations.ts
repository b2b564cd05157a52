// The message annotations of a stream's message, without exchange and routing key, which have a place of
// their own in an entry.

import type { Scratch } from '../bytes/scratch.ts'
import { isUtf8 } from '../bytes/utf8.ts'
import { Code } from './constructors.ts'
import type { SectionScan } from './sections.ts'
import { ElementCursor } from './sections.ts'
import { asciiOf, textAt, textSize } from './texts.ts'

/** The annotation, and the header, with a message's offset in its stream. */
export const offsetName = 'x-stream-offset'

/** A text in the bytes of a message. `at` is -1 where it is not there. */
interface TextPlace {
  at: number
  size: number
}

/** Copies the annotations of one message after another; the fields are of the last. */
export class StoredAnnotations {
  readonly exchange: TextPlace
  readonly routingKey: TextPlace
  private readonly cursor: ElementCursor

  constructor() {
    this.exchange = { at: -1, size: 0 }
    this.routingKey = { at: -1, size: 0 }
    this.cursor = new ElementCursor()
  }

  /**
   * Appends the section, with its size in front, for the message that `scan` has scanned in `bytes`;
   * size 0 and nothing behind it where no annotation is left.
   */
  write(out: Scratch, bytes: Uint8Array, scan: SectionScan): void {
    const { cursor } = this
    this.exchange.at = -1
    this.exchange.size = 0
    this.routingKey.at = -1
    this.routingKey.size = 0
    out.reserve(64)
    const sizeAt = out.at
    out.view.setUint32(sizeAt + 4, sectionHead)
    // Behind the size of the section, its head, the size of the map and the count of its values.
    out.at = sizeAt + 16
    let values = 0
    if (scan.annotationsAt >= 0) {
      cursor.enterSection(bytes, scan.annotationsAt, scan.annotationsEnd, Code.map8)
      while (cursor.left >= 2) {
        const from = cursor.at
        cursor.next()
        const valueAt = cursor.at
        cursor.next()
        if (!this.isOwn(cursor.view, from, valueAt)) continue
        out.copy(bytes, from, cursor.at - from)
        values += 2
      }
    }
    emptyUnlessText(this.exchange, bytes)
    if (values === 0) {
      out.view.setUint32(sizeAt, 0)
      out.at = sizeAt + 4
      return
    }
    out.view.setUint32(sizeAt, out.at - sizeAt - 4)
    out.view.setUint32(sizeAt + 8, out.at - sizeAt - 12)
    out.view.setUint32(sizeAt + 12, values)
  }

  /** Whether an annotation is its publisher's; those that are not say where the message went. */
  private isOwn(view: DataView, keyAt: number, valueAt: number): boolean {
    const size = textSize(view, keyAt)
    if (textAt(view, keyAt) < 0 || size > 255) return true
    const name = asciiOf(view, textAt(view, keyAt), size)
    if (name === 'x-exchange') place(this.exchange, view, valueAt)
    else if (name === 'x-routing-key') place(this.routingKey, view, valueAt)
    else return name !== offsetName
    return false
  }
}

function emptyUnlessText(text: TextPlace, bytes: Uint8Array): void {
  if (text.size > 0 && !isUtf8(bytes, text.at, text.at + text.size)) text.size = 0
}

function place(text: TextPlace, view: DataView, at: number): void {
  const size = textSize(view, at)
  text.at = textAt(view, at)
  text.size = text.at < 0 || size > 255 ? 0 : size
}

/** `00 53 72`, and the format code of a map with 32-bit sizes. */
const sectionHead: number = 0x00537200 | Code.map32
