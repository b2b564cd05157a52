// Thread entry of the metadata thread, which writes the metadata for shard 0, and the key-value
// store. Each time it wakes up, it writes all batches that have gathered together. So many declarations
// at once cost few syncs.

import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads'
import { assert } from '../../../shared/assert.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { CollectMail, PauseMail, ThreadReport } from '../../../shared/bus/mail.ts'
import { collectAsAsked } from '../../../shared/system/garbage.ts'
import { nodeDisk } from '../files/disk.ts'
import { keyValueFolder, metadataFolder } from '../files/layout.ts'
import type { Preloading, RowLog } from '../files/thread-storage.ts'
import { openThreadStorage } from '../files/thread-storage.ts'
import { WritePause } from '../files/write-pause.ts'
import { migrateMqttRows } from '../migrations/mqtt-rows.ts'
import { KeyValueQueue } from './key-value-queue.ts'
import { KeyValueStore } from './key-value-store.ts'
import type { KeptMetadata } from './metadata.ts'
import { hasRoom, Metadata, MetadataError, replicatedMetadata } from './metadata.ts'
import type {
  MetadataReport,
  MetadataRequest,
  MetadataStart,
  MetadataWrite,
} from './metadata-mail.ts'
import { changesPerPart } from './metadata-mail.ts'
import { PackedChanges } from './packed-changes.ts'
import { PreloadedRows } from './preloaded-rows.ts'
import { markTableFiles, missingTableFiles } from './table-marks.ts'

/**
 * Messages of errors that mean that the disk refuses writes for now. A quota, or a limit of the
 * process for the size of files, has the same effect as a full disk.
 */
const refusalText: RegExp = /no space left|quota exceeded|file too large|read-only file system/i
/** Milliseconds until a write is tried again that the disk has refused. */
const retryMs = 1000
/** After a commit of so many milliseconds, the next one waits for a round of the event loop. */
const slowCommitMs = 2
/** After so many milliseconds without a declaration, the metadata's journal is moved to its tables. */
const quietMs = 500
/** While disk space is short, the key-value store looks so often whether it can shrink, and less often after an error. */
const shrinkMs = 2000
const shrinkAfterErrorMs = 60_000

assert(parentPort !== null, 'metadata is kept in a worker thread')
const main = parentPort
const {
  dataDir: ownFolder,
  port,
  bell: bellMemory,
  ownBell,
  nodeWords,
} = workerData as MetadataStart
const { cluster, tap } = openThreadStorage()
const dataDir = cluster?.scratch ?? ownFolder
const bell = new Doorbell(bellMemory)
/** Batches of metadata that were handed over and are not on disk yet. */
let waiting: MetadataWrite[] = []
const keyValues = new KeyValueStore(dataDir, cluster?.openRows('keyed'))
const keyValueQueue = new KeyValueQueue(keyValues, tell, () => performance.now(), migrateMqttRows)
const replicated = cluster && awaitLead(cluster.openRows('metadata'), cluster.openPreloading())
let planned: NodeJS.Immediate | undefined
let retry: NodeJS.Timeout | undefined
let quiet: NodeJS.Timeout | undefined
let shrinking: NodeJS.Timeout | undefined
/** The disk has refused the last write, of the metadata or of the key-value store. */
let refused = false
/** The disk refuses the metadata. */
let tablesRefuse = false
/** How often shard 0 was told of it. */
let refusals = 0
/**
 * After an error that leaves unknown what is on disk. The node ends, and until then nothing is
 * reported as stored.
 */
let failed = false
/** The files that were removed while this thread had them open. */
const removed: Set<string> = new Set()
const metadata = openMetadata()
if (metadata !== undefined) serve(metadata)

function report(what: ThreadReport): void {
  main.postMessage(what)
}

/** Keeps the topology of the shards and the key-value table up to date until this node of a cluster leads. */
function awaitLead(rows: RowLog, preloading: Preloading): KeptMetadata {
  const preloaded = new PreloadedRows(preloading)
  const hasPreloaded = preloading.follow(() => {
    const news = rows.peek()
    if (news !== undefined) preloaded.advance(news, warnOfStandby)
    return news?.hasMore === true || keyValues.preload(warnOfStandby)
  })
  const found = hasPreloaded ? preloaded.advance(rows.readRest()) : undefined
  preloading.end()
  return replicatedMetadata(rows, found)
}

