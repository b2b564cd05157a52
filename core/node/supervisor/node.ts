// What `warren start` does: it runs a node in this process until the process ends.

import { readFileSync } from 'node:fs'
import { extname } from 'node:path'
import type { Audit } from '../../../shared/audit.ts'
import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { ClusterReport } from '../../../shared/cluster.ts'
import { memoryShares } from '../../../shared/config/cluster-settings.ts'
import { loadsDefinitions } from '../../../shared/config/definitions-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { SendCommand } from '../../../shared/definitions/import.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { Log } from '../../../shared/log.ts'
import type { AskNode } from '../../../shared/node-control.ts'
import { registryShard } from '../../../shared/placement.ts'
import { hideUrlSecrets } from '../../../shared/redaction.ts'
import { optimizeSooner } from '../../../shared/system/optimizer.ts'
import { residentBytes } from '../../../shared/system/resident-bytes.ts'
import { scratchFolder } from '../../store/files/layout.ts'
import type { DataDirectory } from '../../store/files/node-directory.ts'
import { DataDirectoryError, openDataDirectory } from '../../store/files/node-directory.ts'
import { Trash } from '../../store/files/trash.ts'
import { TransactionGate } from '../../store/metadata/transaction-gate.ts'
import type { BackupLeases } from '../backup/lease.ts'
import { availableBytes, highWatermarkBytes } from '../config/available-memory.ts'
import type { LoadedConfig } from '../config/load.ts'
import { isSet } from '../config/resolution.ts'
import { AuditLog } from '../logging/audit-log.ts'
import { writeError } from '../logging/log-output.ts'
import { NodeLog } from '../logging/node-log.ts'
import type { MemoryNeighbours } from './alarms.ts'
import type { ConfiguredDefinitions } from './definitions-files.ts'
import { chooseDiskLimit } from './disk-limit.ts'
import { diskLimitBytes } from './disk-watch.ts'
import { describeShardThreads } from './gateway-plan.ts'
import { hardenProcess } from './hardening.ts'
import { trimFreedMemory } from './malloc-trim.ts'
import { arenaBytes, reserveArena } from './memory-plan.ts'
import { NodeControl } from './node-control.ts'
import { lookMs, QuietWatch } from './quiet-watch.ts'
import { unmetRequirements } from './requirements.ts'
import type { StandbyLink } from './standby-link.ts'
import { awaitStartupDelay } from './startup-delay.ts'
import { Supervisor } from './supervisor.ts'
import type { RemoteShards } from './supervisor-options.ts'

/**
 * Signals within this time count as one. Somebody who stops the broker once often causes two: the
 * terminal or container sends one to all processes, and npm passes its own on.
 */
const sameSignalMs = 400

/** A node whose threads have been started in this process. */
export interface RunningNode {
  /** Carries out an operator's command. The answer has the field `error` if the command is refused. */
  admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>>
}

/** On the leader of a cluster, the broker runs in a thread, and this takes the place of the process. */
export interface LeaderHost {
  readonly directory: DataDirectory
  readonly log: Log
  readonly audit: Audit
  readonly askNode: AskNode
  /** The node has served clients before, so definitions that cannot be imported must not end it. */
  readonly isTakeover: boolean
  /** Resolves when the node is about to lead. Before that, the broker only starts its threads. */
  readonly activated: Promise<Pick<Supervisor, 'keptTlsFiles'>>
  readonly listening: readonly ListeningAddress[]
  readonly remoteShards: RemoteShards | undefined
  readonly memoryNeighbours: MemoryNeighbours
  readonly onReport: (report: ClusterReport) => void
  /** Called when it has its threads and is activated, and when it serves. */
  readonly onStart: (supervisor: Supervisor) => void
  readonly onReady: (supervisor: Supervisor) => void
}

/**
 * Starts a node, and returns when its threads have been started. If it can't start, the reason is printed,
 * and this returns undefined. When the node stops, it ends the process by `process.exit`.
 */
