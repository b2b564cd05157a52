// The texts of `--help` and `help <verb>`, made from the definitions of the verbs.

import { nearest, quoted } from './command-line.ts'
import { nodeCommands } from './node-command-table.ts'
import type { Tool } from './tools.ts'
import type { Argument, Command, Option, Options, Verb } from './verb.ts'
import { groupsOf, verbsOf } from './verbs.ts'

export function toolHelp(tool: Tool): string {
  const own = tool.name === 'warren' ? ['The broker itself', ...commandLines(nodeCommands), ''] : []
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

export function commandLines(commands: readonly Command[]): string[] {
  return commands.map(({ name, about }) => `  ${name.padEnd(16)} ${about}`)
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

export function verbHelp(tool: Tool, verb: Command): string {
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
    ...(verb.notes === undefined ? [] : ['', verb.notes]),
  ].join('\n')
}

export function usage(tool: Tool, verb: Command): string {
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
  const commands = tool.name === 'warren' ? nodeCommands : []
  const known = [...commands, ...verbsOf(tool)].map(({ name }) => name)
  const meant = nearest(typed, known)
  const family = known.filter((name) => name.startsWith(`${typed.split(' ')[0]} `))
  const others =
    family.length > 0 ? `there are ${family.join(', ')}` : `${tool.name} --help lists the verbs`
  const hint = meant === undefined ? others : `did you mean '${meant}'?`
  return `there is no verb ${quoted(typed)}: ${hint}`
}
