// Matches names against the regular expressions of permissions and policies. A bad expression must not make
// the broker slow, so they are compiled by re2js, and matched in a time that is linear in expression and name.
// Expressions such as `.*`, `^prefix-.*` and lists of names, which most people use, are compared without it.

import type * as Re2 from 're2js'
import { lateLibrary } from '../system/late-library.ts'
import { patternCost } from './pattern-cost.ts'
import type { NameMatcher } from './regex-matcher.ts'
import { RegexMatcher } from './regex-matcher.ts'

const re2js = lateLibrary<typeof Re2>('re2js')

// Compiling a pattern of this length takes about 20 ms.
const lengthMax = 10_000

// So many steps take less than a millisecond.
const stepsPerNameMax = 65_536

type Compiled = NameMatcher | { readonly problem: string }

/**
 * Many users and vhosts have the same patterns, and the registry checks a pattern before its shard applies it. All are
 * forgotten when they count for more than `recentCostMax`, which is a few megabytes.
 */
const recent: Map<string, Compiled> = new Map()
const recentCostMax = 50_000
let recentCost = 0

function byComparison(test: (name: string) => boolean, prefix = ''): NameMatcher {
  return { prefix, test, stepsFor: () => 1 + (prefix.length >> 3) }
}

export const noName: NameMatcher = byComparison(() => false)

/**
 * Compiles a pattern. As in RabbitMQ, it can match any part of a name, so an empty pattern matches every
 * name. RE2 does not support look-ahead. But operators write patterns such as `^(?!amq\\.).*`, where it
 * is at the beginning. There it is compiled as a pattern of its own, and the name is matched against both.
 */
export function compilePattern(pattern: string): Compiled {
  if (pattern.length > lengthMax) return { problem: `it has more than ${lengthMax} characters` }
  const known = recent.get(pattern)
  if (known !== undefined) return known
  const cost = patternCost(pattern)
  if (cost > lengthMax)
    return { problem: 'it is too complex: use fewer repetitions and Unicode ranges' }
  if (recentCost > recentCostMax) {
    recent.clear()
    recentCost = 0
  }
  recentCost += 20 + Math.max(cost, pattern.length)
  const compiled = compileChecked(pattern)
  recent.set(pattern, compiled)
  return compiled
}

/**
 * Compiles a pattern that somebody other than an administrator may have written, and that is to be matched against
 * the names of all queues. It is refused if that could stop the thread for long.
 */
export function compileSearchPattern(pattern: string): Compiled {
  const matcher = compilePattern(pattern)
  if ('problem' in matcher || (matcher.stepsUpTo?.(stepsPerNameMax) ?? 0) <= stepsPerNameMax)
    return matcher
  return {
    problem:
      'it could take too long to match: begin it with ^, or use fewer repetitions and alternatives',
  }
}

/** In permissions, an empty pattern grants nothing. As in RabbitMQ, it matches only an empty name. */
export function compileAccessPattern(pattern: string): Compiled {
  return compilePattern(pattern === '' ? '^$' : pattern)
}

function compileChecked(pattern: string): Compiled {
  const simple = simplePattern(pattern) ?? listOfNames(pattern)
  if (simple !== undefined) return simple
  return lookAheadEnd(pattern) > 0 ? compileLookAheads(pattern) : compileRegex(pattern)
}

/** Returns where the look-ahead at the beginning of a pattern ends, or -1 if there is none. */
function lookAheadEnd(pattern: string): number {
  return /^\^\(\?[!=]/.test(pattern) ? closingParenthesis(pattern, 1) : -1
}

/** No name matches this, since none begins after its first character. */
const impossibleStart = '^a^a'

const quantifiers = /^(?:[?*+]|\{\d+(?:,\d*)?\})+/

function compileLookAheads(pattern: string): Compiled {
  const looks: { readonly matcher: NameMatcher; readonly wanted: boolean }[] = []
  let rest = pattern
  for (let end = lookAheadEnd(rest); end > 0; end = lookAheadEnd(rest)) {
    const matcher = compileChecked(`^(?:${rest.slice(4, end)})`)
    if ('problem' in matcher) return matcher
    const times = quantifiers.exec(rest.slice(end + 1))?.[0] ?? ''
    const checked = compileChecked(`^${times}`)
    if ('problem' in checked) return checked
    // A look-ahead that may be left out demands nothing, and repeating one changes nothing.
    if (!/^(?:[?*]|\{0+[,}])/.test(times)) looks.push({ matcher, wanted: rest[3] === '=' })
    rest = `^${rest.slice(end + 1 + times.length)}`
  }
  const all = compileChecked(rest)
  if ('problem' in all) return all
  // Look-aheads belong to the first alternative. It is disabled and not cut off, since its flags hold for the others.
  const others = rest.includes('|') ? compileChecked(impossibleStart + rest.slice(1)) : noName
  if ('problem' in others) return others
  // A name is matched against either `all` or `others`, and `all` is the costlier.
  const counted = [...looks.map(({ matcher }) => matcher), all]
  return {
    prefix: '',
    test: (name) =>
      (looks.every(({ matcher, wanted }) => matcher.test(name) === wanted) ? all : others).test(
        name,
      ),
    stepsFor: (name) => counted.reduce((sum, each) => sum + 1 + each.stepsFor(name), 0),
    stepsUpTo: (limit) =>
      counted.reduce((sum, each) => sum + (each.stepsUpTo?.(limit - sum) ?? 0), 0),
  }
}

function compileRegex(pattern: string): Compiled {
  const { RE2JS } = re2js()
  try {
    return new RegexMatcher(RE2JS.compile(pattern))
  } catch (cause) {
    return { problem: cause instanceof Error ? cause.message : String(cause) }
  }
}

/** Escapes a text, so that it matches only itself as part of a pattern. */
export function quotePattern(literal: string): string {
  return re2js().RE2JS.quote(literal)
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
  const literal = /^\^((?:[\w:/@ -]|\\\.)+)(\$|\.\*\$?)?$/.exec(pattern)
  if (literal === null) return undefined
  const text = (literal[1] as string).replaceAll('\\', '')
  if (literal[2] === '$') return byComparison((name) => name === text, text)
  if (literal[2] !== '.*$') return byComparison((name) => name.startsWith(text), text)
  return byComparison((name) => name.startsWith(text) && !name.includes('\n'), text)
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
  // That engine is very slow with many anchors in the middle of alternatives.
  if (!list.test(plain) || /[^|(:]\^|\$[^|)]/.test(plain)) return undefined
  const regex = new RegExp(plain)
  const isAnchored = /^\^[^|(]*(?:\|\^[^|(]*)*(?:\(|$)/.test(plain)
  // In the time of one step, that engine compares about 300 characters, or tries 16 alternatives.
  const stepsPerPosition = (30 + plain.length) / 300 + plain.split('|').length / 16
  return {
    prefix: '',
    test: (name) => regex.test(name),
    stepsFor: (name) => Math.ceil((isAnchored ? 1 : name.length) * stepsPerPosition),
  }
}