export async function runNode(
  loaded: LoadedConfig,
  leader?: LeaderHost,
  standby?: StandbyLink,
): Promise<RunningNode | undefined> {
  const { config: asked, warnings } = loaded
  // A cluster node has checked them at its start.
  const unmet = leader ? [] : unmetRequirements(asked)
  if (unmet.length > 0) {
    for (const problem of unmet) printError(problem)
    process.exitCode = 1
    return undefined
  }
  const nodeLog = leader === undefined ? new NodeLog(asked) : undefined
  const { log } = (nodeLog ?? leader) as Pick<NodeLog, 'log'>
  for (const warning of warnings) log.warn(warning)
  const auditLog = leader === undefined ? openAuditLog(asked, log) : undefined
  if (auditLog === 'unusable') return undefined
  const hasRegistry = leader?.remoteShards?.has(registryShard) !== true
  let definitions = hasRegistry ? readDefinitions(asked, leader) : undefined
  if (!leader?.isTakeover && (await definitions) === 'unusable') return undefined
  const directory = leader?.directory ?? (await openDirectory(loaded))
  if (directory === undefined) return undefined
  if (leader === undefined) reportDirectory(log, directory)
  const config = await configFor(loaded, directory, leader)
  if (leader === undefined) log.info(describeShardThreads(config))
  const trash = leader === undefined ? new Trash(scratchFolder(directory.path), log) : undefined
  void trash?.open()
  const control = nodeLog && new NodeControl({ loaded, config, nodeLog, auditLog, standby })
  const supervisor: Supervisor = new Supervisor({
    config,
    log,
    audit: leader?.audit ?? ((entry) => auditLog?.write(entry)),
    askNode: control === undefined ? leader?.askNode : (_, request) => control.carryOut(request),
    trash,
    disk: { salt: directory.facts.salt, stoppedCleanly: directory.stoppedCleanly },
    ...resourcesOf(config),
    ...threadUrls(),
    prepare: async () => {
      const toImport = await definitions
      // They can be large, and nobody needs them afterwards.
      definitions = undefined
      const problem = await standby
        ?.start({ log, admin: (command) => supervisor.admin(command) })
        .then(
          () => undefined,
          ({ message }: Error) => message,
        )
      return problem ?? prepareForClients(toImport, config, supervisor, log, leader)
    },
    onReady: () => {
      if (leader !== undefined) return leader.onReady(supervisor)
      logReady(log)
      supervisor.tellHttp({ mail: 'keepStatistics' })
      shrinkWhenQuiet(supervisor)
      optimizeSooner()
    },
    onClusterReport: leader?.onReport,
    listening: leader?.listening,
    remoteShards: leader?.remoteShards,
    memoryNeighbours: leader?.memoryNeighbours,
    onCleanStop: () => directory.markCleanStop(),
    exit: (code, text) => {
      directory.release()
      if (text !== undefined) printError(text)
      process.exit(code)
    },
  })
  if (leader === undefined) stopWithProcess(supervisor)
  TransactionGate.current().closeAtExit()
  control?.connect(supervisor)
  supervisor.start()
  if (leader !== undefined) supervisor.keptTlsFiles = (await leader.activated).keptTlsFiles
  supervisor.alarms.start()
  await definitions
  leader?.onStart(supervisor)
  serveBackups(directory, supervisor, log)
  if (control !== undefined) hardenProcess(loaded, log, () => void control.onSignal())
  return { admin: (command) => supervisor.admin(command) }
}

/** Returns the problem that keeps the node from starting, if there is one. */
async function prepareForClients(
  definitions: Awaited<ReturnType<typeof readDefinitions>> | undefined,
  config: Config,
  supervisor: Supervisor,
  log: Log,
  leader: LeaderHost | undefined,
): Promise<string | undefined> {
  // A node of a cluster has waited at its own start, and must not do so again at a takeover.
  if (leader === undefined) await awaitStartupDelay(config, log)
  if (typeof definitions !== 'object') return undefined
  const problem = await importDefinitions(definitions, config, supervisor, log)
  return problem !== undefined && leader?.isTakeover ? skipImport(log, problem) : problem
}

