// Thread entry of the leader's broker. It does what the main thread of a single node does, on the replicated
// files. When the node loses the lead, this thread is terminated, and all threads and memory of the broker go
// with it.

import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { parentPort, setEnvironmentData, workerData } from 'node:worker_threads'
import { assert } from '../../shared/assert.ts'
import { lowFollowers } from '../../shared/cluster.ts'
import { createLog } from '../../shared/log.ts'
import type { MemberList } from '../cluster/member-list.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import { lockDirectory } from '../store/files/directory-lock.ts'
import { nodeDisk, placeMark } from '../store/files/disk.ts'
import type { DataDirectory } from '../store/files/node-directory.ts'
import { cleanStop, hasCleanStop, newFacts } from '../store/files/node-directory.ts'
import { openThreadStorage, replicationKey } from '../store/files/thread-storage.ts'
import { runNode } from '../supervisor/node.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import type { BrokerMail, BrokerReport, BrokerStart } from './broker-mail.ts'
import {
  factsFile,
  membersFile,
  readClusterFacts,
  readCommittedMembers,
} from './cluster-directory.ts'
import { RemoteGateways } from './remote-gateways.ts'

assert(parentPort !== null, 'the broker of a leader runs in a worker thread')
const main = parentPort
const { loaded, replica, replication, token } = workerData as BrokerStart

setEnvironmentData(replicationKey, replication)
const { disk } = openThreadStorage()
main.once('message', () => void start())

async function start(): Promise<void> {
  // The last leader may have died between committing a list and telling the others.
  const list = readCommittedMembers(replica)
  if (list !== undefined) report({ about: 'members', list })
  const node = await runNode(loaded, {
    directory: openDirectory(),
    log: createLog((level, msg, fields) => report({ about: 'log', level, msg, fields })),
    onReport: report,
    onReady: (supervisor) => void serve(supervisor),
  })
  if (node === undefined) process.exit(1)
}

async function serve(supervisor: Supervisor): Promise<void> {
  const gateways = new RemoteGateways(supervisor, token)
  main.on('message', (mail: BrokerMail) => {
    if (mail.mail === 'stop') void gateways.close().then(() => supervisor.stop(mail.reason))
    else if (mail.mail === 'reload') supervisor.reload()
    else if (mail.mail === 'members') {
      supervisor.lowNodes = lowFollowers(mail.members)
      supervisor.tellHttp(mail)
    } else if (mail.mail === 'commitMembers') commitMembers(mail.list)
    else if (mail.mail === 'admin')
      void supervisor.admin(mail.command).then((answer) => mail.port.postMessage(answer))
  })
  report({ about: 'ready', bridgePort: await gateways.listen() })
}

/** Of two changes that were asked for at the same time, only the first is made. */
function commitMembers(list: MemberList): void {
  if (list.version !== (readCommittedMembers(replica)?.version ?? 0) + 1) return
  replaceFile(disk, membersFile(replica), Buffer.from(JSON.stringify(list)))
  report({ about: 'members', list })
}

function openDirectory(): DataDirectory {
  const path = replication.folder
  const stored = readClusterFacts(replica)
  const fresh = { ...newFacts(loaded.config.shards), clusterId: randomUUID() }
  if (stored === undefined)
    replaceFile(disk, factsFile(replica), Buffer.from(JSON.stringify(fresh)))
  else if (stored.format > fresh.format) {
    throw new Error(
      `the data was written by Warren ${stored.version}, which is too new for this node`,
    )
  }
  const stoppedCleanly = hasCleanStop(path)
  if (stoppedCleanly) disk.remove(join(path, cleanStop))
  return {
    path,
    facts: stored ?? fresh,
    existed: stored !== undefined,
    stoppedCleanly,
    unlocked: undefined,
    markCleanStop: () => placeMark(disk, join(path, cleanStop)),
    serve: (onClient) => void serveBackups(onClient),
    release: () => {},
  }
}

/** The main thread has the lock of the data directory, so backups reach this one by that of its scratch folder. */
async function serveBackups(onClient: (socket: Socket) => void): Promise<void> {
  nodeDisk.makeFolder(replication.scratch)
  const lock = await lockDirectory(replication.scratch)
  if (lock.kind === 'locked') lock.serve(onClient)
}

function report(what: BrokerReport): void {
  main.postMessage(what)
}
