// How the node does as a process: memory, files, disk.

import { readFileSync } from 'node:fs'
import { readdir, statfs } from 'node:fs/promises'
import { Alarm, NodeWord } from '../../shared/bus/link.ts'
import { wallNow } from '../../shared/bus/wall-clock.ts'
import type { ClusterMember } from '../../shared/cluster.ts'
import type { Config } from '../../shared/config/schema.ts'
import { descriptorBudget } from '../../shared/system/descriptor-budget.ts'
import { residentBytes } from '../../shared/system/resident-bytes.ts'
import { volumeOf } from '../../shared/volume.ts'
import type { HttpHost } from '../host/http/http-app.ts'

export interface NodeStatus {
  readonly uptimeMs: number
  readonly memoryUsed: number
  readonly memoryLimit: number
  readonly memoryAlarm: boolean
  readonly diskFree: number
  readonly diskTotal?: number
  readonly diskLimit: number
  readonly diskAlarm: boolean
  /** File descriptors, sockets included; undefined where the operating system does not tell (only Linux does). */
  readonly openFiles: number | undefined
  readonly openFilesMax: number | undefined
}

export async function readNodeStatus(host: HttpHost): Promise<NodeStatus> {
  const { diskLimit, memoryLimit, startedAt } = host.node
  const { data_dir: folder } = host.settings as Config
  const alarms = Atomics.load(host.port.nodeWords, NodeWord.alarms)
  const [disk, openFiles] = await Promise.all([statfs(folder), countOpenFiles()])
  const { freeBytes, totalBytes } = volumeOf(disk)
  const { limit } = descriptorBudget(readFileSync)
  return {
    uptimeMs: wallNow() - startedAt,
    memoryUsed: residentBytes(readFileSync),
    memoryLimit,
    memoryAlarm: (alarms & Alarm.memory) !== 0,
    diskFree: freeBytes,
    diskTotal: totalBytes,
    diskLimit,
    diskAlarm: (alarms & Alarm.disk) !== 0,
    openFiles,
    openFilesMax: Number.isFinite(limit) ? limit : undefined,
  }
}

/** What another node of the cluster has told; undefined if it is down, or has not told all of it. */
export function statusOfMember(member: ClusterMember): NodeStatus | undefined {
  const { process } = member
  if (process === undefined) return undefined
  const { uptimeMs, memoryUsed, memoryLimit, diskFree, diskLimit } = process
  if (memoryLimit === undefined || diskFree === undefined || diskLimit === undefined)
    return undefined
  return {
    uptimeMs,
    memoryUsed,
    memoryLimit,
    diskFree,
    diskLimit,
    ...alarmsOfMember(member),
    openFiles: undefined,
    openFilesMax: undefined,
  }
}

export function alarmsOfMember(
  member: ClusterMember,
): Pick<NodeStatus, 'memoryAlarm' | 'diskAlarm'> {
  return { memoryAlarm: member.isMemoryHigh === true, diskAlarm: member.isDiskLow }
}

async function countOpenFiles(): Promise<number | undefined> {
  try {
    return (await readdir('/proc/self/fd')).length
  } catch {
    return undefined
  }
}
