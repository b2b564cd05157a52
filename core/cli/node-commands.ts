// Runs the commands of node-command-table.ts, which need the code of the broker. Their exit
// codes are: 0 for success, 1 if the broker could not start or had to stop, 2 for a mistake in the command
// line or the configuration, 70 if a shard has crashed. The help of `check-data` lists those of that command.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { isClustered } from '../../shared/config/cluster-settings.ts'
import { usesStandby } from '../../shared/config/standby-settings.ts'
import { compileAhead } from '../../shared/system/optimizer.ts'
import type { ConfigSources, LoadedConfig } from '../node/config/load.ts'
import type { RunningNode } from '../node/supervisor/node.ts'
import type { EarlyThread } from '../node/supervisor/thread.ts'
import { dropEarlyThread, offerEarlyThread } from '../node/supervisor/thread.ts'
import { standbyStateFile } from '../store/files/layout.ts'
import type { BackupArguments } from './backup.ts'
import type { Values } from './command-line.ts'
import type { NodeCommandName } from './node-command-table.ts'
import { usageExitCode } from './node-command-table.ts'
import type { SelfSignedOptions } from './self-signed.ts'
import type { TestServerOptions } from './test-server.ts'
import { runTestServer } from './test-server.ts'

export interface NodeCall {
  readonly name: NodeCommandName
  readonly values: Values
  readonly given: readonly string[]
}

interface ConfigOptions {
  readonly config?: string
  readonly dataDir?: string
  readonly set?: readonly string[]
}

/** The options of all commands, with their names in camel case. */
interface Options
  extends BackupArguments,
    ConfigOptions,
    TestServerOptions,
    Partial<SelfSignedOptions> {
  readonly check?: true
  readonly stopPrimary?: true
  readonly shards?: string
  readonly ignore?: readonly string[]
  readonly nodes?: string
  readonly write?: string
}

const actions: Record<NodeCommandName, (options: Options, ...given: string[]) => Promise<unknown>> =
  {
    start,
    'test-server': runTestServer,
    doctor,
    'tls self-signed': selfSigned,
    'cluster try': tryCluster,
    'config check': check,
    'config show': show,
    'config docs': docs,
    backup,
    restore,
    reshard,
    'standby status': (options) => standby('status', options),
    'standby promote': (options) => standby('promote', options),
    'check-data': (_options, dir) => checkData(dir),
  }

/** Sets the exit code of the process. */
export async function runNodeCommand(call: NodeCall, early?: EarlyThread): Promise<void> {
  offerEarlyThread(early)
  const options = Object.entries(call.values).map(([name, value]) => [
    name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
    value,
  ])
  await actions[call.name](Object.fromEntries(options), ...call.given)
}

async function backup(options: Options, dir: string): Promise<void> {
  const loaded = await load(options)
  if (loaded !== undefined) await (await import('./backup.ts')).runBackup(dir, loaded, options)
}

async function restore(options: Options, dir: string): Promise<void> {
  const { runCheck, runRestore } = await import('./backup.ts')
  if (options.check) return runCheck(dir)
  const loaded = await load(options)
  if (loaded !== undefined) await runRestore(dir, loaded, options.shards)
}

async function reshard(options: Options, shards: string): Promise<void> {
  const loaded = await load(options)
  if (loaded !== undefined) await (await import('./reshard.ts')).runReshard(shards, loaded)
}

async function standby(op: 'status' | 'promote', options: Options): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  try {
    const request = { op, stopsPrimary: options.stopPrimary === true }
    const { facts, lines } = await (await loadCluster()).standby.ask(loaded.config, request)
    process.stdout.write(`${options.json ? JSON.stringify(facts) : lines.join('\n')}\n`)
  } catch (error) {
    process.stderr.write(`warren: ${(error as Error).message}\n`)
    process.exitCode = 1
  }
}

async function doctor(options: Options): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  const { examine, renderFindings } = await import('../node/doctor/doctor.ts')
  const findings = (await examine(loaded)).filter(({ code }) => !options.ignore?.includes(code))
  const text = options.json
    ? JSON.stringify(findings, null, 2)
    : renderFindings(findings, loaded.files)
  process.stdout.write(`${text}\n`)
  if (findings.some(({ severity }) => severity === 'unsafe')) process.exitCode = 1
}

async function selfSigned(options: Options, ...hosts: string[]): Promise<void> {
  const { writeSelfSigned } = await import('./self-signed.ts')
  try {
    const settings = writeSelfSigned(hosts, { dir: 'warren-tls', days: '365', ...options })
    process.stdout.write(`${settings}\n`)
  } catch (error) {
    process.stderr.write(`warren: ${(error as Error).message}\n`)
    process.exitCode = usageExitCode
  }
}

