// The paths of files and folders in a data directory. This imports no code that reads them, so that
// the main thread loads little.

import { join } from 'node:path'

/** Exists only in the data directory of a cluster node. */
export function clusterFile(dataDir: string): string {
  return join(dataDir, 'cluster.json')
}

/** A cluster node's copy of the broker's files, for one group of shards. */
export function replicaFolder(dataDir: string, group = 0): string {
  return join(dataDir, group === 0 ? 'replica' : `replica-${group}`)
}

/** The data directory of the broker within a `replicaFolder`. */
export function replicaFiles(folder: string): string {
  return join(folder, 'files')
}

/** Temporary files, and removed ones whose space is not free yet. */
export function scratchFolder(dataDir: string): string {
  return join(dataDir, 'scratch')
}

/** The new shards and tables, while `warren reshard` writes them. */
export function reshardFolder(dataDir: string): string {
  return join(dataDir, 'reshard')
}

/** The files of a standby at another site, or what its primary keeps for it (core/cluster/node/standby/standby-folder.ts). */
export function standbyFolder(dataDir: string): string {
  return join(dataDir, 'standby')
}

/** Exists only in the data directory of a standby, also after its promotion. */
export function standbyStateFile(dataDir: string): string {
  return join(standbyFolder(dataDir), 'state.json')
}

/** All that is declared. */
export function metadataFolder(dataDir: string): string {
  return join(dataDir, 'metadata')
}

/** The newest of it, which is not in the tables yet. */
export function journalFile(dataDir: string): string {
  return join(metadataFolder(dataDir), 'journal')
}

/** The key-value store of gateways: retained messages and sessions of MQTT. */
export function keyValueFolder(dataDir: string): string {
  return join(dataDir, 'keyed')
}

/** The messages of one shard. */
export function shardFolder(dataDir: string, shard: number): string {
  return join(dataDir, `shard-${shard}`)
}

/**
 * A file that exists since the shard's log was first synced, and names its newest file. It is beside the shard's
 * folder, so if the folder gets lost, the next start notices.
 */
export function logMark(shardFolder: string): string {
  return `${shardFolder}-begun`
}

/** The write-ahead log of one shard. */
export function walFolder(shardFolder: string): string {
  return join(shardFolder, 'wal')
}

/**
 * The segments of one shard: messages that were still waiting when their part of the log was
 * retired.
 */
export function segmentFolder(shardFolder: string): string {
  return join(shardFolder, 'segments')
}

/** A file in `replicaFiles`, which core/cluster/failover/succession.ts describes. */
export const lostLinksName = 'lost-links'

/** The streams of one shard. */
export function streamsFolder(shardFolder: string): string {
  return join(shardFolder, 'streams')
}

/** The segments of one stream; `queue` is its queue's id. */
export function streamFolder(shardFolder: string, queue: number): string {
  return join(streamsFolder(shardFolder), String(queue))
}

/**
 * A folder with a mark for each stream of the shard that has messages. If the stream's own
 * files get lost, the next start notices.
 */
export function streamMarksFolder(shardFolder: string): string {
  return join(shardFolder, 'streams-begun')
}

/** A file that exists since the stream was first synced, and names its first and last segment. */
export function streamMark(shardFolder: string, queue: number): string {
  return join(streamMarksFolder(shardFolder), String(queue))
}

/** Whether a path, from the data directory on, is a `streamsFolder` or a `streamMarksFolder`, or is in one. */
export function isStreamPath(path: string): boolean {
  return /^shard-\d+[\\/]streams(-begun)?([\\/]|$)/.test(path)
}

/** Whether a path, from the data directory on, is a folder with both streams and other files. */
export function isAboveStreams(path: string): boolean {
  return /^(shard-\d+)?$/.test(path)
}

/** The folder to which unreadable parts of files are moved, in case somebody can still use them. */
export function asideFolder(shardFolder: string): string {
  return join(shardFolder, 'damaged')
}

/** A replicated file of rows (see RowLog) among the `replicaFiles`. */
export function rowsFile(files: string, name: string): string {
  return join(files, `${name}.rows`)
}
