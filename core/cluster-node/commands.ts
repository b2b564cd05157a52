// What the command line loads for a cluster.

import type { Config } from '../../shared/config/schema.ts'
import type { ClusterSource } from '../backup/backup.ts'
import { printError } from '../supervisor/node.ts'
import { forSingleNode, leaderFolders } from './backup.ts'
import { planCluster } from './cluster-plan.ts'
import { runClusterNode } from './start.ts'
import { tryCluster } from './try-cluster.ts'

export const clusterCommands: {
  readonly runClusterNode: typeof runClusterNode
  readonly tryCluster: typeof tryCluster
  readonly checkSettings: (config: Config) => boolean
} = { runClusterNode, tryCluster, checkSettings }

/** Prints what is wrong with the cluster settings, and returns false then. */
function checkSettings(config: Config): boolean {
  try {
    planCluster(config)
    return true
  } catch (error) {
    printError((error as Error).message)
    return false
  }
}

/** For `warren backup`. Throws unless this node leads. */
export function backupSource(dataDir: string): ClusterSource {
  return { ...leaderFolders(dataDir), forSingleNode }
}
