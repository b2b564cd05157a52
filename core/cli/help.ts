// The texts of `--help` and `help <verb>`, made from the definitions of the verbs.

import { nearest } from './command-line.ts'
import type { Tool } from './tools.ts'
import type { Argument, Option, Options, Verb } from './verb.ts'
import { groupsOf, verbsOf } from './verbs.ts'

/** The commands of `warren` that need no running broker. They are in `node-commands.ts`. */
export const nodeCommands: Readonly<Record<string, string>> = {
  start: 'run the broker',
  'test-server': 'run a broker for tests: in memory, with a clock and faults to control',
  doctor: 'name what is unsafe in this installation',
  tls: 'make certificates for development',
  'cluster try': 'run a cluster of three nodes on this machine',
  config: 'check or show the configuration',
  backup: 'copy all messages and definitions to a folder, while the broker runs',
  restore: 'make a data directory of a backup, or check a backup',
  'check-data': 'read a data directory that no broker uses, and say what it finds',
}

export function toolHelp(tool: Tool): string {
  const own = tool.name === 'warren' ? ['The broker itself', ...lines(nodeCommands), ''] : []
  return [
    `${tool.name}: ${tool.about}`,
    '',
    `Usage: ${tool.name} <verb> [arguments] [options]`,
    '',
    ...own,
    ...groupsOf(tool).flatMap(({ title, verbs }) => [
      title,
      `  ${wrap(shortNames(verbs), 2, ', ')}`,
      '',
    ]),
    'Options of every verb',
    ...optionLines(tool.options),
    '',
    `${tool.name} help <verb> tells more of one, with examples.`,
  ].join('\n')
}

function lines(told: Readonly<Record<string, string>>): string[] {
  return Object.entries(told).map(([name, about]) => `  ${name.padEnd(12)} ${about}`)
}

/** Lists the names of verbs. Those with the same first word are joined: `context add|use|list`. */
export function shortNames(verbs: readonly Verb[]): string[] {
  const seconds = new Map<string, string[]>()
  for (const { name } of verbs) {
    const [first = '', second] = name.split(' ')
    const before = seconds.get(first) ?? []
    seconds.set(first, second === undefined ? before : [...before, second])
  }
  return [...seconds].map(([first, its]) => `${first} ${its.join('|')}`.trimEnd())
}

/** Breaks a text into lines of at most 100 letters. */
function wrap(words: readonly string[], indent: number, between = ' '): string {
  const rows: string[] = []
  for (const word of words) {
    const row = rows.at(-1)
    if (row === undefined || row.length + word.length + indent > 98) rows.push(word)
    else rows[rows.length - 1] = row + between + word
  }
  return rows.join(`${between.trimEnd()}\n${' '.repeat(indent)}`)
}

export function verbHelp(tool: Tool, verb: Verb): string {
  const told = (verb.arguments ?? []).filter(({ about }) => about !== undefined)
  const options = verb.options ?? {}
  const examples = (verb.examples ?? []).map((example) => `  ${tool.name} ${example}`)
  return [
    `${tool.name} ${verb.name}: ${verb.about}`,
    '',
    usage(tool, verb),
    ...section(
      'Arguments',
      told.map(({ name, about = '' }) => `  ${name.padEnd(14)} ${wrap(about.split(' '), 17)}`),
    ),
    ...section('Options', optionLines(options)),
    ...section('Examples', examples),
    '',
    `${tool.name} --help shows the options that every verb has.`,
  ].join('\n')
}

export function usage(tool: Tool, verb: Verb): string {
  const given = (verb.arguments ?? []).map(argumentText)
  return `Usage: ${[tool.name, verb.name, ...given, '[options]'].join(' ')}`
}

function argumentText({ name, optional, many }: Argument): string {
  const text = `<${name}>${many === true ? '...' : ''}`
  return optional === true ? `[${text}]` : text
}

function section(title: string, its: readonly string[]): string[] {
  return its.length === 0 ? [] : ['', title, ...its]
}

function optionLines(options: Options): string[] {
  return Object.entries(options)
    .filter(([, { ignored }]) => ignored !== true)
    .map(([name, option]) => `  ${optionText(name, option).padEnd(28)} ${option.about}`)
}

function optionText(name: string, { short, value }: Option): string {
  const letter = short === undefined ? '' : `-${short}, `
  return `${letter}--${name}${value === undefined ? '' : ` <${value}>`}`
}

export function unknownVerb(tool: Tool, typed: string): string {
  const commands = tool.name === 'warren' ? Object.keys(nodeCommands) : []
  const known = [...commands, ...verbsOf(tool).map(({ name }) => name)]
  const meant = nearest(typed, known)
  const hint =
    meant === undefined ? `${tool.name} --help lists the verbs` : `did you mean '${meant}'?`
  return `there is no verb '${typed}': ${hint}`
}
