// Matches names against the regular expressions of permissions and policies. A bad expression must not make
// the broker slow, so they are compiled by re2js, whose time is linear in the length of expression and name.
// Expressions such as `.*`, `^prefix-.*` and lists of names, which most people use, are compared without it.

import { RE2JS } from 're2js'
import { TextMap } from '../text-map.ts'
import { countStepsAtMost, countStepsFor, requiredTexts } from './match-cost.ts'
import { patternCost } from './pattern-cost.ts'

// For how many names each pattern remembers the result. Then it forgets them all. One result takes about
// 100 bytes, so a pattern takes at most 100 KB.
const MEMO_MAX = 1024

// Compiling a pattern of this length takes about 20 ms.
const lengthMax = 10_000

// So many steps take about 2 ms.
const stepsPerNameMax = 65_536

/** The registry checks a pattern, and its shard then applies it. That should not compile it twice. */
let last:
  | {
      readonly pattern: string
      readonly search: Search
      readonly compiled: ReturnType<typeof compileChecked>
    }
  | undefined

type Search = (regex: RE2JS, name: string) => boolean

/** This is three times as fast, but takes up to 8 MB for a pattern. So it is for those that administrators write. */
const withAutomaton: Search = (regex, name) => regex.test(name)
const withLittleMemory: Search = (regex, name) => regex.matcher(name).find()

export interface NameMatcher {
  test(name: string): boolean
  /** About how much work `test` is for this name, in the steps of match-cost.ts. One takes 20 to 100 ns. */
  stepsFor(name: string): number
  /** See `countStepsAtMost`. Matchers that are always fast do not have this. */
  stepsUpTo?(limit: number): number
}

/** What it takes to compare a short text. Sums of such a fraction are exact. */
const comparisonSteps = 0.25

function byComparison(test: (name: string) => boolean): NameMatcher {
  return { test, stepsFor: () => comparisonSteps }
}

/**
 * Compiles a pattern. As in RabbitMQ, it can match any part of a name, so an empty pattern matches every
 * name. RE2 does not support look-ahead. But operators write patterns such as `^(?!amq\\.).*`, where it
 * is at the beginning. There it is compiled as a pattern of its own, and the name is matched against both.
 */
export function compilePattern(pattern: string): NameMatcher | { readonly problem: string } {
  return compileFor(pattern, withLittleMemory)
}

/**
 * Compiles a pattern that somebody other than an administrator may have written, and that is to be matched against
 * the names of all queues. It is refused if that could stop the thread for long.
 */
export function compileSearchPattern(pattern: string): NameMatcher | { readonly problem: string } {
  const matcher = compilePattern(pattern)
  if ('problem' in matcher || (matcher.stepsUpTo?.(stepsPerNameMax) ?? 0) <= stepsPerNameMax)
    return matcher
  return {
    problem:
      'it could take too long to match: begin it with ^, or use fewer repetitions and alternatives',
  }
}

/** In permissions, an empty pattern grants nothing. As in RabbitMQ, it matches only an empty name. */
export function compileAccessPattern(pattern: string): NameMatcher | { readonly problem: string } {
  return compileFor(pattern === '' ? '^$' : pattern, withAutomaton)
}

function compileFor(pattern: string, search: Search): NameMatcher | { readonly problem: string } {
  if (pattern === last?.pattern && search === last.search) return last.compiled
  if (pattern.length > lengthMax) return { problem: `it has more than ${lengthMax} characters` }
  if (patternCost(pattern) > lengthMax)
    return { problem: 'it is too complex: use fewer repetitions and Unicode ranges' }
  last = { pattern, search, compiled: compileChecked(pattern, search) }
  return last.compiled
}

function compileChecked(
  pattern: string,
  search: Search,
): NameMatcher | { readonly problem: string } {
  const simple = simplePattern(pattern) ?? listOfNames(pattern)
  if (simple !== undefined) return simple
  return lookAheadEnd(pattern) > 0
    ? compileLookAheads(pattern, search)
    : compileRegex(pattern, search)
}