function warnOfStandby(error: unknown): void {
  const msg = 'the standby cannot load all data in advance, so a takeover will take longer'
  report({ report: 'log', level: 'warn', msg, fields: { cause: textOf(error) } })
}

function openMetadata(): KeptMetadata | undefined {
  try {
    return load()
  } catch (error) {
    if (!(error instanceof MetadataError)) throw error
    report({ report: 'failed', text: error.message })
    return undefined
  }
}

function load(): KeptMetadata {
  for (const { path, holds, mark } of replicated ? [] : missingTableFiles(dataDir)) {
    reportMissing(`a file is missing, and with it ${holds}`, path)
    nodeDisk.remove(mark)
  }
  const opened = replicated ?? new Metadata(dataDir)
  watchFiles()
  const changes = new PackedChanges()
  // Shard 0 applies the first changes while the next ones are read.
  const { lastId, renewed, provisioned, damaged, dangling } = opened.load((packed) => {
    if (changes.count === changesPerPart) tell({ report: 'part', changes: changes.take() })
    changes.add(packed)
  })
  if (damaged.length > 0) {
    const more = damaged.length > 1 ? ` (and ${damaged.length - 1} more)` : ''
    throw new MetadataError(`the metadata in ${dataDir} is damaged: ${damaged[0]}${more}`)
  }
  for (const text of dangling) {
    report({ report: 'log', level: 'warn', msg: `left out of the metadata: ${text}` })
  }
  tell({ report: 'loaded', changes: changes.take(), lastId, renewed, provisioned })
  return opened
}

function watchFiles(): void {
  if (cluster !== undefined) return
  markTableFiles(dataDir)
  for (const { path, holds } of missingTableFiles(dataDir)) {
    if (!removed.has(path))
      reportMissing(`a file was removed: the next start will lack ${holds}`, path)
    removed.add(path)
  }
}

function reportMissing(msg: string, path: string): void {
  report({ report: 'log', level: 'error', msg, fields: { code: 'data_missing', path } })
}

function tell(what: MetadataReport): void {
  port.postMessage(what)
  bell.ringMail()
}

function answerProbes(own: Doorbell): void {
  const again = (): void => answerProbes(own)
  if (own.sleepAsync(own.seen(), again)) again()
}

function serve(opened: KeptMetadata): void {
  answerProbes(new Doorbell(ownBell))
  if (tap !== undefined && opened instanceof Metadata) {
    keyValues.onCommit = (batches) => tap.onRows('keyed', batches)
    tap.serveTables((table, start) => (table === 'keyed' ? keyValues : opened).rowsFrom(start))
  }
  let wasSlow = false
  const commit = (): void => {
    const start = performance.now()
    planned = undefined
    if (retry === undefined) work(opened)
    wasSlow = performance.now() - start > slowCommitMs
  }
  port.on('message', (request: MetadataRequest) => {
    take(request)
    for (
      let got = receiveMessageOnPort(port);
      got !== undefined;
      got = receiveMessageOnPort(port)
    ) {
      take(got.message as MetadataRequest)
    }
    // Node.js calls this listener up to 1,000 times in a row while requests keep coming. If it waited for slow commits
    // itself, probes, timers and mail from the main thread would wait for minutes.
    if (wasSlow) planned ??= setImmediate(commit)
    else commit()
  })
  main.on('message', (mail: CollectMail | PauseMail | { readonly mail: 'stop' }) => {
    if (mail.mail === 'pause') new WritePause(mail.memory).wait()
    else if (mail.mail === 'collectGarbage') collectAsAsked(mail)
    else void stop(opened)
  })
  // What a broker that was killed has left in the journal.
  quiet = setTimeout(() => moveToTables(opened), quietMs)
  shrinking = setTimeout(shrink, shrinkMs)
}

function shrink(hasBegun = false): void {
  if (failed) return
  if (!hasBegun) watchFiles()
  let waitMs = shrinkMs
  const onError = (error: unknown): void => {
    waitMs = shrinkAfterErrorMs
    const msg = 'the file of retained messages and MQTT sessions cannot be made smaller now'
    report({ report: 'log', level: 'warn', msg, fields: { cause: textOf(error) } })
  }
  let hasMore = false
  if (hasBegun || Atomics.load(new Int32Array(nodeWords), NodeWord.smallLogs) !== 0) {
    attempt(keyValueFolder(dataDir), () => {
      hasMore = keyValues.shrink(onError)
    })
  }
  shrinking = setTimeout(shrink, hasMore ? 0 : waitMs, hasMore)
}

