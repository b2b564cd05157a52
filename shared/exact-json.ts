// Whole numbers of 64 bits in JSON, as headers of messages have them. JavaScript's numbers would round
// 9007199254740993. The management page uses this file too, so it imports nothing.

/** As `JSON.parse`, but whole numbers beyond 2^53 become bigints. */
export function parseWithBigints(text: string): unknown {
  return parseLongs(text, BigInt)
}

/** As `JSON.parse`, but a whole number that would get other digits becomes what `longToJson` gives. */
export function parseKeepingLongs(text: string): unknown {
  return parseLongs(text, (digits) =>
    String(Number(digits)) === digits ? Number(digits) : JSON.rawJSON(digits),
  )
}

/** As `parseKeepingLongs`, but for every number that JavaScript would write otherwise, such as 1.0. */
export function parseKeepingNumbers(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, { source }: { source?: string } = {}) =>
    typeof value === 'number' && source && source !== String(value) ? JSON.rawJSON(source) : value,
  )
}

/** A value that `JSON.stringify` writes with all its digits. */
export function longToJson(value: bigint): unknown {
  return JSON.rawJSON(String(value))
}

function parseLongs(text: string, longOf: (digits: string) => unknown): unknown {
  // With a reviver, parsing takes several times as long.
  if (!/(?:^|[\s:,[])-?\d{16}/.test(text)) return JSON.parse(text)
  return JSON.parse(text, (_key, value: unknown, { source = '' }: { source?: string } = {}) =>
    /^-?\d{16,20}$/.test(source) && !Number.isSafeInteger(value) ? longOf(source) : value,
  )
}
