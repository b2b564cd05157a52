// Patterns of LIKE: `_` stands for one character, `%` for any number of them.
//
// A match follows all states of the pattern's automaton at once, each as one bit (the Shift-And algorithm). So it
// reads each byte of the subject only once.

/** State 0 is the start, and state n is reached when the first n items have matched. */
export interface LikePattern {
  /** Bytes, and `anyOne` for `_`. */
  readonly items: Int16Array
  /** The states that are followed by `%`, as a set with 32 of them in each word. */
  readonly open: Int32Array
}

const anyOne = 256

/**
 * Parses a pattern. A character that follows `sign` stands for itself. Undefined if the pattern has
 * control characters, or ends with `sign`.
 */
export function parseLike(pattern: string, sign: string | undefined): LikePattern | undefined {
  const items: number[] = []
  const openStates: number[] = []
  let escaped = false
  for (const char of pattern) {
    if (!escaped && char === sign) {
      escaped = true
      continue
    }
    if (!escaped && char === '_') items.push(anyOne)
    else if (!escaped && char === '%') openStates.push(items.length)
    else if (isControl(char)) return undefined
    else items.push(...Buffer.from(char))
    escaped = false
  }
  if (escaped) return undefined
  const open = new Int32Array((items.length >> 5) + 1)
  for (const state of openStates) addState(open, 0, state)
  return { items: Int16Array.from(items), open }
}

/**
 * A set for each item with the states that it leads to, and then the set of active states. All patterns share this
 * memory, since each would need a kilobyte for every 32 states. It has only zeros between matches.
 */
let sets = new Int32Array(0)
const activeSet = anyOne + 1

/**
 * Whether `subject` matches the pattern. If both are very long, the result can be unknown (undefined), since a
 * filter must not block its thread.
 */
export function isLike(subject: string, pattern: LikePattern): boolean | undefined {
  const { items } = pattern
  const words = pattern.open.length
  const size = (activeSet + 1) * words
  if (sets.length < size) sets = new Int32Array(size)
  for (let i = 0; i < items.length; i++) addState(sets, (items[i] as number) * words, i + 1)
  addState(sets, activeSet * words, 0)
  const result = run(subject, pattern, sets)
  sets.fill(0, 0, size)
  return result
}

function run(subject: string, { items, open }: LikePattern, sets: Int32Array): boolean | undefined {
  const words = open.length
  const activeAt = activeSet * words
  const endsOpen = hasState(open, 0, items.length)
  let steps = stepsMin + subject.length * stepsPerByte
  // Only these words have active states that matter.
  let first = 0
  let last = 0
  for (let at = 0; at < subject.length; at++) {
    const byte = subject.charCodeAt(at)
    const continuesCharacter = (byte & 0xc0) === 0x80
    const end = last
    last = -1
    for (let word = first, carry = 0; word < words && (word <= end || carry !== 0); word++) {
      const before = sets[activeAt + word] as number
      const advanced = (before << 1) | carry
      const staying = before & (open[word] as number)
      const byAnyOne =
        (continuesCharacter ? before : advanced) & (sets[anyOne * words + word] as number)
      const after = (advanced & (sets[byte * words + word] as number)) | byAnyOne | staying
      sets[activeAt + word] = after
      carry = before >>> 31
      // Once a `%` is reached, earlier states can only lead there again.
      if (staying !== 0) first = word
      if (after !== 0) last = word
      steps--
    }
    if (last < 0 || (endsOpen && hasState(sets, activeAt, items.length))) break
    if (steps < 0) return undefined
  }
  return hasState(sets, activeAt, items.length)
}

/** How many words may be computed: a number for every subject, and more for each of its bytes. */
const stepsMin = 1_000_000
const stepsPerByte = 2

function addState(words: Int32Array, setAt: number, state: number): void {
  const at = setAt + (state >> 5)
  words[at] = (words[at] as number) | (1 << (state & 31))
}

function hasState(words: Int32Array, setAt: number, state: number): boolean {
  return ((words[setAt + (state >> 5)] as number) & (1 << (state & 31))) !== 0
}

/** Whether this is a control character, which patterns and names must not have. */
export function isControl(char: string): boolean {
  return char < ' ' || char === '\x7f'
}
