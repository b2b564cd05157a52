// Runs a command line: finds the verb, runs it, and prints the result. The code of the broker is loaded only
// for the commands that need it, so that all others answer at once.

import { warrenVersion } from '../../shared/version.ts'
import { Api } from './client/api.ts'
import { findTarget, nodeOf } from './client/target.ts'
import type { CommandLine, Values } from './command-line.ts'
import { checkArguments, findVerb, parseCommandLine } from './command-line.ts'
import { CliError, exitCodes, usageError } from './errors.ts'
import { commandLines, toolHelp, unknownVerb, usage, verbHelp } from './help.ts'
import type { NodeCommand } from './node-command-table.ts'
import { nodeCommands, usageExitCode } from './node-command-table.ts'
import type { NodeCall } from './node-commands.ts'
import { formNames, isForPrograms, render } from './output/output.ts'
import type { Tool } from './tools.ts'
import { givenTarget, toolOf } from './tools.ts'
import type { Call, Command, Options, Result, Verb } from './verb.ts'
import { verbsOf } from './verbs.ts'

/** Loads `node-commands.ts`. `core/main.ts` passes it in, because the build joins only static imports. */
type NodeCommands = () => Promise<{ runNodeCommand(call: NodeCall): Promise<void> }>

/** Runs the command line `argv`, which is like `process.argv`, and sets the exit code of the process. */
export async function runCli(argv: readonly string[], loadNode: NodeCommands): Promise<void> {
  const tool = toolOf(argv[1] ?? '')
  const args = argv.slice(2)
  // A reader such as `head` closes the pipe when it has enough. A verb that has to clean up listens too.
  process.stdout.on('error', () => {
    if (process.stdout.listenerCount('error') === 1) process.exit()
  })
  try {
    const words = args[0] === 'help' ? [...args.slice(1), '--help'] : args
    const family = tool.name === 'warren' ? nodeCommandsOf(words) : []
    if (family.length > 0) await runOwn(tool, family, words, loadNode)
    else process.exitCode = await run(tool, args)
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    process.stderr.write(`${tool.name === 'warren' ? 'warren: ' : 'Error:\n'}${error.message}\n`)
    process.exitCode = error.exitCode
  }
}

/** The commands of the broker itself that begin with the first word. All of `cluster` but `try` are verbs. */
function nodeCommandsOf([first, second]: readonly string[]): readonly NodeCommand[] {
  if (first === 'cluster' && second !== 'try') return []
  return nodeCommands.filter(({ name }) => name.split(' ')[0] === first)
}

async function runOwn(
  tool: Tool,
  family: readonly NodeCommand[],
  args: readonly string[],
  loadNode: NodeCommands,
): Promise<void> {
  // `config help check` is `config check --help`.
  if (args[1] === 'help' && family[0]?.name !== args[0])
    return runOwn(tool, family, [...args.toSpliced(1, 1), '--help'], loadNode)
  const command = family.find(({ name }) => name.split(' ').every((word, at) => word === args[at]))
  const options = { ...command?.options, help: { short: 'h', about: 'print help' } }
  const choices = [`Usage: warren ${args[0]} <command>`, ...commandLines(family)].join('\n')
  if (parseCommandLine(args, options, true).values['help'] === true) {
    process.stdout.write(`${command === undefined ? choices : verbHelp(tool, command)}\n`)
    return
  }
  if (command === undefined)
    throw new CliError(`'${args.slice(0, 2).join(' ')}' is no command\n${choices}`, usageExitCode)
  const { values, words } = readLine(tool, command, options, args, usageExitCode)
  await (await loadNode()).runNodeCommand({ name: command.name, values, given: words })
}

async function run(tool: Tool, args: readonly string[]): Promise<number> {
  const { words, values: global } = parseCommandLine(args, tool.options, true)
  const [first = ''] = words
  if (first === 'version' || global['version'] === true || global['V'] === true) {
    process.stdout.write(`${warrenVersion}\n`)
    return exitCodes.done
  }
  const asksHelp = first === 'help' || global['help'] === true
  const named = first === 'help' ? words.slice(1) : words
  if (named.length === 0) {
    const device = asksHelp ? process.stdout : process.stderr
    device.write(`${toolHelp(tool)}\n`)
    return asksHelp ? exitCodes.done : exitCodes.usage
  }
  const found = findVerb(verbsOf(tool), named)
  if (found === undefined) throw usageError(unknownVerb(tool, named.slice(0, 2).join(' ')))
  if (asksHelp) {
    const more = `${tool.name} --help shows the options that every verb has.`
    process.stdout.write(`${verbHelp(tool, found.verb)}\n\n${more}\n`)
    return exitCodes.done
  }
  return runVerb(tool, found.verb, args)
}

