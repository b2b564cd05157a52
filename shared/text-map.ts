// Maps whose keys are texts of any length that clients choose.
//
// V8 takes the length of a long string as its hash. So a Map compares each such key with all others of its length,
// and a few thousand of them would hold up a thread for minutes.

import { createHash } from 'node:crypto'

/** The same holds for the names of an object's fields, which V8 keeps in one table for the whole thread. */
export const hashedLengthMax = 16_383
const digestMark = '\0'
/** The levels of one topic, or the headers of one message, may be looked up in thousands of maps. */
const recentMax = 8
const recent: { readonly text: string; readonly key: string }[] = []

/** A string that V8 hashes as a whole. Different texts get different ones. */
export function mapKey(text: string): string {
  if (text.length >= hashedLengthMax) return digestOf(text)
  return text.startsWith(digestMark) ? digestMark + text : text
}

function digestOf(text: string): string {
  const known = recent.find((each) => each.text === text)
  if (known !== undefined) return known.key
  const key = digestMark + createHash('sha256').update(text, 'utf16le').digest('base64')
  if (recent.unshift({ text, key }) > recentMax) recent.pop()
  return key
}

/** A Map that applies `mapKey` by itself. It cannot list its keys, since it does not keep the long ones. */
export class TextMap<V> {
  private readonly entries: Map<string, V> = new Map()

  get size(): number {
    return this.entries.size
  }

  has(text: string): boolean {
    return this.entries.has(mapKey(text))
  }

  get(text: string): V | undefined {
    return this.entries.get(mapKey(text))
  }

  set(text: string, value: V): this {
    this.entries.set(mapKey(text), value)
    return this
  }

  delete(text: string): boolean {
    return this.entries.delete(mapKey(text))
  }

  clear(): void {
    this.entries.clear()
  }

  values(): MapIterator<V> {
    return this.entries.values()
  }
}
