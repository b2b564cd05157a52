// Parses command lines: finds the verb, its arguments and the options.

import { parseArgs } from 'node:util'
import { hidden } from '../../shared/redaction.ts'
import { usageError } from './errors.ts'
import type { Command, Option, Options } from './verb.ts'

export type Values = Readonly<Record<string, string | boolean | (string | boolean)[] | undefined>>

export interface CommandLine {
  readonly values: Values
  readonly words: readonly string[]
}

/** Throws if an option is not in `options`, unless `lenient` is set. */
export function parseCommandLine(
  args: readonly string[],
  options: Options,
  lenient = false,
): CommandLine {
  const described = Object.entries(options).map(([name, option]) => [name, describe(option)])
  try {
    const { values, positionals } = parseArgs({
      args: joinNegative(repeatLists(args, options), options),
      options: Object.fromEntries(described),
      strict: !lenient,
      allowPositionals: true,
    })
    return { values, words: positionals }
  } catch (error) {
    // Node.js adds advice for programmers after the first sentence.
    const [text = ''] = (error as Error).message.split(/\.\s/)
    const typed = /^Unknown option '--(.+)'/.exec(text)?.[1]
    const meant = typed && nearest(typed, Object.keys(options))
    throw usageError(meant ? `${text}: did you mean '--${meant}'?` : text)
  }
}

function describe({ value, short, many }: Option): {
  type: 'string' | 'boolean'
  short?: string
  multiple?: boolean
} {
  return {
    type: value === undefined ? 'boolean' : 'string',
    ...(short === undefined ? {} : { short }),
    ...(many === true ? { multiple: true } : {}),
  }
}

/** Turns `--priority -1` into `--priority=-1`, because `-1` alone would be parsed as an option. */
function joinNegative(args: readonly string[], options: Options): string[] {
  const joined: string[] = []
  for (const arg of args) {
    const before = joined.at(-1) ?? ''
    const takesValue = before.startsWith('--') && options[before.slice(2)]?.value !== undefined
    if (takesValue && /^-\d/.test(arg)) joined[joined.length - 1] = `${before}=${arg}`
    else joined.push(arg)
  }
  return joined
}

/** Turns `--ignore a b` into `--ignore a --ignore b`, for the options that take several words. */
function repeatLists(args: readonly string[], options: Options): string[] {
  const lists = Object.entries(options)
    .filter(([, { value, many }]) => many === true && value?.endsWith('...'))
    .flatMap(([name, { short }]) => [`--${name}`, short && `-${short}`])
  let option = ''
  return args.flatMap((arg, at) => {
    if (arg.startsWith('-')) option = arg
    return lists.includes(option) && arg !== option && args[at - 1] !== option ? [option, arg] : arg
  })
}

/** Finds the verb that `words` begin with. The other words are its arguments. */
export function findVerb<V extends Command>(
  verbs: readonly V[],
  words: readonly string[],
): { readonly verb: V; readonly given: readonly string[] } | undefined {
  const [first = '', second = ''] = words
  const named = (name: string): V | undefined => verbs.find((verb) => verb.name === name)
  const two = named(`${first} ${second}`) ?? namedByNoun(verbs, first, second)
  if (two !== undefined) return { verb: two, given: words.slice(2) }
  const one = named(first) ?? onlyOne(verbs.filter(({ name }) => name.startsWith(`${first} `)))
  return one === undefined ? undefined : { verb: one, given: words.slice(1) }
}

/** Lets people type `publish` for `publish message`, as no other verb begins with `publish`. */
function onlyOne<V>(verbs: readonly V[]): V | undefined {
  return verbs.length === 1 ? verbs[0] : undefined
}

/** Newer versions of rabbitmqadmin accept `queues declare` for `declare queue`. */
function namedByNoun<V extends Command>(
  verbs: readonly V[],
  noun: string,
  verb: string,
): V | undefined {
  const singular = noun.replace(/ies$/, 'y').replace(/s$/, '')
  return verbs.find(({ name }) => name === `${verb} ${noun}` || name === `${verb} ${singular}`)
}

/** Throws if there are too few or too many arguments. */
export function checkArguments(verb: Command, given: readonly string[]): void {
  const wanted = verb.arguments ?? []
  const missing = wanted.slice(given.length).find(({ optional }) => optional !== true)
  if (missing !== undefined) throw usageError(`<${missing.name}> is missing`)
  if (given.length > wanted.length && wanted.at(-1)?.many !== true)
    throw usageError(`${quoted(given[wanted.length] ?? '')} is one argument too many`)
}

/** What was typed in the wrong place may be an address with a password. */
export function quoted(typed: string): string {
  return `'${typed.replace(/:(?!\/\/).*@/s, `:${hidden}@`)}'`
}

/** Returns the name that was probably meant, if one of `names` is similar to what was typed. */
export function nearest(typed: string, names: readonly string[]): string | undefined {
  const best = names
    .map((name) => ({ name, edits: editsBetween(typed, name) }))
    .sort((one, other) => one.edits - other.edits)[0]
  return best !== undefined && best.edits <= Math.max(1, typed.length / 3) ? best.name : undefined
}

/** The Levenshtein distance: how many letters have to be changed, added or removed. */
function editsBetween(one: string, other: string): number {
  let above = Array.from({ length: other.length + 1 }, (_, index) => index)
  for (let row = 1; row <= one.length; row++) {
    const current = [row]
    for (let column = 1; column <= other.length; column++) {
      const changed = (above[column - 1] ?? 0) + (one[row - 1] === other[column - 1] ? 0 : 1)
      const shifted = Math.min(above[column] ?? 0, current[column - 1] ?? 0) + 1
      current.push(Math.min(changed, shifted))
    }
    above = current
  }
  return above[other.length] ?? 0
}
