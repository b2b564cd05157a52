// The commands that run or check a broker, and need its code: `start`, `config` and `check-data`. Their exit
// codes are: 0 for success, 1 if the broker could not start or had to stop, 2 for a mistake in the command
// line or the configuration, 70 if a shard has crashed. The help of `check-data` lists those of that command.

import { readFileSync, writeFileSync } from 'node:fs'
import { Command, CommanderError } from 'commander'
import { isClustered } from '../../shared/config/cluster-settings.ts'
import type { ConfigSources, LoadedConfig } from '../config/load.ts'
import type { RunningNode } from '../supervisor/node.ts'
import type { EarlyThread } from '../supervisor/thread.ts'
import { dropEarlyThread, offerEarlyThread } from '../supervisor/thread.ts'
import type { SelfSignedOptions } from './self-signed.ts'
import { addTestServer } from './test-server.ts'

const usageExitCode = 2

interface ConfigOptions {
  readonly config?: string
  readonly dataDir?: string
  readonly set?: readonly string[]
}

/** Runs the command that `args` ask for, and sets the exit code of the process. */
export async function runNodeCommand(args: readonly string[], early?: EarlyThread): Promise<void> {
  offerEarlyThread(early)
  try {
    await program().parseAsync(args, { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    process.exitCode = error.exitCode === 0 ? 0 : usageExitCode
  }
}

function program(): Command {
  const root = new Command('warren')
    .description("A message broker that speaks RabbitMQ's protocols.")
    .helpOption('-h, --help', 'print this help')
    .showHelpAfterError('(warren --help shows the commands)')
    .exitOverride()
  withConfigOptions(root.command('start').description('run the broker'))
    .addHelpText('after', startExample)
    .action(async (options: ConfigOptions) => void (await start(options)))
  root
    .command('check-data')
    .description('look for damage in a data directory while no broker uses it')
    .argument('<dir>', 'the data directory, in which nothing is changed')
    .addHelpText('after', checkDataExitCodes)
    .exitOverride()
    .action(checkData)
  addBackupCommands(root)
  addTestServer(root)
  root
    .command('cluster')
    .command('try')
    .description(
      'run three nodes on 127.0.0.1, 127.0.0.2 and 127.0.0.3 with fresh data, until Ctrl-C',
    )
    .option('--json', 'print one line of JSON that describes the nodes, when they are ready')
    .option('-s, --set <key=value>', 'change a setting of all nodes', collect)
    .action(tryCluster)
  const config = root
    .command('config')
    .description('check or print the configuration')
    .exitOverride()
  withConfigOptions(
    config.command('check').description('check the configuration, but start no broker'),
  ).action(check)
  withConfigOptions(
    config.command('show').description('print the value of every setting and where it comes from'),
  ).action(show)
  config
    .command('docs')
    .description('print tables of all settings as markdown')
    .option(
      '-w, --write <file>',
      'write them, or the table of verbs, between the markers of this file',
    )
    .action(docs)
  addSecurityCommands(root)
  return root
}

function addBackupCommands(root: Command): void {
  withConfigOptions(root.command('backup'))
    .description(
      'copy all messages and definitions as they are at one moment; the broker keeps running',
    )
    .argument('<dir>', 'a new or empty folder for the backup')
    .addHelpText(
      'after',
      "\nRun it on the broker's machine, with the same --data-dir or --config as the broker.",
    )
    .action(async (dir: string, options: ConfigOptions) => {
      const loaded = await load(options)
      if (loaded !== undefined) await (await import('./backup.ts')).runBackup(dir, loaded)
    })
  withConfigOptions(root.command('restore'))
    .description('copy a backup into a data directory, which must be new or empty')
    .argument('<dir>', 'the folder that warren backup has filled')
    .option('--check', 'only verify the checksums of the backup, and tell its point in time')
    .action(async (dir: string, options: ConfigOptions & { readonly check?: true }) => {
      const { runCheck, runRestore } = await import('./backup.ts')
      if (options.check) return runCheck(dir)
      const loaded = await load(options)
      if (loaded !== undefined) await runRestore(dir, loaded.config)
    })
}

function addSecurityCommands(root: Command): void {
  withConfigOptions(root.command('doctor').description('name what is unsafe in this installation'))
    .option('--json', 'print the findings as JSON')
    .option('--ignore <code...>', 'leave out findings with these codes')
    .addHelpText('after', doctorHelp)
    .action(doctor)
  root
    .command('tls')
    .description('make certificates for development')
    .command('self-signed')
    .description('write an authority and a server certificate, and print the settings for them')
    .argument('[hosts...]', 'names and addresses of the broker (those of this machine)')
    .option('--dir <dir>', 'folder for the files', 'warren-tls')
    .option('--days <number>', 'how long the certificates are valid', '365')
    .option('--client <user>', 'also write a client certificate for this user')
    .option('--force', 'replace files that exist')
    .addHelpText(
      'after',
      '\nExample:  warren tls self-signed > tls.conf && warren start -c tls.conf',
    )
    .action(selfSigned)
}

const doctorHelp = `
Run it as the broker's user, with the broker's options and environment. It changes nothing.
The exit code is 1 if something is unsafe, and 0 if there is only advice.`

async function doctor(
  options: ConfigOptions & { json?: boolean; ignore?: string[] },
): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  const { examine, renderFindings } = await import('../doctor/doctor.ts')
  const findings = (await examine(loaded)).filter(({ code }) => !options.ignore?.includes(code))
  const text = options.json
    ? JSON.stringify(findings, null, 2)
    : renderFindings(findings, loaded.files)
  process.stdout.write(`${text}\n`)
  if (findings.some(({ severity }) => severity === 'unsafe')) process.exitCode = 1
}

async function selfSigned(hosts: readonly string[], options: SelfSignedOptions): Promise<void> {
  const { writeSelfSigned } = await import('./self-signed.ts')
  try {
    process.stdout.write(`${writeSelfSigned(hosts, options)}\n`)
  } catch (error) {
    process.stderr.write(`warren: ${(error as Error).message}\n`)
    process.exitCode = usageExitCode
  }
}

function collect(value: string, before: readonly string[] = []): string[] {
  return [...before, value]
}

function withConfigOptions(command: Command): Command {
  return command
    .option('-c, --config <file>', 'configuration file in the syntax of rabbitmq.conf')
    .option('-d, --data-dir <dir>', 'folder for all files of the broker (the setting data_dir)')
    .option('-s, --set <key=value>', 'change any setting; can be given more than once', collect)
}

/** Does what `warren start` does. Returns the node, unless it cannot start. */
export async function start(options: ConfigOptions): Promise<RunningNode | undefined> {
  const loaded = await load(options)
  if (loaded === undefined) return undefined
  const { limitAllocator } = await import('../supervisor/memory-plan.ts')
  limitAllocator(loaded.config)
  if (isClustered(loaded.config)) {
    dropEarlyThread()
    return (await loadCluster()).runClusterNode(loaded)
  }
  const { runNode } = await import('../supervisor/node.ts')
  return runNode(loaded).finally(dropEarlyThread)
}

/** The code for clusters is a file of its own, which a single node does not load. */
async function loadCluster() {
  return (await import('../cluster-node/commands.ts')).clusterCommands
}

async function tryCluster(options: ConfigOptions): Promise<void> {
  // A trial does not take the place of a RabbitMQ on this machine.
  const loaded = await load(options, false)
  if (loaded !== undefined) await (await loadCluster()).tryCluster(loaded.config, options)
}

const startExample = `
Without options, the broker listens on RabbitMQ's ports for AMQP (5672), MQTT, STOMP, streams and the HTTP
API, and has the user guest with the password guest.

To use another port:   warren start --set listeners.tcp.default=5673
To see all settings:   warren config show`

const checkDataExitCodes = `
Exit codes:
  0  everything can be read
  1  something is damaged or missing; each finding is a line that begins with PROBLEM
  2  a mistake in the command line
  3  nothing to check: no data directory, in use by a broker, or of a newer format`

async function checkData(dir: string): Promise<void> {
  const { checkData: run } = await import('../store/recovery/directory-check.ts')
  const { checkShard } = await import('../store/recovery/shard-check.ts')
  process.exitCode = await run(dir, checkShard, (line) => process.stdout.write(`${line}\n`))
}

async function check(options: ConfigOptions): Promise<void> {
  const loaded = await load(options)
  if (loaded === undefined) return
  for (const warning of loaded.warnings) process.stderr.write(`warren: ${warning}\n`)
  if (!(await isUsable(loaded))) return
  const subject = loaded.files.join(', ') || 'without a configuration file'
  process.stdout.write(`${subject}: configuration is valid\n`)
}

/** Prints the mistakes that a start finds only after it has loaded the configuration. */
async function isUsable({ config }: LoadedConfig): Promise<boolean> {
  const { checkDefaults } = await import('../registry/configured-defaults.ts')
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
  const { renderEffective } = await import('../config/render-docs.ts')
  process.stdout.write(`${renderEffective(loaded.lines)}\n`)
}

async function docs({ write: file }: { readonly write?: string }): Promise<void> {
  const { docsMarkers, insertDocs, renderDocs } = await import('../config/render-docs.ts')
  if (file === undefined) {
    process.stdout.write(`${renderDocs()}\n`)
    return
  }
  const { insertVerbs } = await import('./verb-table.ts')
  const page = readFileSync(file, 'utf8')
  const text = insertDocs(page) ?? insertVerbs(page)
  if (text !== undefined) writeFileSync(file, text)
  else program().error(`${file} lacks the lines ${docsMarkers.start} and ${docsMarkers.end}`)
}

/** Loads the configuration. If it has mistakes, they are printed, and this returns undefined. */
async function load(
  options: ConfigOptions,
  readsSystemFolder = true,
): Promise<LoadedConfig | undefined> {
  const { loadConfig } = await import('../config/load.ts')
  const { ConfigError } = await import('../config/resolution.ts')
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
