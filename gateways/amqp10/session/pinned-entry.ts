// Keeps a message in its slabs after the record that has told of it on the bus is gone.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'

/** Returns a copy of the description at `words[at]`, which has to be given to `unpinEntry` once. */
export function pinEntry(from: GatewayLink, words: Int32Array, at: number): Int32Array {
  const entry = words.slice(at, at + entryWords + (words[at + 6] as number) * extentWords)
  from.pin(entry[0] as number)
  for (let i = entryWords; i < entry.length; i += extentWords) from.pin(entry[i] as number)
  return entry
}

export function unpinEntry(from: GatewayLink, entry: Int32Array): void {
  from.unpin(entry[0] as number)
  for (let i = entryWords; i < entry.length; i += extentWords) from.unpin(entry[i] as number)
}
