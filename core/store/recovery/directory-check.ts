// `warren check-data`: reads a whole data directory that no broker uses, changes nothing, and says
// what it finds.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  checkPermissionPatterns,
  checkTopicPatterns,
} from '../../../shared/topology/permissions.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { lockDirectory } from '../files/directory-lock.ts'
import { journalFile, keyValueFolder, metadataFolder } from '../files/layout.ts'
import { DataDirectoryError, hasCleanStop, readFacts } from '../files/node-directory.ts'
import { findDamagedPages } from '../metadata/lmdb-pages.ts'
import { readJournal } from '../metadata/metadata-journal.ts'
import type { StoredQueue } from '../metadata/restoration.ts'
import { anyShard, restore } from '../metadata/restoration.ts'
import type { Row } from '../metadata/row-batch.ts'
import { applyBatches } from '../metadata/row-batch.ts'
import { missingTableFiles } from '../metadata/table-marks.ts'

/** Exit codes of the command. */
export const CheckResult = {
  sound: 0,
  /** Something that was stored cannot be read, or lacks what it refers to. */
  damaged: 1,
  /** No data directory, one in use, or one of a newer format. */
  unchecked: 3,
} as const
export type CheckResult = (typeof CheckResult)[keyof typeof CheckResult]

/** Where findings go, one line each. */
export interface Findings {
  /** Reports something that is in order. */
  note(text: string): void
  /** Reports something that is damaged. */
  problem(text: string): void
  /** Reports a file that is gone. */
  missing(text: string): void
}

/** Checks the messages of one shard. `queues` are the durable queues of that shard, by id. */
export type ShardChecker = (
  folder: string,
  queues: ReadonlyMap<number, StoredQueue>,
  salt: number,
  findings: Findings,
) => void

/** Checks the data directory at `path`; `checkShard` is called for each of its shards. */
export async function checkData(
  path: string,
  checkShard: ShardChecker,
  write: (line: string) => void,
): Promise<CheckResult> {
  let problems = 0
  const findings: Findings = {
    note: write,
    problem: (text) => {
      problems++
      write(`PROBLEM: ${text}`)
    },
    missing: (text) => findings.problem(`${text} (data_missing)`),
  }
  const release = await lock(path, findings)
  if (release === undefined) return CheckResult.unchecked
  try {
    if (!checkFacts(path, checkShard, findings)) return CheckResult.unchecked
  } finally {
    release()
  }
  write(problems === 0 ? 'everything can be read' : `${problems} problems`)
  return problems === 0 ? CheckResult.sound : CheckResult.damaged
}

async function lock(path: string, findings: Findings): Promise<(() => void) | undefined> {
  if (!existsSync(path)) {
    findings.problem(`${path}: no such directory`)
    return undefined
  }
  try {
    const outcome = await lockDirectory(path)
    if (outcome.kind === 'locked') return outcome.release
    if (outcome.kind === 'busy') {
      findings.problem(`${path} is in use by process ${outcome.pid ?? '?'}: stop the broker first`)
      return undefined
    }
    findings.note(
      `the directory has no locks (${outcome.reason}), so a running broker would not be noticed`,
    )
  } catch {
    findings.note('the directory cannot be written to, so a running broker would not be noticed')
  }
  return () => {}
}

/** Checks everything in the directory. False if that is not possible. */
function checkFacts(path: string, checkShard: ShardChecker, findings: Findings): boolean {
  try {
    const facts = readFacts(path)
    if (facts === undefined) {
      findings.problem(`${path} is no data directory: it holds no node.json`)
      return false
    }
    const stop = hasCleanStop(path) ? 'stopped in order' : 'not stopped in order'
    findings.note(
      `${path}: format ${facts.format}, made by Warren ${facts.version}, ${facts.shards} shards, ${stop}`,
    )
    for (const { path: file, holds } of missingTableFiles(path))
      findings.missing(`${file} is missing, and with it ${holds}`)
    const queues = checkMetadata(path, findings)
    for (let shard = 0; shard < facts.shards; shard++) {
      const own = [...queues].filter(
        ([, queue]) => queue.shard === shard || queue.shard === anyShard,
      )
      checkShard(join(path, `shard-${shard}`), new Map(own), facts.salt, findings)
    }
    checkKeyed(path, findings)
    sayUnknown(path, facts.shards, findings)
    for (const { name, vhost, shard } of queues.values()) {
      if (shard < facts.shards) continue
      findings.problem(
        `queue '${name}' in vhost '${vhost}' is on shard ${shard}, which is not there`,
      )
    }
    return true
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error
    findings.problem(error.message)
    return false
  }
}

