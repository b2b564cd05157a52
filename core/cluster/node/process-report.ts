// What a node tells the others about its process and its machine.

import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import type { ProcessFacts } from '../../../shared/cluster.ts'
import { residentBytes } from '../../../shared/system/resident-bytes.ts'
import { warrenVersion } from '../../../shared/version.ts'
import type { NodeControl } from '../../node/supervisor/node-control.ts'
import type { CertificateWatch } from './certificate-watch.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import type { FreeSpaceWatch } from './free-space-watch.ts'

export interface ReportParts extends Pick<ProcessFacts, 'settings' | 'localToken'> {
  readonly listening: ProcessFacts['listeners']
  readonly directory: ClusterDirectory
  readonly control: NodeControl
  readonly certificates: CertificateWatch
  readonly freeSpace: FreeSpaceWatch
}

/** The status is built a hundred times a second, and pings leave out what is still the same object. */
const keptMs = 1000

export class ProcessReport {
  private readonly parts: ReportParts
  private readonly processors: number = availableParallelism()
  private last: ProcessFacts | undefined

  constructor(parts: ReportParts) {
    this.parts = parts
  }

  at(now: number): ProcessFacts {
    if (this.last === undefined || now - this.last.uptimeMs >= keptMs) this.last = this.read(now)
    return this.last
  }

  private read(now: number): ProcessFacts {
    const { listening, directory, certificates, freeSpace, settings, localToken } = this.parts
    const { live } = this.parts.control
    return {
      version: warrenVersion,
      pid: process.pid,
      uptimeMs: Math.round(now),
      processors: this.processors,
      memoryUsed: residentBytes(readFileSync),
      memoryLimit: live.memoryLimit,
      diskFree: freeSpace.freeBytes,
      diskTotal: freeSpace.totalBytes,
      diskLimit: live.diskLimit,
      logFiles: live.logFiles,
      tags: live.values.node_tags ?? [],
      dataDir: directory.path,
      listeners: listening,
      certificates: certificates.files,
      expiringLists: certificates.expiringLists,
      tlsProblem: certificates.problem,
      settings,
      localToken,
    }
  }
}