/** The configuration with all that depends on the data directory. A cluster node has its disk limit already. */
async function configFor(
  loaded: LoadedConfig,
  { path, facts: { shards } }: DataDirectory,
  leader: LeaderHost | undefined,
): Promise<Config> {
  const config = { ...loaded.config, data_dir: path, shards }
  if (leader !== undefined) return config
  return { ...config, 'disk_free_limit.absolute': await chooseDiskLimit(loaded, path, shards) }
}

function resourcesOf(config: Config) {
  const available = availableBytes(config)
  // The arenas of all groups must fit into the machine together, or the system would refuse to start a process.
  const share = available / memoryShares(config)
  return {
    watermarkBytes: highWatermarkBytes(config, available),
    diskLimitBytes: diskLimitBytes(config, available),
    // An arena cannot grow, so it is made for the highest watermark that an operator could set (see Arena.allow).
    arena: reserveArena(arenaBytes(share, share)),
  }
}

function threadUrls() {
  const ending = extname(import.meta.url)
  return {
    logUrl: new URL(`../../store/wal/log-worker${ending}`, import.meta.url),
    readerUrl: new URL(`../../store/streams/stream-reader-worker${ending}`, import.meta.url),
    metadataUrl: new URL(`../../store/metadata/metadata-worker${ending}`, import.meta.url),
    shardUrl: new URL(`../../shard/worker${ending}`, import.meta.url),
    localShardUrl: new URL(`../../shard/local-shard${ending}`, import.meta.url),
    gatewayUrl: new URL(`../../../gateways/worker${ending}`, import.meta.url),
    httpUrl: new URL(`../../../gateways/http-worker${ending}`, import.meta.url),
    linksUrl: new URL(`../../../gateways/links-worker${ending}`, import.meta.url),
    bridgeUrl: new URL(`./bridge-worker${ending}`, import.meta.url),
  }
}

/** Threads that collect at the same time share the cores, and each is held up several times as long. */
const collectionGapMs = 150

function shrinkWhenQuiet(supervisor: Supervisor): void {
  const watch = new QuietWatch({
    busyMs: () => {
      const { system, user } = process.cpuUsage()
      return (system + user) / 1000
    },
    residentBytes: () => residentBytes(readFileSync),
    collectGarbage: (quietAfter) => {
      const collections = supervisor.collections({ mail: 'collectGarbage', quietAfter })
      for (const [index, collect] of collections.entries())
        setTimeout(collect, index * collectionGapMs).unref()
    },
    trim: trimFreedMemory,
  })
  setInterval(() => watch.look(), lookMs).unref()
}

function serveBackups({ facts, serve }: DataDirectory, supervisor: Supervisor, log: Log): void {
  const pauseWriters = supervisor.pauseWriters.bind(supervisor)
  let leases: Promise<BackupLeases> | undefined
  serve?.((socket) => {
    leases ??= import('../backup/lease.ts').then(
      (loaded) => new loaded.BackupLeases({ shards: facts.shards, log, pauseWriters }),
    )
    void leases.then((loaded) => loaded.serve(socket))
  })
}

/** The audit log, if there is to be one; 'unusable' after the reason was printed. */
export function openAuditLog(config: Config, log: Log): AuditLog | undefined | 'unusable' {
  if (config['log.audit.file'] === '') return undefined
  try {
    const auditLog = new AuditLog(config['log.audit.file'], log)
    process.once('exit', () => auditLog.finish())
    return auditLog
  } catch (error) {
    printError(`log.audit.file cannot be opened: ${(error as Error).message}`)
    process.exitCode = 1
    return 'unusable'
  }
}

