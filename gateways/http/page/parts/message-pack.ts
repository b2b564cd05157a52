// Shows bodies in MessagePack (https://msgpack.org) as JSON, so that people can look at them.

import { decode } from '@msgpack/msgpack'

/** The list or map in the bytes, as JSON; undefined if they are anything else, or only a part of one. */
export function messagePackText(bytes: Uint8Array): string | undefined {
  try {
    const value = decode(bytes, {
      useBigInt64: true,
      mapKeyConverter: (key) => String(shown(key)),
      extensionCodec: {
        tryToEncode: () => null,
        decode: (data, type) => `type ${type}, ${shown(data)}`,
      },
    })
    const text = JSON.stringify(value, (_key, each) => shown(each), 2)
    return /^[[{]/.test(text) ? text : undefined
  } catch {
    return undefined
  }
}

/** JSON has no bytes, and no exact numbers beyond 2^53. */
function shown(value: unknown): unknown {
  if (typeof value === 'bigint')
    return Number.isSafeInteger(Number(value)) ? Number(value) : String(value)
  if (!(value instanceof Uint8Array)) return value
  return `bytes ${Array.from(value, (byte) => byte.toString(16).padStart(2, '0')).join(' ')}`
}
