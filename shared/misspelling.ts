// Finds the name that somebody has meant, where an unknown name would otherwise be ignored.

/** The first of `known` that `written` is a slip of: in its letters, its case, its dashes, a plural or `x-`. */
export function meantName(written: string, known: readonly string[]): string | undefined {
  const stem = stemOf(written)
  return known.find((name) => {
    const other = stemOf(name)
    return isWithin(stem, other, other.length < 8 ? 1 : 2)
  })
}

function stemOf(name: string): string {
  return name.toLowerCase().replace(/^x[-_]|[-_ ]|(?:ies|y|s)$/g, '')
}

/** Whether one text becomes the other if at most `edits` letters are added, dropped, replaced or swapped. */
function isWithin(one: string, other: string, edits: number): boolean {
  if (one === other) return true
  if (edits === 0 || Math.abs(one.length - other.length) > edits) return false
  let at = 0
  while (one[at] === other[at]) at++
  const skipping = (ofOne: number, ofOther: number): boolean =>
    isWithin(one.slice(at + ofOne), other.slice(at + ofOther), edits - 1)
  const isSwap = one[at] === other[at + 1] && one[at + 1] === other[at]
  return skipping(1, 1) || skipping(1, 0) || skipping(0, 1) || (isSwap && skipping(2, 2))
}