/** Those that are to be imported, if any; 'unusable' after the reason was printed. */
async function readDefinitions(
  config: Config,
  leader: LeaderHost | undefined,
): Promise<ConfiguredDefinitions | undefined | 'unusable'> {
  if (!loadsDefinitions(config)) return undefined
  const { readConfiguredDefinitions } = await import('./definitions-files.ts')
  const { DefinitionsError } = await import('../../../shared/definitions/faults.ts')
  await leader?.activated
  try {
    return await readConfiguredDefinitions(config, leader?.isTakeover)
  } catch (error) {
    if (!(error instanceof DefinitionsError)) throw error
    if (leader?.isTakeover) return skipImport(leader.log, error.message)
    printError(error.message)
    process.exitCode = 1
    return 'unusable'
  }
}

/** Returns why the import has failed, if it has. */
async function importDefinitions(
  definitions: ConfiguredDefinitions,
  config: Config,
  supervisor: Supervisor,
  log: Log,
): Promise<string | undefined> {
  const { importConfiguredDefinitions } = await import('./definitions-import.ts')
  const send: SendCommand = (command) => supervisor.admin(command)
  return importConfiguredDefinitions(
    definitions,
    config['definitions.skip_if_unchanged'],
    send,
    log,
  )
}

function skipImport(log: Log, reason: string): undefined {
  log.warn('the takeover goes on, although the configured definitions cannot be imported', {
    reason,
  })
}

/** Opens and locks the data directory. If that fails, the reason is printed, and this returns undefined. */
async function openDirectory(loaded: LoadedConfig): Promise<DataDirectory | undefined> {
  const { data_dir: path, shards } = loaded.config
  try {
    return await openDataDirectory(path, shards, isSet(loaded.lines, 'shards'))
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error
    printError(error.message)
    process.exitCode = 1
    return undefined
  }
}

export function reportDirectory(log: Log, directory: DataDirectory): void {
  const { path, existed, stoppedCleanly } = directory
  const opened = `opened data directory ${path}: the broker`
  if (!existed) log.info(`created data directory ${path}`)
  else if (stoppedCleanly) log.info(`${opened} was stopped in order`)
  else log.warn(`${opened} was not stopped in order, recovering`, { code: 'unclean_shutdown' })
}

/** Testcontainers waits for the first three words, which RabbitMQ prints too. */
export function logReady(log: Log): void {
  log.info(`Server startup complete, ready in ${Math.round(performance.now())} ms`)
}

type Stoppable = Pick<Supervisor, 'stop'>

/** Stops `node` in order when the process is asked to end. */
export function stopWithProcess(node: Stoppable): void {
  stopOnSignals(node)
  stopWithNpm(node)
}

/** The first signal stops the node in order. The second one ends the process at once, with exit code 1. */
function stopOnSignals(supervisor: Stoppable): void {
  let stoppingSince: number | undefined
  const onSignal = (signal: NodeJS.Signals): void => {
    if (stoppingSince === undefined) {
      stoppingSince = performance.now()
      supervisor.stop(signal)
    } else if (performance.now() - stoppingSince > sameSignalMs) process.exit(1)
  }
  process.on('SIGTERM', onSignal)
  process.on('SIGINT', onSignal)
}

/**
 * Whoever ends `npm start` or `npx warren-broker` wants to end the broker. npm passes the signal to a shell,
 * which ends and leaves the broker behind, so that is what the broker looks for.
 */
function stopWithNpm(supervisor: Stoppable): void {
  const { npm_lifecycle_event: event, npm_lifecycle_script: script = '' } = process.env
  if (event !== 'start' && !(event === 'npx' && /^\W?warren/.test(script))) return
  const shell = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === shell) return
    clearInterval(timer)
    supervisor.stop('npm was ended')
  }, parentLookMs)
}

const parentLookMs = 500

export function printError(text: string): void {
  writeError(`warren: ${hideUrlSecrets(text)}\n`)
}
