// Matches names against an expression that re2js has compiled.

import type { RE2JS } from 're2js'
import { RegexProgram } from './regex-program.ts'

export interface NameMatcher {
  /** Each name that matches begins with this. */
  readonly prefix: string
  test(name: string): boolean
  /** About how much work `test` is for this name, in the steps of regex-program.ts. One takes about 10 ns, and at worst 70. */
  stepsFor(name: string): number
  /** See `RegexProgram.stepsAtMost`. Matchers that are always fast do not have this. */
  stepsUpTo?(limit: number): number
}

/** What it takes to begin a run of a program. */
const preparationSteps = 8

export class RegexMatcher implements NameMatcher {
  readonly prefix: string
  readonly #program: RegexProgram
  readonly #required: readonly string[]

  constructor(regex: RE2JS) {
    this.#program = new RegexProgram(regex)
    this.prefix = this.#program.prefix
    this.#required = requiredTexts(regex)
  }

  test(name: string): boolean {
    return this.#firstMissing(name) < 0 && this.#program.test(name)
  }

  stepsFor(name: string): number {
    const perText = Math.max(1, (name.length - 16) >> 3)
    const missing = this.#firstMissing(name)
    if (missing >= 0) return (missing + 1) * perText
    return this.#required.length * perText + preparationSteps + this.#program.stepsFor(name)
  }

  stepsUpTo(limit: number): number {
    return this.#program.stepsAtMost(limit)
  }

  /** Which required text the name lacks, or -1. If a vhost has many policies, this rules out most of them. */
  #firstMissing(name: string): number {
    return this.#required.findIndex((text) => !name.includes(text))
  }
}

/** What re2js knows that a name has to contain: the text `str`, or all or any of `subs`. */
interface Prefilter {
  readonly type: number
  readonly str: string
  readonly subs: readonly Prefilter[]
}
const PrefilterType = { text: 1, all: 2 } as const

/** The texts that each matching name contains. There are at most 32. */
function requiredTexts(regex: RE2JS): string[] {
  const filter: Prefilter | null = regex.re2().prefilter
  if (filter === null) return []
  const parts = filter.type === PrefilterType.all ? filter.subs : [filter]
  return parts.filter(({ type }) => type === PrefilterType.text).map(({ str }) => str)
}
