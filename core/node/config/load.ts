// Loads the configuration from its sources. The file wins over the defaults, the environment over the file,
// and the command line over all. The user is shown all mistakes at once, not only the first.

import { existsSync, statSync } from 'node:fs'
import { availableParallelism, hostname } from 'node:os'
import { dirname, join } from 'node:path'
import type { Config } from '../../../shared/config/schema.ts'
import { judgeAdvancedConfig } from './advanced-config.ts'
import { availableBytes, highWatermarkBytes } from './available-memory.ts'
import { ConfigFiles, readFile } from './config-files.ts'
import { defaultDataDirectory } from './default-directory.ts'
import { readEnvironment } from './environment.ts'
import { findFurtherFiles } from './further-files.ts'
import { logDefaults } from './log-defaults.ts'
import { findLoginWarnings } from './login-problems.ts'
import { eventPlugin } from './plugins.ts'
import { findMetricsWarnings, withRabbitListeners } from './rabbit-listeners.ts'
import type { SetupSources } from './rabbit-setup.ts'
import { judgeDataVariables, readRabbitSetup } from './rabbit-setup.ts'
import { respell } from './rabbit-spellings.ts'
import { expandReferences } from './references.ts'
import type { EffectiveLine } from './resolution.ts'
import { ConfigError, isSet, Resolution } from './resolution.ts'
import { filesWithSecrets, isSecretFileKey, readSecretFile } from './secret-files.ts'
import type { Assignment } from './syntax.ts'
import type { Machine } from './thread-defaults.ts'
import { threadDefaults } from './thread-defaults.ts'
import type { PassedOver } from './verdict.ts'
import { summarize, verdictOn } from './verdict.ts'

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
  /** What a reload reads again. */
  readonly sources: ConfigSources
  readonly lines: readonly EffectiveLine[]
  /** The configuration files that were read, in their order. */
  readonly files: readonly string[]
  /** The folder that was searched for further ones. */
  readonly folder: string | undefined
  /** The files that secrets were read from. Configuration files may be among them. */
  readonly secretFiles: readonly string[]
  /** Mistakes that do not keep the broker from starting, one line for each. */
  readonly warnings: readonly string[]
  /** The lines without an effect. One of the warnings names them all. */
  readonly passedOver: readonly PassedOver[]
}

/** Reads and checks all sources. Throws a `ConfigError` with all problems if there are any. */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const problems: string[] = []
  const warnings: string[] = []
  const passedOver: PassedOver[] = []
  const setup = readRabbitSetup(sources, problems, warnings)
  const { env } = setup
  const environment = readEnvironment(env, setup.originOf)
  const file = sources.file ?? environment.configFile
  const further = findFurtherFiles(file, environment.furtherFiles)
  if (further.problem !== undefined) problems.push(further.problem)
  const files = new ConfigFiles(problems, warnings)
  if (file !== undefined) files.add(readFile(file, sources.file === undefined))
  for (const path of further.paths) files.add(readFile(path, false))
  const assignments = [
    ...expandReferences(files.assignments, env, problems),
    ...environment.assignments,
    ...readFlags(sources, problems),
  ]

  const resolution = new Resolution({
    data_dir: defaultDataDirectory(sources.env, process.platform),
    cluster_name: `warren@${hostname()}`,
  })
  warnings.push(...environment.warnings)
  if (further.warning !== undefined) warnings.push(further.warning)
  for (const written of withRabbitListeners(respell(assignments, passedOver), setup, warnings)) {
    const verdict = verdictOn(written)
    if (verdict !== undefined) {
      if (verdict.problem === undefined) passedOver.push(verdict)
      else problems.push(verdict.problem)
      continue
    }
    const assignment = isSecretFileKey(written.key) ? readSecretFile(written) : written
    const problem = typeof assignment === 'string' ? assignment : resolution.assign(assignment)
    if (problem !== undefined) problems.push(problem)
  }
  const assigned = resolution.config()
  resolution.derive(threadDefaults(machineOf(assigned), assigned))
  const given = resolution.lines()
  resolution.derive(logDefaults(assigned, (key) => isSet(given, key)))
  if (setup.plugins?.names.has(eventPlugin)) resolution.derive({ 'event_exchange.enabled': 'true' })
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
    sources: { ...sources, env: { ...sources.env } },
    lines,
    files: [...setup.files, ...files.paths],
    folder: further.folder,
    secretFiles: [...setup.secretFiles, ...filesWithSecrets(assignments)],
    warnings: [...warnings, ...summarize(passedOver)],
    passedOver,
  }
}

function machineOf(config: Config): Machine {
  return {
    cores: availableParallelism(),
    watermarkBytes: highWatermarkBytes(config, availableBytes(config)),
    platform: process.platform,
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
