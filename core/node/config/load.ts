// Loads the configuration from its sources. The file wins over the defaults, the environment over the file,
// and the command line over all. The user is shown all mistakes at once, not only the first.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { availableParallelism, hostname } from 'node:os'
import { dirname, join } from 'node:path'
import type { Config } from '../../shared/config/schema.ts'
import { judgeAdvancedConfig } from './advanced-config.ts'
import { defaultDataDirectory } from './default-directory.ts'
import { readEnvironment } from './environment.ts'
import { judgeForeignKey } from './foreign-keys.ts'
import { respell } from './foreign-spellings.ts'
import { findFurtherFiles } from './further-files.ts'
import { findLoginWarnings } from './login-problems.ts'
import { findMetricsWarnings, withRabbitListeners } from './rabbit-listeners.ts'
import type { SetupSources } from './rabbit-setup.ts'
import { judgeDataVariables, readRabbitSetup } from './rabbit-setup.ts'
import { expandReferences } from './references.ts'
import type { EffectiveLine } from './resolution.ts'
import { ConfigError, isSet, Resolution } from './resolution.ts'
import { filesWithSecrets, isSecretFileKey, readSecretFile } from './secret-files.ts'
import type { Assignment } from './syntax.ts'
import { parseConfigText } from './syntax.ts'

/** Where the configuration comes from. */
export interface ConfigSources extends SetupSources {
  /** Values of `--set`, as `key=value`. */
  readonly set: readonly string[]
  /** Value of `--data-dir`. */
  readonly dataDir?: string | undefined
}

/** The configuration in effect. */
export interface LoadedConfig {
  readonly config: Config
  readonly lines: readonly EffectiveLine[]
  /** The configuration files that were read, in their order. */
  readonly files: readonly string[]
  /** The folder that was searched for further ones. */
  readonly folder: string | undefined
  /** The files that secrets were read from. Configuration files may be among them. */
  readonly secretFiles: readonly string[]
  /** Mistakes that do not keep the broker from starting, one line for each. */
  readonly warnings: readonly string[]
}

/** Reads and checks all sources. Throws a `ConfigError` with all problems if there are any. */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const problems: string[] = []
  const warnings: string[] = []
  const setup = readRabbitSetup(sources, problems, warnings)
  const { env } = setup
  const environment = readEnvironment(env, setup.originOf)
  const file = sources.file ?? environment.configFile
  const further = findFurtherFiles(file, environment.furtherFiles)
  if (further.problem !== undefined) problems.push(further.problem)
  const files = further.paths.map((path) => readFile(path, false))
  if (file !== undefined) files.unshift(readFile(file, sources.file === undefined))
  const inFiles = files.flatMap(({ path, problem, text = '' }) => {
    const parsed = parseConfigText(text, path)
    problems.push(...(problem === undefined ? parsed.problems : [problem]))
    return parsed.assignments
  })
  const assignments = [
    ...expandReferences(inFiles, env, problems),
    ...environment.assignments,
    ...readFlags(sources, problems),
  ]

  const resolution = new Resolution(machineDefaults(sources.env))
  warnings.push(...environment.warnings)
  if (further.warning !== undefined) warnings.push(further.warning)
  for (const written of withRabbitListeners(respell(assignments, warnings), setup, warnings)) {
    const foreign = judgeForeignKey(written)
    if (foreign !== undefined) {
      const texts = foreign.isIgnored ? warnings : problems
      texts.push(foreign.text)
      continue
    }
    const assignment = isSecretFileKey(written.key) ? readSecretFile(written) : written
    const problem = typeof assignment === 'string' ? assignment : resolution.assign(assignment)
    if (problem !== undefined) problems.push(problem)
  }
  if (problems.length === 0) problems.push(...resolution.contradictions())
  const [config, lines] = [resolution.config(), resolution.lines()]
  const beside = file ?? further.folder
  const advanced =
    env['RABBITMQ_ADVANCED_CONFIG_FILE'] || (beside && join(dirname(beside), 'advanced.config'))
  // Docker makes a folder in place of a missing file that it is told to mount.
  if (advanced && existsSync(advanced) && !statSync(advanced).isDirectory()) {
    const { problem, text = '' } = readFile(advanced, false)
    const judged = judgeAdvancedConfig(advanced, text, config, lines)
    problems.push(...(problem === undefined ? judged.problems : [problem]))
    warnings.push(...judged.warnings)
  }
  if (!isSet(lines, 'data_dir')) judgeDataVariables(setup, config.data_dir, problems, warnings)
  if (problems.length > 0) throw new ConfigError(problems)
  warnings.push(...findLoginWarnings(config, (key) => isSet(lines, key)))
  if (setup.plugins === undefined) warnings.push(...findMetricsWarnings(config, lines))
  return {
    config,
    lines,
    files: [...setup.files, ...files.map(({ path }) => path)],
    folder: further.folder,
    secretFiles: [...setup.secretFiles, ...filesWithSecrets(assignments)],
    warnings,
  }
}

/** The defaults that depend on the machine. */
function machineDefaults(env: ConfigSources['env']): Record<string, string> {
  const cores = availableParallelism()
  const workers = cores > 4 ? '1' : '0'
  return {
    shards: String(Math.max(1, cores - 1)),
    ...(cores === 1 ? { 'gateways.busy_poll_us': '0' } : {}),
    shard_thread: cores > 2 ? 'own' : 'shared',
    'gateways.mqtt.workers': workers,
    'gateways.stomp.workers': workers,
    'gateways.stream.workers': workers,
    data_dir: defaultDataDirectory(env, process.platform),
    cluster_name: `warren@${hostname()}`,
  }
}

interface ReadFile {
  readonly path: string
  readonly text?: string
  readonly problem?: string
}

/** With `mayLackEnding`, `.conf` is added to a path that is not found, as RabbitMQ does for its variable. */
function readFile(path: string, mayLackEnding: boolean): ReadFile {
  try {
    return { path, text: readFileSync(path, 'utf8') }
  } catch (error) {
    if (mayLackEnding && !path.endsWith('.conf')) return readFile(`${path}.conf`, false)
    const code = (error as NodeJS.ErrnoException).code
    const reason = code === 'ENOENT' ? 'no such file' : code === 'EISDIR' ? 'is a folder' : code
    return { path, problem: `${path}: cannot be read: ${reason}` }
  }
}

function* readFlags(sources: ConfigSources, problems: string[]): Generator<Assignment> {
  for (const written of sources.set) {
    const at = written.indexOf('=')
    const key = written.slice(0, at).trim()
    const value = written.slice(at + 1).trim()
    if (at < 1 || key === '' || value === '')
      problems.push(`--set ${written}: expected --set key=value`)
    else yield { key, value, layer: 'flags', origin: `--set ${key}` }
  }
  if (sources.dataDir !== undefined)
    yield { key: 'data_dir', value: sources.dataDir, layer: 'flags', origin: '--data-dir' }
}
