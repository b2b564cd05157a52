// Estimates the most work that a compiled regular expression can take for one name. RE2 runs each instruction at
// most once at each position of the name, so this counts the positions that each instruction can be reached at.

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
}

/** How many steps a name can take at most. The count stops once it is above `limit`. */
export function countSteps(regex: RE2JS, limit: number): number {
  const { prog } = regex.re2()
  const instructions: readonly Instruction[] = prog.inst
  const reachedAt = new Int32Array(instructions.length).fill(-1)
  let pending: number[] = []
  let steps = 0
  for (let position = 0; position < nameLengthMax && steps <= limit; position++) {
    pending.push(prog.start)
    const next: number[] = []
    for (let index = pending.pop(); index !== undefined; index = pending.pop()) {
      if (reachedAt[index] === position) continue
      reachedAt[index] = position
      steps++
      const { op, out, arg } = instructions[index] as Instruction
      if (op === Op.assertion && (arg & beginOfText) !== 0 && position > 0) continue
      if (op >= Op.rune) next.push(out)
      else pending.push(out)
      if (op === Op.alt || op === Op.altMatch) pending.push(arg)
    }
    pending = next
  }
  return steps
}