async function runVerb(tool: Tool, verb: Verb, args: readonly string[]): Promise<number> {
  const options = { ...tool.options, ...verb.options }
  const { values, words: given } = readLine(tool, verb, options, args, exitCodes.usage)
  verb.check?.(...given)
  const form = formOf(tool, values)
  let call = callOf(tool, verb, values)
  if (
    verb.banner !== undefined &&
    !call.quiet &&
    !isForPrograms(form) &&
    !isQuietList(tool, verb)
  ) {
    if (!call.has('node') && verb.banner(call, ...given).includes(call.node))
      call = { ...call, node: await nameOfNode(call) }
    const banner = verb.banner(call, ...given)
    if (banner !== '') process.stdout.write(`${banner}\n`)
  }
  const headers = values['no-table-headers'] !== true && values['silent'] !== true
  const once = async (): Promise<{ text: string | undefined; result: Result }> => {
    const result = await verb.run(call, ...given)
    return { text: render(result, form, headers, call.node), result }
  }
  if (values['watch'] === true) {
    const { repeat } = await import('./output/screen.ts')
    await repeat(async () => (await once()).text ?? '', secondsOf(values, 'every', 2))
  }
  const { text, result } = await once()
  const exitCode = codeOf(result)
  const device =
    exitCode === exitCodes.done || tool.name === 'warren' ? process.stdout : process.stderr
  if (text !== undefined) device.write(`${text}\n`)
  return exitCode
}

/** The name that the node gives itself. If it does not answer, the guess stays, and the verb tells why. */
async function nameOfNode({ api, node: guess }: Call): Promise<string> {
  const overview = await api.item('/overview?columns=node').catch(() => undefined)
  return String(overview?.['node'] ?? guess)
}

/** RabbitMQ's tools print a line such as `Listing queues ...` above a list. `warren` does not. */
function isQuietList(tool: Tool, verb: Verb): boolean {
  return tool.name === 'warren' && verb.name.startsWith('list_')
}

/** The words of the result are the arguments of the command. */
function readLine(
  tool: Tool,
  command: Command,
  options: Options,
  args: readonly string[],
  exitCode: number,
): CommandLine {
  try {
    const { values, words } = parseCommandLine(args, options)
    const given = findVerb([command], words)?.given ?? []
    checkArguments(command, given)
    return { values, words: given }
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    const more = `${tool.name} help ${command.name} tells more`
    throw new CliError(`${error.message}\n${usage(tool, command)}\n${more}`, exitCode)
  }
}

function formOf({ forms }: Tool, values: Values): string {
  if (values['json'] === true) return 'raw_json'
  const [terminal, elsewhere] = forms
  const named = values['formatter'] ?? values['format']
  if (named === undefined) return process.stdout.isTTY ? terminal : elsewhere
  // In rabbitmqadmin, `table` is the form with frames.
  const form = named === 'table' ? elsewhere : String(named)
  if (formNames.includes(form)) return form
  throw usageError(`there is no form '${form}': there are ${formNames.join(', ')}`)
}

function callOf(tool: Tool, verb: Verb, values: Values): Call {
  // An option of the verb can have the name of a common one: `list_user_limits --user` is no login.
  const common = Object.entries(values).filter(([name]) => verb.options?.[name] === undefined)
  const given = givenTarget(Object.fromEntries(common))
  const text = (name: string): string | undefined => {
    const value = values[name]
    return typeof value === 'string' ? value : undefined
  }
  const target = findTarget(given, text('context'), process.env)
  const timeout = values['request-timeout'] === undefined ? 'timeout' : 'request-timeout'
  const timeoutMs = secondsOf(values, timeout, verb.timeoutSeconds ?? 60) * 1000
  return {
    tool: tool.name,
    api: new Api(target, timeoutMs),
    target,
    given,
    vhost: target.vhost ?? '/',
    node: text('node') ?? nodeOf(target, tool.name),
    timeoutMs,
    quiet: values['quiet'] === true || values['silent'] === true,
    has: (option) => values[option] !== undefined,
    option: text,
    all: (option) => {
      const value = values[option]
      return Array.isArray(value) ? value.map(String) : []
    },
    print: (printed) => process.stdout.write(`${printed}\n`),
  }
}

function secondsOf(values: Values, option: string, usual: number): number {
  const seconds = Number(values[option] ?? usual)
  if (seconds > 0 && seconds < 1e6) return seconds
  throw usageError(`--${option} is a number of seconds, not '${values[option]}'`)
}

function codeOf(result: Result): number {
  return typeof result === 'object' && 'exitCode' in result ? (result.exitCode ?? 0) : 0
}
