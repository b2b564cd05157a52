// Runs the program that re2js has compiled from a regular expression, and counts the work. Each instruction is run at
// most once at each position of a name, and that is one step.
//
// The budget for policies needs that count, which re2js does not give. Its own engines also keep from 20 KB to 8 MB for
// a pattern, and a broker may have patterns for each of its devices. A program here takes about 2 KB.

import type { RE2JS } from 're2js'

const nameLengthMax = 255

/** The instructions of re2js, which does not export these numbers. Those from `rune` on read a character. */
const Op = { alt: 1, altMatch: 2, assertion: 4, fail: 5, match: 6, rune: 8, oneRune: 9 } as const
const Assertion = {
  beginOfLine: 1,
  endOfLine: 2,
  beginOfText: 4,
  endOfText: 8,
  wordBoundary: 16,
  noWordBoundary: 32,
} as const

interface Instruction {
  readonly op: number
  readonly out: number
  /** For `alt` and `altMatch`, the other instruction that follows. For `assertion`, what it asks for. */
  readonly arg: number
  /** One character, or the first and last of each range. */
  readonly runes: ArrayLike<number>
  matchRune(character: number): boolean
}

/** An instruction is packed into so many integers: `op`, `out`, `arg`, and a bit for each ASCII character of a class. */
const stride = 7
const asciiEnd = 128
/** It takes about so many further steps to look up a character beyond ASCII. */
const unicodeSteps = 8
const noCharacter = -1

// All programs of a thread share this memory, since one runs at a time.
/** For each instruction, the value of `visit` when it was last run. */
let lastVisits = new Int32Array(0)
let visit = 0
/** The instructions that are still to be run at this position, and those for the next one. */
let stacks: [Int32Array, Int32Array] = [lastVisits, lastVisits]

export class RegexProgram {
  /** Each name that matches begins with this. */
  readonly prefix: string = ''
  readonly #isAnchored: boolean = false
  readonly #start: number
  readonly #packed: Int32Array
  /** The instructions that accept several characters, by their `arg`. The others would only take memory. */
  readonly #classes: Instruction[] = []
  /** The steps of a name are asked for right before or after it is tested, so the last run is remembered. */
  #name: string | undefined
  #matches = false
  #steps = 0

