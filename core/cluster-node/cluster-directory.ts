// The data directory of a cluster node:
//
//   cluster.json   the names of this node and of all nodes
//   lock           see core/store/files/directory-lock.ts
//   local-token    see gateways/http/local-token.ts
//   replica/       this node's copy of the broker's files (core/replica/replica.ts)
//   nats/          configuration, log and data of nats-server
//   scratch/       temporary files, which are removed at each start

import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { ProcessFacts } from '../../shared/cluster.ts'
import type { Config } from '../../shared/config/schema.ts'
import { replicaFiles } from '../replica/replica.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import { lockDirectory } from '../store/files/directory-lock.ts'
import { makeFolder, nodeDisk } from '../store/files/disk.ts'
import { clusterFile, replicaFolder, scratchFolder } from '../store/files/layout.ts'
import type { NodeFacts } from '../store/files/node-directory.ts'
import { busyText } from '../store/files/node-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { namesOf } from './cluster-plan.ts'

export interface ClusterDirectory {
  readonly replica: string
  readonly nats: string
  readonly scratch: string
}

/** The content of `node.json` among the replicated files. The first leader writes it. */
export interface ClusterFacts extends NodeFacts {
  readonly clusterId: string
}

/** Opens or creates the directory, and locks it until the process ends. Throws if it cannot be used. */
export async function openClusterDirectory(
  dir: string,
  plan: ClusterPlan,
): Promise<ClusterDirectory> {
  const path = resolve(dir)
  makeFolder(path, 0o750)
  const lock = await lockDirectory(path)
  if (lock.kind === 'busy') throw new Error(busyText(path, lock.pid))
  if (lock.kind === 'locked') process.once('exit', lock.release)
  if (existsSync(join(path, 'node.json'))) {
    throw new Error(
      `data directory ${path} is that of a single node, which cannot join a cluster: export its definitions, and give the cluster node an empty data_dir`,
    )
  }
  checkNames(path, plan)
  const scratch = scratchFolder(path)
  nodeDisk.removeFolder(scratch)
  nodeDisk.makeFolder(scratch)
  return { replica: replicaFolder(path), nats: natsFolder(path), scratch }
}

export function writeLocalToken(config: Config): ProcessFacts['localToken'] {
  const file = resolve(config.data_dir, 'local-token')
  const token = randomBytes(32).toString('base64url')
  const ports = [...config['management.tcp'], ...config['management.ssl']].map(({ port }) => port)
  replaceFile(nodeDisk, file, Buffer.from(`${JSON.stringify({ ports, token })}\n`))
  return { file, token }
}

export function natsFolder(dataDir: string): string {
  return join(dataDir, 'nats')
}

export function factsFile(replica: string): string {
  return join(replicaFiles(replica), 'node.json')
}

export function readClusterFacts(replica: string): ClusterFacts | undefined {
  const file = factsFile(replica)
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
}

function checkNames(path: string, plan: ClusterPlan): void {
  const file = clusterFile(path)
  const names = { node: plan.own.name, nodes: namesOf(plan) }
  if (!existsSync(file)) replaceFile(nodeDisk, file, Buffer.from(`${JSON.stringify(names)}\n`))
  const { node, nodes } = JSON.parse(readFileSync(file, 'utf8')) as typeof names
  if (node === names.node && nodes === names.nodes) return
  throw new Error(
    `data directory ${path} is that of ${node} in a cluster of ${nodes}: nodes cannot be added, removed or renamed`,
  )
}
