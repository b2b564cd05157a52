// The routing keys that a message has in addition to its own: those in the headers CC and BCC.

import { hasPacketIdKey } from './native-part.ts'

/**
 * Reads the keys from the extra region of an entry (see shared/bus/wire.ts), `size` bytes at
 * `bytes[at..]`.
 */
export function furtherKeysOf(bytes: Uint8Array, at: number, size: number): readonly string[] {
  if (size === 0 || bytes[at] === 0 || hasPacketIdKey(bytes, at, size)) return none
  const keys: string[] = []
  let from = at + 1
  for (let left = bytes[at] as number; left > 0; left--) {
    const end = from + 1 + (bytes[from] as number)
    keys.push(Buffer.from(bytes.subarray(from + 1, end)).toString())
    from = end
  }
  return keys
}

const none: readonly string[] = []