function take(request: MetadataRequest): void {
  if (!('position' in request)) keyValueQueue.add(request)
  // A batch with an older count of refusals builds on decisions that were never stored, so it is
  // dropped.
  else if (request.refusals === refusals) waiting.push(request)
}

function work(opened: KeptMetadata): void {
  if (failed) return
  const tablesWork = attempt(metadataFolder(dataDir), () => writeWaiting(opened))
  if (failed) return
  if (!tablesWork && !tablesRefuse) {
    tablesRefuse = true
    waiting = []
    refusals++
    tell({ report: 'refused' })
  }
  const wasOpen = keyValues.isOpen
  const keyedWorks = attempt(keyValueFolder(dataDir), () => keyValueQueue.work())
  if (keyValues.isOpen && !wasOpen) watchFiles()
  if (refused && tablesWork && keyedWorks) onSpace()
}

/** Calls `what`. False if the disk has refused a write: then `work` is called again later. */
function attempt(folder: string, what: () => void): boolean {
  try {
    what()
  } catch (error) {
    onFailure(folder, error)
    return false
  }
  return true
}

function writeWaiting(opened: KeptMetadata): void {
  if (tablesRefuse) {
    if (!hasRoom(metadataFolder(dataDir))) throw new Error('no space left for metadata')
    tablesRefuse = false
    tell({ report: 'room' })
  }
  const last = waiting.at(-1)
  if (last === undefined) return
  const batches = waiting.map(({ rows }) => rows)
  opened.write(batches)
  tap?.onRows('metadata', batches)
  waiting = []
  tell({ report: 'durable', position: last.position })
  if (quiet === undefined) quiet = setTimeout(() => moveToTables(opened), quietMs)
  else quiet.refresh()
}

function moveToTables(opened: KeptMetadata): void {
  quiet = undefined
  if (failed) return
  try {
    opened.moveToTables()
  } catch (error) {
    // The rows are safe in the journal. They are moved after the next declaration, or at the next start.
    if (!isRefusal(metadataFolder(dataDir), error)) fail(error)
  }
}

/**
 * After a failed transaction, of which nothing is stored. A full or read-only disk may accept
 * writes later. After any other error, like a failed sync, no write can be trusted, and the node
 * ends. If a disk gets full in the middle of a write, LMDB reports an input/output error. That
 * counts as a full disk, since what was committed before is on other pages.
 */
function onFailure(folder: string, error: unknown): void {
  if (!isRefusal(folder, error)) {
    fail(error)
    return
  }
  if (!refused) {
    refused = true
    Atomics.add(new Int32Array(nodeWords), NodeWord.failingLogs, 1)
    const msg = 'the disk refuses the metadata: so do declarations until it takes them'
    const fields = { code: 'disk_write_failed', dataDir, cause: textOf(error) }
    report({ report: 'log', level: 'error', msg, fields })
  }
  retry ??= setTimeout(() => {
    retry = undefined
    if (metadata !== undefined) work(metadata)
  }, retryMs)
}

function isRefusal(folder: string, error: unknown): boolean {
  const text = textOf(error)
  // A flood of connections may have taken all file descriptors when the key-value store is first used.
  const isOpening = folder === keyValueFolder(dataDir) && !keyValues.isOpen
  if (isOpening && /too many open files/i.test(text)) return true
  return refusalText.test(text) || (/input\/output error/i.test(text) && !hasRoom(folder))
}

function fail(error: unknown): void {
  failed = true
  const text = `the metadata in ${dataDir} cannot be written: ${textOf(error)}`
  report({ report: 'failed', text })
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

function onSpace(): void {
  refused = false
  Atomics.sub(new Int32Array(nodeWords), NodeWord.failingLogs, 1)
  report({ report: 'log', level: 'info', msg: 'the metadata can be written again' })
}

/**
 * Called when the shards have stopped, so no more requests come. Writes what is left and closes the
 * files.
 */
async function stop(opened: KeptMetadata): Promise<void> {
  clearImmediate(planned)
  clearTimeout(retry)
  work(opened)
  clearTimeout(retry)
  clearTimeout(quiet)
  clearTimeout(shrinking)
  port.close()
  await keyValues.close()
  await opened.close()
  report({ report: 'stopped' })
  main.close()
}
