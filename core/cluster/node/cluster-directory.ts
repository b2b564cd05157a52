// The data directory of a cluster node:
//
//   cluster.json   the name of this node, the latest member list that it knows, and the facts of the cluster
//   lock           see core/store/files/directory-lock.ts
//   local-token    see gateways/http/local-token.ts
//   replica/       this node's copy of the first group of shards, if it holds that (core/cluster/replica/replica.ts)
//   replica-N/     the same for each further group
//   nats/          configuration, log and data of nats-server
//   scratch/       temporary files, which are removed at each start

import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { ProcessFacts } from '../../../shared/cluster.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Disk } from '../../store/files/disk.ts'
import { makeFolder, nodeDisk } from '../../store/files/disk.ts'
import {
  clusterFile,
  replicaFiles,
  replicaFolder,
  scratchFolder,
} from '../../store/files/layout.ts'
import {
  DataDirectoryError,
  requireLock,
  unusableDirectory,
} from '../../store/files/node-directory.ts'
import { readCheckpoint } from '../replica/checkpoint.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import type { MemberList, StoredList } from '../rules/member-list.ts'
import { findNode, fromStored, namesOf } from '../rules/member-list.ts'
import type { ClusterFacts } from '../rules/membership.ts'
import type { ClusterPlan, Seeds } from './cluster-plan.ts'

export interface ClusterDirectory {
  readonly path: string
  readonly replica: string
  readonly nats: string
  readonly scratch: string
}

/** Opens or creates the directory, and locks it until the process ends. Throws if it cannot be used. */
export async function openClusterDirectory(dir: string): Promise<ClusterDirectory> {
  const path = resolve(dir)
  try {
    return await openDirectory(path)
  } catch (error) {
    throw unusableDirectory(path, error)
  }
}

async function openDirectory(path: string): Promise<ClusterDirectory> {
  makeFolder(path, 0o750)
  process.once('exit', (await requireLock(path)).release)
  if (existsSync(join(path, 'node.json'))) {
    throw new DataDirectoryError(
      `data directory ${path} is that of a single node, which cannot join a cluster: make a backup of it, and restore that into an empty data_dir with the settings of the cluster`,
    )
  }
  const scratch = scratchFolder(path)
  nodeDisk.removeFolder(scratch)
  nodeDisk.makeFolder(scratch)
  return { path, replica: replicaFolder(path), nats: natsFolder(path), scratch }
}

export function writeLocalToken(config: Config): ProcessFacts['localToken'] {
  const file = resolve(config.data_dir, 'local-token')
  const token = randomBytes(32).toString('base64url')
  replaceFile(nodeDisk, file, Buffer.from(`${JSON.stringify({ token })}\n`))
  return { file, token }
}

export function natsFolder(dataDir: string): string {
  return join(dataDir, 'nats')
}

export function factsFile(replica: string): string {
  return join(replicaFiles(replica), 'node.json')
}

export function readClusterFacts(replica: string): ClusterFacts | undefined {
  return readJson(factsFile(replica))
}

/** As this node knows them. One that does not hold the registry's group keeps a copy in its own file. */
export function knownFacts(dataDir: string): ClusterFacts | undefined {
  return (
    readClusterFacts(replicaFolder(dataDir)) ??
    readJson<StoredIdentity>(clusterFile(dataDir))?.facts
  )
}

/** The groups of which the directory has a replica with data. */
export function storedGroups(dataDir: string): number[] {
  const groups = Array.from({ length: knownFacts(dataDir)?.groups ?? 0 }, (_, group) => group)
  return groups.filter((group) => readCheckpoint(replicaFolder(dataDir, group)).all.id.epoch > 0)
}

/**
 * Notes among the files of a group that its shards take their declarations from the registry of this epoch. False if
 * they have had a later one: a deposed registry lacks the newest queues, and the shards would drop their messages.
 */
export function admitRegistry(disk: Disk, replica: string, epoch: number): boolean {
  const file = join(replicaFiles(replica), 'registry-epoch')
  const latest = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0
  if (epoch <= latest) return epoch === latest
  // One write is replicated whole or not at all, and a later epoch has no fewer digits.
  const [fd, text] = [disk.open(file, true), Buffer.from(String(epoch))]
  disk.write(fd, text, text.length, 0)
  disk.sync(fd)
  disk.close(fd)
  return true
}

/** The member list among the replicated files. It is there once a node has joined or left. */
export function membersFile(replica: string): string {
  return join(replicaFiles(replica), 'members.json')
}

export function readCommittedMembers(replica: string): MemberList | undefined {
  const list = readJson<StoredList>(membersFile(replica))
  return list && fromStored(list, readClusterFacts(replica)?.groups ?? 1)
}

type Identity = Pick<ClusterPlan, 'own' | 'members'>

interface StoredIdentity {
  readonly node: string
  readonly members: StoredList
  readonly facts?: ClusterFacts | undefined
}

/** Release 7c31f837 does not start without `nodes`, which is written for a way back to it. */
export function writeIdentity(
  path: string,
  { own, members }: Identity,
  facts?: ClusterFacts,
): void {
  const text = JSON.stringify({ node: own.name, nodes: namesOf(members), members, facts })
  replaceFile(nodeDisk, clusterFile(path), Buffer.from(`${text}\n`))
  nodeDisk.syncFolder(path)
}

/** Undefined before the node has become a member. Throws if the directory does not fit the settings. */
export function readIdentity(
  path: string,
  seeds: Seeds | undefined,
  groups = 1,
): Identity | undefined {
  const stored = readJson<StoredIdentity>(clusterFile(path))
  if (stored === undefined) return undefined
  const { node } = stored
  const members = fromStored(stored.members, knownFacts(path)?.groups ?? groups)
  const owner = `data directory ${path} is that of ${node}`
  const own = findNode(members, node)
  if (own === undefined)
    throw new Error(`${owner}, which was removed from its cluster: empty it to join again`)
  if (seeds === undefined || (seeds.own.name === node && seeds.own.port === own.port))
    return { own, members }
  throw new Error(
    `${owner} on port ${own.port}: for another name or port, a node has to leave and join again`,
  )
}

function readJson<T>(file: string): T | undefined {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
}

/** All groups get equally many shards. */
export function shardsOfNewCluster({ shards, 'cluster.leaders': groups }: Config): number {
  return Math.ceil(shards / groups) * groups
}
