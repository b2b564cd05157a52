// What RabbitMQ would take from its surroundings before it reads rabbitmq.conf: variables and the list of plugins.

import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import type { RabbitVariables } from './env-file.ts'
import { dataVariables, readEnvFile } from './env-file.ts'
import type { PluginList } from './plugins.ts'
import { pluginsInFile, pluginsInVariable } from './plugins.ts'
import { readRabbitFile } from './rabbit-files.ts'

export interface RabbitSetup extends RabbitVariables {
  /** Undefined if there is no list, and then no port is closed. */
  readonly plugins: PluginList | undefined
  readonly files: readonly string[]
}

export interface SetupSources {
  /** The path given by `--config`. It wins over WARREN_CONFIG_FILE and RABBITMQ_CONFIG_FILE. */
  readonly file?: string | undefined
  readonly env: Readonly<Record<string, string | undefined>>
  /** Whether /etc/rabbitmq counts. It does not for a broker within another program. */
  readonly readsSystemFolder?: boolean
}

export function readRabbitSetup(
  sources: SetupSources,
  problems: string[],
  warnings: string[],
): RabbitSetup {
  const { env: given } = sources
  const folders = foldersOf(sources)
  const envFile = readRabbitFile(
    'rabbitmq-env.conf',
    given['RABBITMQ_CONF_ENV_FILE'],
    folders,
    problems,
    warnings,
  )
  const variables = readEnvFile(envFile, given, problems, warnings)
  const own = ownFile(sources)
  const main = variables.env['RABBITMQ_CONFIG_FILE']
  if (
    own !== undefined &&
    main &&
    !given['RABBITMQ_CONFIG_FILE'] &&
    ![resolve(main), resolve(`${main}.conf`)].includes(resolve(own))
  )
    warnings.push(
      `${variables.originOf('RABBITMQ_CONFIG_FILE')}: ${main} is not read, since ${own} takes its place`,
    )
  const { RABBITMQ_ENABLED_PLUGINS: listed, RABBITMQ_ENABLED_PLUGINS_FILE: named } = variables.env
  const pluginFile =
    listed === undefined
      ? readRabbitFile('enabled_plugins', named, folders, problems, warnings)
      : undefined
  const plugins =
    listed === undefined
      ? pluginFile && pluginsInFile(pluginFile, problems)
      : pluginsInVariable(listed, variables.originOf('RABBITMQ_ENABLED_PLUGINS'))
  return { ...variables, plugins, files: [envFile, pluginFile].flatMap((file) => file?.path ?? []) }
}

/**
 * For a broker without `data_dir`. The folders of RabbitMQ may be on the only disk that lasts, or is large enough.
 * Warren cannot simply go there, since its messages so far would seem to be lost.
 */
export function judgeDataVariables(
  { env, originOf }: RabbitSetup,
  dataDir: string,
  problems: string[],
  warnings: string[],
): void {
  const name = dataVariables.map((short) => `RABBITMQ_${short}`).find((each) => env[each])
  if (name === undefined) return
  const texts = existsSync(join(dataDir, 'node.json')) ? warnings : problems
  texts.push(
    `${originOf(name)}: Warren does not keep its data in the folders of RabbitMQ, but in ${dataDir}. Say where it is to be: data_dir = FOLDER`,
  )
}

function ownFile({ file, env }: SetupSources): string | undefined {
  return file ?? (env['WARREN_CONFIG_FILE'] || undefined)
}

/** A Warren with a configuration of its own may run beside a RabbitMQ, whose files are not meant for it. */
function foldersOf(sources: SetupSources): string[] {
  const { env, readsSystemFolder } = sources
  const own = ownFile(sources)
  const main = own ?? (env['RABBITMQ_CONFIG_FILE'] || undefined)
  const replacesRabbit = own === undefined || basename(own).startsWith('rabbitmq')
  return [
    ...(main === undefined ? [] : [dirname(main)]),
    ...(readsSystemFolder && replacesRabbit ? [`${env['SYS_PREFIX'] ?? ''}/etc/rabbitmq`] : []),
  ]
}
