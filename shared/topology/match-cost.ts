// Estimates the work that a compiled regular expression takes for one name. RE2 runs each instruction at most once at
// each position of the name, so this counts the positions that each instruction can be reached at. That is one step.

import type { RE2JS } from 're2js'

const nameLengthMax = 255

/** The instructions of re2js, which does not export these numbers. Those from `rune` on read a character. */
const Op = { alt: 1, altMatch: 2, assertion: 4, rune: 8 } as const
const beginOfText = 4

interface Instruction {
  readonly op: number
  readonly out: number
  /** For `alt` and `altMatch`, the other instruction that follows. For `assertion`, what it asks for. */
  readonly arg: number
  matchRune(character: number): boolean
}

/** What re2js knows that a name has to contain: the text `str`, or all or any of `subs`. */
interface Prefilter {
  readonly type: number
  readonly str: string
  readonly subs: readonly Prefilter[]
}
const PrefilterType = { text: 1, all: 2 } as const

/** The texts that each matching name contains. There are at most 32. */
export function requiredTexts(regex: RE2JS): string[] {
  const filter: Prefilter | null = regex.re2().prefilter
  if (filter === null) return []
  const parts = filter.type === PrefilterType.all ? filter.subs : [filter]
  return parts.filter(({ type }) => type === PrefilterType.text).map(({ str }) => str)
}

/** How many steps a name can take at most. The count stops once it is above `limit`. */
export function countStepsAtMost(regex: RE2JS, limit: number): number {
  return countSteps(regex, undefined, limit)
}

/** How many steps `name` takes, including those that prepare the search. */
export function countStepsFor(regex: RE2JS, name: string): number {
  const preparation = 16 + (regex.re2().prog.inst.length >> 5)
  return preparation + countSteps(regex, name, Number.POSITIVE_INFINITY)
}

/** Without a name, this assumes the longest one, and that each character suits each instruction. */
function countSteps(regex: RE2JS, name: string | undefined, limit: number): number {
  const { prog } = regex.re2()
  const instructions: readonly Instruction[] = prog.inst
  const reachedAt: number[] = new Array(instructions.length).fill(-1)
  const positions = name === undefined ? nameLengthMax : name.length + 1
  let pending: number[] = []
  let next: number[] = []
  let steps = 0
  for (let position = 0; position < positions && steps <= limit; position++) {
    const character = name === undefined ? undefined : (name.codePointAt(position) ?? -1)
    pending.push(prog.start)
    for (let index = pending.pop(); index !== undefined; index = pending.pop()) {
      if (reachedAt[index] === position) continue
      reachedAt[index] = position
      steps++
      const instruction = instructions[index] as Instruction
      const { op, out, arg } = instruction
      if (op === Op.assertion && (arg & beginOfText) !== 0 && position > 0) continue
      if (op < Op.rune) pending.push(out)
      else if (character === undefined || instruction.matchRune(character)) next.push(out)
      if (op === Op.alt || op === Op.altMatch) pending.push(arg)
    }
    const emptied = pending
    pending = next
    next = emptied
    if (character !== undefined && character > 0xffff) position++
  }
  return steps
}