/** Checks the key-value store, and reports how many rows gateways keep in each table. */
function checkKeyed(path: string, findings: Findings): void {
  const file = join(keyValueFolder(path), 'data.mdb')
  if (!existsSync(file)) return
  const tables = new Map<string, number>()
  const damagedPages = findDamagedPages(file, (key) => {
    const end = key.indexOf(0)
    const table = Buffer.from(key.subarray(0, Math.max(0, end))).toString()
    tables.set(table, (tables.get(table) ?? 0) + 1)
  })
  for (const text of damagedPages) findings.problem(`${file}: ${text}`)
  const counts = [...tables].map(([table, rows]) => `${rows} in '${table}'`)
  findings.note(`rows of gateways: ${counts.length === 0 ? 'none' : counts.join(', ')}`)
}

/** Reports files and folders that no start reads. */
function sayUnknown(path: string, shards: number, findings: Findings): void {
  for (const name of readdirSync(path).sort()) {
    const shard = /^shard-(\d+)(?:-begun)?$/.exec(name)?.[1]
    if (shard !== undefined && Number(shard) >= shards) {
      findings.problem(`${join(path, name)}: there are ${shards} shards, numbered from 0`)
    } else if (
      shard === undefined &&
      !/^(?:node\.json|clean-stop|(metadata|keyed|journal)(-begun)?|local-token|log|scratch|standby|lock.*)$/.test(
        name,
      )
    ) {
      findings.note(`${join(path, name)}: not a part of the data directory`)
    }
  }
}

/** The newest rows of the metadata, which are not in the tables yet. */
function readRecent(file: string, findings: Findings): readonly Uint8Array[] {
  if (!existsSync(file)) return []
  try {
    return readJournal(readFileSync(file)).rows
  } catch (error) {
    findings.problem(`${file} is damaged: ${error instanceof Error ? error.message : error}`)
    return []
  }
}

/** Reads the rows of the metadata without changing its files. Undefined if there is none. */
export function readMetadata(path: string, findings: Findings): Row[] | undefined {
  const file = join(metadataFolder(path), 'data.mdb')
  if (!existsSync(file)) return undefined
  const rows: Row[] = []
  const damagedPages = findDamagedPages(file, (key, value) => rows.push({ key, value }))
  for (const text of damagedPages) findings.problem(`${file}: ${text}`)
  return [...applyBatches(rows, readRecent(journalFile(path), findings))]
}

/** Checks the metadata and reports what it holds. Returns the durable queues by id. */
function checkMetadata(path: string, findings: Findings): ReadonlyMap<number, StoredQueue> {
  const file = join(metadataFolder(path), 'data.mdb')
  const rows = readMetadata(path, findings)
  if (rows === undefined) {
    findings.note('metadata: none')
    return new Map()
  }
  const { changes, queues, inner, damaged, dangling, provisioned } = restore(rows)
  const count = (kind: string): number => changes.filter(({ change }) => change === kind).length
  findings.note(
    `metadata: ${count('vhostAdded')} vhosts, ${count('userSet')} users, ` +
      `${count('exchangeDeclared')} exchanges, ${queues.size} queues, ${count('bound')} bindings`,
  )
  for (const text of [...damaged, ...dangling]) findings.problem(`${file}: ${text}`)
  for (const text of changes.flatMap(invalidPermissions)) findings.problem(`${file}: ${text}`)
  if (!provisioned) findings.note('metadata: the first start has not ended')
  return new Map([...queues, ...inner])
}

/** An earlier version may have accepted a pattern that this one cannot compile. A start does not look for those. */
function invalidPermissions(row: TopologyChange): string[] {
  if (row.change !== 'permissionsSet' && row.change !== 'topicPermissionsSet') return []
  const { user, vhost } = row
  const problem =
    row.change === 'permissionsSet'
      ? checkPermissionPatterns(row)
      : checkTopicPatterns(user, vhost, row)
  if (problem === undefined) return []
  return [`a permission of user '${user}' in vhost '${vhost}' grants nothing: ${problem}`]
}
