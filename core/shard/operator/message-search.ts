// Finds a text in messages, whatever its case: in the body, the routing key, the properties that are texts, such as
// ids, and the names and values of headers.

import { StringDecoder } from 'node:string_decoder'
import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { readContent } from '../../model/message/entry-content.ts'
import { EntrySource } from '../../model/message/entry-source.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { PageBudget } from './page-budget.ts'

/** A shard looks into at most so many messages before it serves others again. */
export const searchedPerStep = 4096

/** A body is decoded in pieces of this size, so a large one needs no memory. */
const piece = viewOf(Buffer.alloc(64 * 1024))

export class MessageSearch {
  private readonly state: ShardState
  /** Small letters would not do, since that of a Greek sigma depends on where it stands. */
  private readonly capitals: string
  private readonly words = new Int32Array(entryWords + extentsMax * extentWords)
  private readonly source: EntrySource
  private readonly decoder = new StringDecoder('utf8')

  constructor(state: ShardState, text: string) {
    this.state = state
    this.capitals = text.toUpperCase()
    this.source = new EntrySource(state.arena)
  }

  /** Whether the message has the text. Its size is charged to `budget`. */
  matches(row: number, budget: PageBudget): boolean {
    this.state.messages.writeEntry(row, this.words, 0)
    return this.matchesEntry(this.words, 0, budget)
  }

  /** The same for the message whose entry words are at `words[e..]`. */
  matchesEntry(words: Int32Array, e: number, budget: PageBudget): boolean {
    const { bodySize, properties, routingKey } = readContent(this.state.arena, words, e, 0)
    budget.charge(words[e + 4] as number, bodySize)
    return (
      this.isIn(routingKey) ||
      Object.values(properties).some((value) => typeof value === 'string' && this.isIn(value)) ||
      this.isInTable(properties.headers ?? []) ||
      this.isInBody(words, e, bodySize)
    )
  }

  private isIn(text: string): boolean {
    return text.toUpperCase().includes(this.capitals)
  }

  private isInTable(table: FieldTable): boolean {
    return table.some(([name, field]) => this.isIn(name) || this.isInField(field))
  }

  private isInField(field: FieldValue): boolean {
    if (field.type === 'F') return this.isInTable(field.value)
    if (field.type === 'A') return field.value.some((each) => this.isInField(each))
    if (field.type === 'D') return this.isIn(String(field.value.unscaled / 10 ** field.value.scale))
    const { value } = field
    return this.isIn(value instanceof Uint8Array ? Buffer.from(value).toString() : String(value))
  }

  private isInBody(words: Int32Array, e: number, size: number): boolean {
    const { capitals, decoder, source } = this
    const head = (words[e + 2] as number) + (words[e + 3] as number) + (words[e + 4] as number)
    source.start(words, e, head + size)
    source.skip(head)
    decoder.end()
    let text = ''
    for (let left = size; left > 0; left -= piece.size) {
      const length = Math.min(left, piece.size)
      source.copyTo(piece, 0, length)
      const decoded = decoder.write(piece.bytes.subarray(0, length))
      // A match can begin in the piece before.
      text = text.slice(-capitals.length) + decoded.toUpperCase()
      if (text.includes(capitals)) return true
    }
    return false
  }
}