/** Does what `warren start` does. Returns the node, unless it cannot start. */
export async function start(options: ConfigOptions): Promise<RunningNode | undefined> {
  const loaded = await load(options)
  if (loaded === undefined) return undefined
  const { limitAllocator } = await import('../node/supervisor/memory-plan.ts')
  limitAllocator(loaded.config)
  // A standby whose settings were removed must not start as an empty broker.
  const hasSites =
    usesStandby(loaded.config) || existsSync(standbyStateFile(loaded.config.data_dir))
  const site = hasSites ? (await loadCluster()).standby : undefined
  await site?.awaitPromotion(loaded, dropEarlyThread)
  if (isClustered(loaded.config)) {
    dropEarlyThread()
    if (loaded.config['cluster.standby']) compileAhead()
    return (await loadCluster()).runClusterNode(loaded, site?.linkOfMember(loaded.config))
  }
  const { runNode } = await import('../node/supervisor/node.ts')
  return runNode(loaded, undefined, site?.linkOfSingleNode(loaded.config)).finally(dropEarlyThread)
}

/** The code for clusters is a file of its own, which a single node loads only for a standby. */
async function loadCluster() {
  return (await import('../cluster/node/commands.ts')).clusterCommands
}

async function tryCluster(options: Options): Promise<void> {
  const { min, max } = (await import('../../shared/cluster.ts')).clusterSize
  const nodes = Number(options.nodes ?? min)
  if (!Number.isInteger(nodes) || nodes < min || nodes > max) {
    process.stderr.write(
      `warren: --nodes is a number from ${min} to ${max}, not '${options.nodes}'\n`,
    )
    process.exitCode = usageExitCode
    return
  }
  // A trial does not take the place of a RabbitMQ on this machine.
  const loaded = await load(options, false)
  if (loaded !== undefined) await (await loadCluster()).tryCluster(loaded.config, nodes, options)
}

async function checkData(dir: string): Promise<void> {
  const { checkData: run } = await import('../store/recovery/directory-check.ts')
  const { checkShard } = await import('../store/recovery/shard-check.ts')
  process.exitCode = await run(dir, checkShard, (line) => process.stdout.write(`${line}\n`))
}

async function check(options: ConfigOptions): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  for (const warning of loaded.warnings) process.stderr.write(`warren: ${warning}\n`)
  for (const { key, origin, reason } of loaded.passedOver)
    process.stderr.write(`  ${origin}: ${key} is passed over, since ${reason}\n`)
  if (!(await isUsable(loaded))) return
  const subject = loaded.files.join(', ') || 'without a configuration file'
  process.stdout.write(`${subject}: configuration is valid\n`)
}

/** Prints the mistakes that a start finds only after it has loaded the configuration. */
async function isUsable({ config }: LoadedConfig): Promise<boolean> {
  const { checkDefaults } = await import('../shard/registry/configured-defaults.ts')
  const { staticShovelProblems } = await import('../../shared/links/static-shovels.ts')
  const cluster = isClustered(config) ? await loadCluster() : undefined
  const problems = staticShovelProblems(config)
  const { findTlsFileProblem } = await import('../../shared/tls-check.ts')
  const { readFile } = await import('node:fs/promises')
  const { createSecureContext } = await import('node:tls')
  const tlsProblem = await findTlsFileProblem(config, { readFile, createSecureContext })
  // A configuration is often checked on another machine, or by a user who may not read the keys.
  if (tlsProblem !== undefined)
    process.stderr.write(`warren: a broker would not start with these TLS files: ${tlsProblem}\n`)
  try {
    checkDefaults(config)
    cluster?.readSeeds(config)
  } catch (error) {
    problems.push((error as Error).message)
  }
  for (const problem of problems) process.stderr.write(`warren: ${problem}\n`)
  if (problems.length > 0) process.exitCode = usageExitCode
  return problems.length === 0
}

async function show(options: ConfigOptions): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  const { renderEffective } = await import('../node/config/render-docs.ts')
  process.stdout.write(`${renderEffective(loaded.lines)}\n`)
}

async function docs({ write: file }: Options): Promise<void> {
  const { docsMarkers, insertDocs, insertVerdicts, renderDocs } = await import(
    '../node/config/render-docs.ts'
  )
  if (file === undefined) {
    process.stdout.write(`${renderDocs()}\n`)
    return
  }
  const { insertVerbs } = await import('./verb-table.ts')
  const page = readFileSync(file, 'utf8')
  const text = insertDocs(page) ?? insertVerdicts(page) ?? insertVerbs(page)
  if (text !== undefined) return writeFileSync(file, text)
  process.stderr.write(
    `warren: ${file} lacks the lines ${docsMarkers.start} and ${docsMarkers.end}\n`,
  )
  process.exitCode = usageExitCode
}

/** Loads the configuration. If it has mistakes, they are printed, and this returns undefined. */
async function load(
  options: ConfigOptions,
  readsSystemFolder = true,
): Promise<LoadedConfig | undefined> {
  const { loadConfig } = await import('../node/config/load.ts')
  const { ConfigError } = await import('../node/config/resolution.ts')
  const { config: file, dataDir, set = [] } = options
  const sources: ConfigSources = { file, dataDir, set, env: process.env, readsSystemFolder }
  try {
    return loadConfig(sources)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    for (const problem of error.problems) process.stderr.write(`${problem}\n`)
    process.exitCode = usageExitCode
    return undefined
  }
}
