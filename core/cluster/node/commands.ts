// What the command line loads for a cluster, and for a standby at another site or its primary.

import { backupSource } from './backup.ts'
import { groupsOfNewCluster, readSeeds } from './cluster-plan.ts'
import { restoreIntoCluster } from './restore.ts'
import { standbyCommands } from './standby/commands.ts'
import { runClusterNode } from './start.ts'
import { tryCluster } from './try-cluster.ts'

export const clusterCommands: {
  readonly runClusterNode: typeof runClusterNode
  readonly tryCluster: typeof tryCluster
  readonly standby: typeof standbyCommands
  readonly backupSource: typeof backupSource
  readonly restore: typeof restoreIntoCluster
  readonly readSeeds: typeof readSeeds
  readonly groupsOfNewCluster: typeof groupsOfNewCluster
} = {
  runClusterNode,
  tryCluster,
  standby: standbyCommands,
  backupSource,
  restore: restoreIntoCluster,
  readSeeds,
  groupsOfNewCluster,
}