/** Returns where the look-ahead at the beginning of a pattern ends, or -1 if there is none. */
function lookAheadEnd(pattern: string): number {
  return /^\^\(\?[!=]/.test(pattern) ? closingParenthesis(pattern, 1) : -1
}

/** No name matches this, since none begins after its first character. */
const impossibleStart = '^a^a'

const quantifiers = /^(?:[?*+]|\{\d+(?:,\d*)?\})+/

function compileLookAheads(
  pattern: string,
  search: Search,
): NameMatcher | { readonly problem: string } {
  const looks: { readonly matcher: NameMatcher; readonly wanted: boolean }[] = []
  let rest = pattern
  for (let end = lookAheadEnd(rest); end > 0; end = lookAheadEnd(rest)) {
    const matcher = compileChecked(`^(?:${rest.slice(4, end)})`, search)
    if ('problem' in matcher) return matcher
    const times = quantifiers.exec(rest.slice(end + 1))?.[0] ?? ''
    const checked = compileChecked(`^${times}`, search)
    if ('problem' in checked) return checked
    // A look-ahead that may be left out demands nothing, and repeating one changes nothing.
    if (!/^(?:[?*]|\{0+[,}])/.test(times)) looks.push({ matcher, wanted: rest[3] === '=' })
    rest = `^${rest.slice(end + 1 + times.length)}`
  }
  const all = compileChecked(rest, search)
  if ('problem' in all) return all
  // Look-aheads belong to the first alternative. It is disabled and not cut off, since its flags hold for the others.
  const others = rest.includes('|')
    ? compileChecked(impossibleStart + rest.slice(1), search)
    : byComparison(() => false)
  if ('problem' in others) return others
  // A name is matched against either `all` or `others`, and `all` is the costlier.
  const counted = [...looks.map(({ matcher }) => matcher), all]
  return {
    test: (name) =>
      (looks.every(({ matcher, wanted }) => matcher.test(name) === wanted) ? all : others).test(
        name,
      ),
    stepsFor: (name) => counted.reduce((sum, each) => sum + each.stepsFor(name), 0),
    stepsUpTo: (limit) =>
      counted.reduce((sum, each) => sum + (each.stepsUpTo?.(limit - sum) ?? 0), 0),
  }
}

function compileRegex(pattern: string, search: Search): NameMatcher | { readonly problem: string } {
  try {
    return new RegexMatcher(RE2JS.compile(pattern), search)
  } catch (cause) {
    return { problem: cause instanceof Error ? cause.message : String(cause) }
  }
}

/** Escapes a text, so that it matches only itself as part of a pattern. */
export function quotePattern(literal: string): string {
  return RE2JS.quote(literal)
}

/** Returns where the group that begins at `open` ends, or -1 if it does not. */
function closingParenthesis(pattern: string, open: number): number {
  let depth = 0
  let inClass = false
  for (let i = open; i < pattern.length; i++) {
    const character = pattern[i]
    if (character === '\\') i++
    else if (inClass) inClass = character !== ']'
    else if (character === '[') inClass = true
    else if (character === '(') depth++
    else if (character === ')' && --depth === 0) return i
  }
  return -1
}

function simplePattern(pattern: string): NameMatcher | undefined {
  if (/^\^?(\.\*\$?)?$/.test(pattern)) return byComparison(() => true)
  if (pattern === '^$') return byComparison((name) => name === '')
  const literal = /^\^([\w-]+)(\$|\.\*\$?)?$/.exec(pattern)
  if (literal === null) return undefined
  const text = literal[1] as string
  if (literal[2] === '$') return byComparison((name) => name === text)
  return byComparison((name) => name.startsWith(text))
}

/** Alternatives without wildcards, as in `^a$|^b\.c$`, or with a group of them at the end, as in `\.(eu|us)$`. */
const alternatives = String.raw`(?:[\w:/@ ^$|-]|\\\.)*`
const list = new RegExp(String.raw`^${alternatives}(?:\((?:\?:)?${alternatives}\)\$?)?$`)

/**
 * Scripts write such patterns with hundreds of names, and JavaScript's own engine needs only linear time for them.
 * It must get no `.`: thousands of those take it a second for a name beyond Latin-1, or overflow its stack.
 */
function listOfNames(pattern: string): NameMatcher | undefined {
  // Outside of a group, `.*` at the end of an alternative changes nothing.
  const plain = pattern.includes('(') ? pattern : pattern.replaceAll(/(?<!\\)\.\*(?=\||$)/g, '')
  if (!list.test(plain)) return undefined
  const regex = new RegExp(plain)
  const isAnchored = /^\^[^|(]*(?:\|\^[^|(]*)*(?:\(|$)/.test(plain)
  return {
    test: (name) => regex.test(name),
    // In the time of one step, that engine compares about 500 characters.
    stepsFor: (name) => Math.ceil((plain.length * (isAnchored ? 1 : name.length)) / 500),
  }
}

class RegexMatcher implements NameMatcher {
  readonly #regex: RE2JS
  readonly #search: Search
  readonly #required: readonly string[]
  readonly #memo: TextMap<boolean> = new TextMap()

  constructor(regex: RE2JS, search: Search) {
    this.#search = search
    this.#regex = regex
    this.#required = requiredTexts(regex)
  }

  test(name: string): boolean {
    if (this.#firstMissing(name) >= 0) return false
    const known = this.#memo.get(name)
    if (known !== undefined) return known
    if (this.#memo.size >= MEMO_MAX) this.#memo.clear()
    const answer = this.#search(this.#regex, name)
    this.#memo.set(name, answer)
    return answer
  }

  stepsFor(name: string): number {
    const perText = 1 + (name.length >> 5)
    const missing = this.#firstMissing(name)
    if (missing >= 0) return (missing + 1) * perText
    return this.#required.length * perText + countStepsFor(this.#regex, name)
  }

  stepsUpTo(limit: number): number {
    return countStepsAtMost(this.#regex, limit)
  }

  /** Which required text the name lacks, or -1. If a vhost has many policies, this rules out most of them. */
  #firstMissing(name: string): number {
    return this.#required.findIndex((text) => !name.includes(text))
  }
}
