// Chooses the replica of each group of shards for a backup of stopped nodes.

import { replicaFolder } from '../../store/files/layout.ts'
import { DataDirectoryError } from '../../store/files/node-directory.ts'
import { feedStart, isBefore } from '../../store/format/feed-record.ts'
import { isInexact, readCheckpoint } from '../replica/checkpoint.ts'
import { checkRequiredFiles } from '../replica/required-files.ts'
import type { ReplicaHistory } from '../rules/epoch-ends.ts'
import { lacksBlocks } from '../rules/epoch-ends.ts'
import { holdersOf } from '../rules/member-list.ts'
import type { ClusterFacts } from '../rules/membership.ts'
import { knownFacts, readIdentity } from './cluster-directory.ts'

interface Candidate extends ReplicaHistory {
  readonly dataDir: string
}

/** Returns the data directory for each group. Throws unless all groups are there, and are of one cluster. */
export function chooseReplicas(dataDirs: readonly string[]): string[] {
  const problems: string[] = []
  const isWhole = (dataDir: string): boolean => {
    try {
      checkRequiredFiles(replicaFolder(dataDir))
      return true
    } catch (error) {
      problems.push((error as Error).message)
      return false
    }
  }
  const withRegistry = dataDirs.filter(isWhole)
  const groups = commonFacts(dataDirs)?.groups ?? 1
  const chosen = Array.from({ length: groups }, (_, group) => {
    const found = (group === 0 ? withRegistry : dataDirs).flatMap((dataDir) => {
      if (!isInexact(replicaFolder(dataDir, group))) return candidateIn(dataDir, group) ?? []
      problems.push(
        `${dataDir} had not caught up after copying group ${group} from its leader, so even old messages may be missing there`,
      )
      return []
    })
    return choose(found, dataDirs[0])?.dataDir
  })
  if (chosen.every((dataDir) => dataDir !== undefined)) return chosen
  const lacking = chosen.flatMap((dataDir, group) =>
    dataDir === undefined ? [`group ${group}${describeHolders(dataDirs, group)}`] : [],
  )
  const advice =
    'back up a running node, or add the data directories of other stopped nodes by --with'
  throw new Error(
    [`there is no usable replica of ${lacking.join(', nor of ')}: ${advice}`, ...problems].join(
      '\n  ',
    ),
  )
}

/** The latest, unless that lacks changes which the node `own` has: saving those is then what the backup is for. */
function choose(found: readonly Candidate[], own: string | undefined): Candidate | undefined {
  let latest = found[0]
  if (latest === undefined) return undefined
  const first = latest
  for (const each of found) if (isBefore(latest.position, each.position)) latest = each
  return first.dataDir === own && lacksBlocks(latest, first) ? first : latest
}

function candidateIn(dataDir: string, group: number): Candidate | undefined {
  try {
    const { all, exceptStreams = all } = readCheckpoint(replicaFolder(dataDir, group))
    const { id: position, ends: epochEnds = [] } = exceptStreams
    return position.epoch === 0 ? undefined : { dataDir, position, epochEnds }
  } catch (error) {
    // A damaged checkpoint must not prevent the backup of the last node.
    if (error instanceof DataDirectoryError) return { dataDir, position: feedStart, epochEnds: [] }
    throw error
  }
}

/** Clusters that were restored from one backup have the same id, but may differ in the rest. */
function commonFacts(dataDirs: readonly string[]): ClusterFacts | undefined {
  const [first, ...rest] = dataDirs.flatMap((dataDir) => {
    const facts = knownFacts(dataDir)
    return facts === undefined ? [] : [{ dataDir, facts }]
  })
  const keys = ['clusterId', 'groups', 'shards'] as const
  const other = rest.find(({ facts }) => keys.some((key) => facts[key] !== first?.facts[key]))
  if (other === undefined) return first?.facts
  throw new Error(`${first?.dataDir} and ${other.dataDir} are of different clusters`)
}

/** As the latest member list in the directories has them. */
function describeHolders(dataDirs: readonly string[], group: number): string {
  const lists = dataDirs.flatMap((dataDir) => {
    try {
      return readIdentity(dataDir, undefined)?.members ?? []
    } catch {
      // The node was removed from its cluster.
      return []
    }
  })
  const [latest] = lists.sort((one, other) => other.version - one.version)
  return latest === undefined ? '' : ` (held by ${holdersOf(latest, group).join(', ')})`
}