  constructor(regex: RE2JS) {
    const { prog } = regex.re2()
    const instructions: readonly Instruction[] = prog.inst
    this.#start = prog.start
    this.#packed = pack(instructions, this.#classes)
    const prefix: number[] = []
    // Every match passes the instructions up to the first choice.
    for (let index = this.#start; ;) {
      const { op, out, arg, runes } = instructions[index] as Instruction
      if (op === Op.oneRune && this.#isAnchored) prefix.push(runes[0] as number)
      else if (op <= Op.altMatch || op === Op.fail || op === Op.match || op >= Op.rune) break
      this.#isAnchored ||= asksForBegin(op, arg)
      index = out
    }
    this.prefix = String.fromCodePoint(...prefix)
  }

  /** Whether the expression matches any part of the name. */
  test(name: string): boolean {
    this.#runOnce(name)
    return this.#matches
  }

  stepsFor(name: string): number {
    this.#runOnce(name)
    return this.#steps
  }

  /**
   * The steps for the longest name, if each of its characters suits each instruction. The count stops once it is
   * above `limit`.
   */
  stepsAtMost(limit: number): number {
    let steps = 0
    let next: number[] = []
    const packed = this.#packed
    const reachedAt = new Int32Array(packed.length / stride).fill(-1)
    for (let position = 0; position < nameLengthMax && steps <= limit; position++) {
      const pending = [...next, this.#start]
      next = []
      for (let index = pending.pop(); index !== undefined; index = pending.pop()) {
        if (reachedAt[index] === position) continue
        reachedAt[index] = position
        steps++
        const op = packed[index * stride] as number
        const out = packed[index * stride + 1] as number
        const arg = packed[index * stride + 2] as number
        if (asksForBegin(op, arg) && position > 0) continue
        if (op < Op.rune) pending.push(out)
        else next.push(out)
        if (op <= Op.altMatch) pending.push(arg)
      }
    }
    return steps
  }

  #runOnce(name: string): void {
    if (name === this.#name) return
    makeRoom(this.#packed.length / stride, name.length + 1)
    this.#matches = this.#run(this.#packed, name)
    this.#name = name.length <= nameLengthMax ? name : undefined
  }

  #run(packed: Int32Array, name: string): boolean {
    const visits = lastVisits
    let pending = stacks[0]
    let next = stacks[1]
    let count = 0
    let steps = 0
    for (let position = 0, previous = noCharacter; position <= name.length;) {
      if (position === 0 || !this.#isAnchored) pending[count++] = this.#start
      else if (count === 0) break
      const character = name.codePointAt(position) ?? noCharacter
      const now = ++visit
      let nextCount = 0
      while (count > 0) {
        for (let index = pending[--count] as number; visits[index] !== now;) {
          visits[index] = now
          steps++
          const at = index * stride
          const op = packed[at] as number
          if (op >= Op.rune) {
            if (character >= asciiEnd) steps += unicodeSteps
            if (this.#accepts(packed, at, character)) next[nextCount++] = packed[at + 1] as number
            break
          }
          const arg = packed[at + 2] as number
          if (op <= Op.altMatch) pending[count++] = arg
          else if (op === Op.match) {
            this.#steps = steps
            return true
          } else if (op === Op.fail) break
          else if (op === Op.assertion && (arg & ~assertionsBetween(previous, character)) !== 0)
            break
          index = packed[at + 1] as number
        }
      }
      const emptied = pending
      pending = next
      next = emptied
      count = nextCount
      previous = character
      position += character > 0xffff ? 2 : 1
    }
    this.#steps = steps
    return false
  }

  #accepts(packed: Int32Array, at: number, character: number): boolean {
    const arg = packed[at + 2] as number
    if (packed[at] === Op.oneRune) return character === arg
    if (character >= asciiEnd) return (this.#classes[arg] as Instruction).matchRune(character)
    if (character === noCharacter) return false
    return ((packed[at + 3 + (character >> 5)] as number) & (1 << character)) !== 0
  }
}

function asksForBegin(op: number, arg: number): boolean {
  return op === Op.assertion && (arg & Assertion.beginOfText) !== 0
}

/** The `arg` of an instruction that reads becomes its only character, or its place in `classes`. */
function pack(instructions: readonly Instruction[], classes: Instruction[]): Int32Array {
  const packed = new Int32Array(instructions.length * stride)
  for (const [index, instruction] of instructions.entries()) {
    const { op, out, arg, runes } = instruction
    const at = index * stride
    packed[at] = op
    packed[at + 1] = out
    packed[at + 2] = op === Op.oneRune ? (runes[0] as number) : arg
    if (op < Op.rune || op === Op.oneRune) continue
    packed[at + 2] = classes.push(instruction) - 1
    for (let character = 0; character < asciiEnd; character++) {
      const word = at + 3 + (character >> 5)
      if (instruction.matchRune(character))
        packed[word] = (packed[word] as number) | (1 << character)
    }
  }
  return packed
}

/** Prepares the shared memory for a program of this size, and for so many further visits. */
function makeRoom(instructions: number, visits: number): void {
  if (instructions <= lastVisits.length && visit + visits < 2 ** 30) return
  const length = Math.max(instructions, lastVisits.length)
  lastVisits = new Int32Array(length)
  visit = 0
  // Each instruction adds at most one entry to a stack, and the start adds one.
  stacks = [new Int32Array(length + 1), new Int32Array(length + 1)]
}

/** The assertions that hold between two characters. */
function assertionsBetween(before: number, after: number): number {
  const isBoundary = isWordCharacter(before) !== isWordCharacter(after)
  let held: number = isBoundary ? Assertion.wordBoundary : Assertion.noWordBoundary
  if (before === noCharacter) held |= Assertion.beginOfText | Assertion.beginOfLine
  if (after === noCharacter) held |= Assertion.endOfText | Assertion.endOfLine
  if (before === 0x0a) held |= Assertion.beginOfLine
  if (after === 0x0a) held |= Assertion.endOfLine
  return held
}

function isWordCharacter(code: number): boolean {
  const lower = code | 0x20
  return (lower >= 0x61 && lower <= 0x7a) || (code >= 0x30 && code <= 0x39) || code === 0x5f
}
