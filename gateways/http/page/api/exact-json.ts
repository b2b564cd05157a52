// Reads JSON without rounding its numbers. One that JavaScript would write otherwise, such as 9007199254740993,
// becomes an object that `JSON.stringify` writes as it was read.

export function parseKeepingNumbers(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) => {
    const source = typeof value === 'number' ? context?.source : undefined
    return source === undefined || source === String(value) ? value : JSON.rawJSON(source)
  })
}

/** The same for whole numbers of 16 digits or more. Texts without any, which are most, are read much faster. */
export function parseKeepingLongs(text: string): unknown {
  return /(?:^|[\s:,[])-?\d{16}/.test(text) ? parseKeepingNumbers(text) : JSON.parse(text)
}
