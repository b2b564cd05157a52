// What the command line loads for a cluster.

import type { ClusterSource } from '../../node/backup/backup.ts'
import { replicaFiles, replicaFolder } from '../../store/files/layout.ts'
import { isInexact } from '../replica/checkpoint.ts'
import { checkRequiredFiles } from '../replica/required-files.ts'
import { forSingleNode, leaderLock } from './backup.ts'
import { readClusterFacts } from './cluster-directory.ts'
import { groupsOfNewCluster, readSeeds } from './cluster-plan.ts'
import { restoreIntoCluster } from './restore.ts'
import { runClusterNode } from './start.ts'
import { tryCluster } from './try-cluster.ts'

export const clusterCommands: {
  readonly runClusterNode: typeof runClusterNode
  readonly tryCluster: typeof tryCluster
  readonly restore: typeof restoreIntoCluster
  readonly readSeeds: typeof readSeeds
  readonly groupsOfNewCluster: typeof groupsOfNewCluster
} = { runClusterNode, tryCluster, restore: restoreIntoCluster, readSeeds, groupsOfNewCluster }

/** For `warren backup`. */
export function backupSource(dataDir: string): ClusterSource {
  checkRequiredFiles(replicaFolder(dataDir))
  const length = readClusterFacts(replicaFolder(dataDir))?.groups ?? 1
  const replicas = Array.from({ length }, (_, group) => replicaFolder(dataDir, group))
  return {
    files: replicas.map(replicaFiles),
    isInexact: () => replicas.some(isInexact),
    leaderLock: (group) => leaderLock(dataDir, group, length),
    forSingleNode,
  }
}
