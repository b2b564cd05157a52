// Adds the variables of RabbitMQ's rabbitmq-env.conf to the environment. As in RabbitMQ, a name there may lack
// `RABBITMQ_`, one that has it wins, and the real environment wins over both.

import type { RabbitFile } from './rabbit-files.ts'
import { readShellVariables } from './shell-variables.ts'

type Environment = Readonly<Record<string, string | undefined>>

export interface RabbitVariables {
  readonly env: Environment
  /** Where a variable was set, in words for the user. */
  readonly originOf: (name: string) => string
  /** The file, if a secret was taken from it. */
  readonly secretFiles: readonly string[]
}

/** Where the user's messages are to lie. */
export const dataVariables: readonly string[] = [
  'MNESIA_BASE',
  'MNESIA_DIR',
  'QUORUM_DIR',
  'STREAM_DIR',
]
const secrets = ['DEFAULT_PASS', 'ERLANG_COOKIE']
const erlangArguments = ['SERVER_ERL_ARGS', 'SERVER_ADDITIONAL_ERL_ARGS', 'SERVER_START_ARGS']

/** These decide what is opened, who gets in or where data lies, so the broker must not guess them. */
const decisive = [
  ...['NODE_IP_ADDRESS', 'NODE_PORT', 'ENABLED_PLUGINS', 'ENABLED_PLUGINS_FILE'],
  ...['CONFIG_FILE', 'CONFIG_FILES', 'ADVANCED_CONFIG_FILE'],
  ...['DEFAULT_USER', 'DEFAULT_VHOST', ...secrets],
]
const used = [...decisive, ...dataVariables, ...erlangArguments, 'NODENAME', 'LOGS', 'LOG_BASE']

export function readEnvFile(
  file: RabbitFile | undefined,
  given: Environment,
  problems: string[],
  warnings: string[],
): RabbitVariables {
  const env = { ...given }
  const origins = new Map<string, string>()
  const originOf = (name: string): string => origins.get(name) ?? `environment ${name}`
  const { path = '', text = '' } = file ?? {}
  const { failure, referred, skippedLines, variables } = readShellVariables(text, {
    SYS_PREFIX: '',
    ...given,
  })
  if (failure !== undefined)
    problems.push(
      `${path}:${failure.line}: ${failure.cause}, and Warren never runs this file: write its variables as NAME=value`,
    )
  for (const short of used) {
    const name = `RABBITMQ_${short}`
    // Only the list of plugins means something when it is empty.
    const counts = (value: string | undefined): boolean =>
      value !== undefined && (value !== '' || short === 'ENABLED_PLUGINS')
    const found = [name, short]
      .map((each) => variables.get(each))
      .find((each) => each?.unknown !== undefined || counts(each?.value))
    if (found === undefined || counts(given[name])) continue
    if (secrets.includes(short) && given[`${name}_FILE`]) continue
    const origin = `${path}:${found.line}`
    const cannot = `${origin}: the value of ${short} cannot be told: ${found.unknown}`
    if (found.unknown !== undefined && decisive.includes(short)) problems.push(cannot)
    else if (found.unknown !== undefined && /^(NODENAME|LOG)/.test(short))
      warnings.push(`${cannot}. It is ignored`)
    else {
      // Of the folders, it only matters that they are set.
      env[name] = found.value || (dataVariables.includes(short) ? '?' : '')
      origins.set(name, origin)
    }
  }
  const ignored = [...variables]
    .filter(([name]) => !used.includes(name.replace(/^RABBITMQ_/, '')) && !referred.has(name))
    .filter(([, { line }]) => !skippedLines.includes(line))
    .map(([name]) => name)
  if (ignored.length > 0) warnings.push(`${path}: Warren has no use for ${ignored.join(', ')}`)
  for (const line of new Set(skippedLines))
    warnings.push(`${path}:${line}: this command is not run`)
  for (const name of erlangArguments.map((short) => `RABBITMQ_${short}`))
    judgeErlangArguments(env[name] ?? '', originOf(name), problems, warnings)
  const hasSecret = secrets.some((short) => origins.has(`RABBITMQ_${short}`))
  return { env, originOf, secretFiles: hasSecret ? [path] : [] }
}

const protecting =
  /listener|^(tcp|ssl)_(config|options)$|^auth_|^default_(user|pass)$|anonymous|^loopback_users$|dir$/

/** `-APPLICATION OPTION VALUE` overrides RabbitMQ's settings. */
function judgeErlangArguments(
  text: string,
  origin: string,
  problems: string[],
  warnings: string[],
): void {
  for (const [, application, option = '', value] of text.matchAll(
    /(?<!\S)-(rabbit\w*|mnesia) +(\w+) *(?=(\S*))/g,
  )) {
    const isHarmless = !protecting.test(option) || (option === 'loopback_users' && value === '[]')
    const texts = isHarmless ? warnings : problems
    texts.push(
      `${origin}: -${application} ${option} has no effect here: put the setting into the configuration file, and remove this one`,
    )
  }
}
