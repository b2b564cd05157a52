// Thread entry of a log: writes what its shard appends, until the process ends.

import { setPriority } from 'node:os'
import { extname } from 'node:path'
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads'
import { assert } from '../../../shared/assert.ts'
import { Arena } from '../../../shared/bus/arena.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { LogMail, LogStart, ThreadReport } from '../../../shared/bus/mail.ts'
import { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import { wallNow } from '../../../shared/bus/wall-clock.ts'
import { collectAsAsked } from '../../../shared/system/garbage.ts'
import { syncConcurrency, withConcurrentSyncs } from '../files/concurrent-syncs.ts'
import { batchRemovals } from '../files/disk.ts'
import { asideFolder, segmentFolder, walFolder } from '../files/layout.ts'
import { openThreadStorage } from '../files/thread-storage.ts'
import { withTrash } from '../files/trash.ts'
import { BackupPhase, WritePause } from '../files/write-pause.ts'
import { DurableMark } from '../format/durable-mark.ts'
import { listWal } from '../recovery/recovery.ts'
import { writerLimitsOfShard } from '../streams/open-writers.ts'
import { StreamWriters } from '../streams/stream-writers.ts'
import { LogBackground } from './log-background.ts'
import { LogThread } from './log-thread.ts'
import { WalFiles } from './wal-files.ts'

/** Milliseconds until a write is tried again after a disk error. */
const retryMs = 200
/**
 * While the log is in use, a few acknowledgements wait this many milliseconds for a message, to be
 * synced together with it.
 */
const settleWaitMs = 10
/**
 * If few messages of an old generation are alive, they have this many milliseconds to be settled
 * before they are copied to a segment.
 */
const retireWaitMs = 200
/** On a new leader of a cluster, retiring takes several commits, which the first confirms must not wait for. */
const takeoverMs = 1000
/**
 * The `nice` value of the log thread, which gives it priority over others. They wait for the log,
 * and it takes little time from them: mostly it waits for the disk.
 */
const niceness = -10
/** An idle log thread looks for new records this often, because a few settles don't wake it. */
const idleMs = 1000

/** Writes to a file that was removed still succeed, so the thread looks for its files this often. */
const lookMs = 2000

const port = parentPort
assert(port !== null, 'a log runs in a worker thread')
const start = workerData as LogStart
const nodeWords = new Int32Array(start.nodeWords)
const pause = new Int32Array(new SharedArrayBuffer(4))
const { log: memory } = start
const bell = new Doorbell(memory.bell)
const { disk: storageDisk, cluster } = openThreadStorage()
const syncWorker = new URL(`../files/sync-worker${extname(import.meta.url)}`, import.meta.url)
// In a cluster, one round trip syncs all files.
const concurrency =
  cluster === undefined ? syncConcurrency(start.shards, process.env['UV_THREADPOOL_SIZE']) : 0
const threadDisk = withConcurrentSyncs(storageDisk, syncWorker, concurrency)
const disk =
  start.trash === undefined
    ? threadDisk
    : withTrash(threadDisk, start.trash, (path) =>
        port.postMessage({ report: 'movedToTrash', path } satisfies ThreadReport),
      )
const arena = new Arena(start.arena)
const folder = walFolder(start.folder)

let wal: WalFiles | undefined
/** That of the latest backup. */
let backup: WritePause | undefined
const isBackedUp = (): boolean => backup?.phase() === BackupPhase.copying

const durable = new DurableMark(memory.durable)
const streams = new StreamWriters({
  arena,
  disk,
  folder: start.folder,
  replies: new RingWriter(memory.streams.replies),
  clock: () => wallNow(),
  onMissing: reportMissing,
  limits: writerLimitsOfShard(start.shards),
})
const log = new LogThread({
  ring: new RingReader(memory.ring),
  durable,
  shardBell: new Doorbell(start.shardBell),
  settleWaitMs,
  retireWaitMs,
  oldWaitMs: cluster === undefined ? 0 : takeoverMs,
  salt: memory.salt,
  arena,
  background: new LogBackground({
    requests: new RingReader(memory.requests),
    replies: new RingWriter(memory.replies),
    arena,
    disk,
    salt: memory.salt,
    isBackedUp,
    onDamage: (generation, bytes) =>
      report('error', 'a part of the log was damaged while it waited: messages in it may be lost', {
        code: 'data_damaged',
        shard: start.shard,
        generation,
        bytes,
      }),
    folders: {
      wal: folder,
      segments: segmentFolder(start.folder),
      aside: asideFolder(start.folder),
    },
  }),
  streams,
  openWal: (place) => {
    const { files: oldFiles, spares } = listWal(disk, folder)
    wal = new WalFiles(disk, folder, memory.salt, {
      ...place,
      oldFiles,
      spares,
      isBackedUp,
      isReplicated: cluster !== undefined,
      staysSmall: () => Atomics.load(nodeWords, NodeWord.smallLogs) !== 0,
    })
    return wal
  },
  onTrouble: (cause) => {
    Atomics.add(nodeWords, NodeWord.failingLogs, 1)
    report('error', 'the disk refuses the log: nothing is confirmed until it takes it again', {
      code: 'disk_write_failed',
      shard: start.shard,
      cause: cause instanceof Error ? cause.message : String(cause),
    })
  },
  onRelief: () => {
    Atomics.sub(nodeWords, NodeWord.failingLogs, 1)
    report('info', 'the disk takes the log again', { shard: start.shard })
  },
})

// In a cluster, the log waits for the main thread and for nats-server, and must not take their time.
if (cluster === undefined) askForPriority()
cluster?.awaitLead()
let lastBusy = 0
let lookAt = 0
for (;;) {
  const seen = bell.seen()
  if (bell.takeMail()) readMail()
  const outcome = batchRemovals(disk, () => log.turn())
  const now = performance.now()
  if (now >= lookAt && outcome !== 'failed') lookForMissingFiles(now)
  if (outcome === 'busy') lastBusy = now
  else if (outcome === 'failed') Atomics.wait(pause, 0, 0, retryMs)
  else bell.sleep(seen, outcome === 'waiting' || now - lastBusy < idleMs ? settleWaitMs : idleMs)
}

/**
 * Raises the priority of this thread. Only Linux has a priority for each thread; elsewhere this
 * would change the whole process. It takes CAP_SYS_NICE or a limit that allows it.
 */
function askForPriority(): void {
  if (process.platform !== 'linux') return
  try {
    setPriority(0, niceness)
  } catch {
    // Without the permission, the thread keeps its normal priority.
  }
}

function lookForMissingFiles(now: number): void {
  if (wal === undefined) return
  lookAt = now + lookMs
  try {
    for (const path of wal.dropMissing()) reportMissing(path)
    streams.lookForMissing()
  } catch {
    // The next commit reports a disk that fails.
  }
}

function reportMissing(path: string): void {
  report('error', 'a file was removed while the broker needs it: its messages are lost', {
    code: 'data_missing',
    path,
  })
}

function readMail(): void {
  assert(port !== null, 'a log runs in a worker thread')
  for (let got = receiveMessageOnPort(port); got !== undefined; got = receiveMessageOnPort(port)) {
    const mail = got.message as LogMail
    if (mail.mail === 'gateway') durable.add(mail.link, mail.bell, mail.awaits)
    else if (mail.mail === 'pause') pauseForBackup(mail.memory)
    else if (mail.mail === 'collectGarbage') collectAsAsked(mail)
    else durable.remove(mail.link)
  }
}

function pauseForBackup(words: SharedArrayBuffer): void {
  // Acknowledgements that wait for a message to be synced with belong into the backup.
  log.commitPublished()
  backup = new WritePause(words)
  if (wal !== undefined) backup.setLogEnd(start.shard, wal.end())
  backup.wait()
}

function report(level: 'info' | 'error', msg: string, fields: object): void {
  const what: ThreadReport = { report: 'log', level, msg, fields }
  port?.postMessage(what)
}
