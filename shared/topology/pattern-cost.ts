// Estimates the work of compiling a regular expression. Matching is linear in the size of the compiled
// program, but a short pattern can have a huge one: `(a?){1000}` is compiled as a thousand copies.

const tokens =
  /\\Q.*?(?:\\E|$)|\\[xpP]\{\w*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs

/** With `(?i)`, every character of a range is folded by itself, and Unicode has many. */
const foldedRangeCost = 2000
const unicodeClassCost = 100

/** About the number of characters that the pattern has when its repetitions are written out. */
export function patternCost(pattern: string): number {
  const groupStarts: number[] = []
  let total = 0
  let lastStart = 0
  for (const [token, least, most] of pattern.matchAll(tokens)) {
    if (least !== undefined) total += (total - lastStart) * Math.max(0, Number(most || least) - 1)
    else {
      if (token === '(') groupStarts.push(total)
      lastStart = token === ')' ? (groupStarts.pop() ?? 0) : total
      total += token.startsWith('\\Q') ? token.length : 1
    }
  }
  // A number of repetitions can be too large for a number.
  if (Number.isNaN(total)) return Number.POSITIVE_INFINITY
  const count = (what: RegExp): number => pattern.match(what)?.length ?? 0
  const foldedRanges = /\(\?\w*i/.test(pattern) ? count(/-(?:\\x\{|[\u0800-\uffff])/g) : 0
  return total + foldedRanges * foldedRangeCost + count(/\\p/gi) * unicodeClassCost
}
