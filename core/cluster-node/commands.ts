// What the command line loads for a cluster.

import type { Config } from '../../shared/config/schema.ts'
import type { ClusterSource } from '../backup/backup.ts'
import { isInexact } from '../replica/checkpoint.ts'
import { replicaFiles, replicaFolder } from '../store/files/layout.ts'
import { printError } from '../supervisor/node.ts'
import { forSingleNode, leaderLock } from './backup.ts'
import { readClusterFacts } from './cluster-directory.ts'
import { readSeeds } from './cluster-plan.ts'
import { restoreIntoCluster } from './restore.ts'
import { runClusterNode } from './start.ts'
import { tryCluster } from './try-cluster.ts'

export const clusterCommands: {
  readonly runClusterNode: typeof runClusterNode
  readonly tryCluster: typeof tryCluster
  readonly restore: typeof restoreIntoCluster
  readonly checkSettings: (config: Config) => boolean
} = { runClusterNode, tryCluster, restore: restoreIntoCluster, checkSettings }

/** Prints what is wrong with the cluster settings, and returns false then. */
function checkSettings(config: Config): boolean {
  try {
    readSeeds(config)
    return true
  } catch (error) {
    printError((error as Error).message)
    return false
  }
}

/** For `warren backup`. */
export function backupSource(dataDir: string): ClusterSource {
  const length = readClusterFacts(replicaFolder(dataDir))?.groups ?? 1
  const replicas = Array.from({ length }, (_, group) => replicaFolder(dataDir, group))
  return {
    files: replicas.map(replicaFiles),
    isInexact: () => replicas.some(isInexact),
    leaderLock: (group) => leaderLock(dataDir, group, length),
    forSingleNode,
  }
}
