// Thread entry of the leader's broker. It does what the main thread of a single node does, on the replicated
// files. When the node loses the lead, this thread is terminated, and all threads and memory of the broker go
// with it.

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parentPort, setEnvironmentData, workerData } from 'node:worker_threads'
import { assert } from '../../shared/assert.ts'
import { lowFollowers } from '../../shared/cluster.ts'
import { createLog } from '../../shared/log.ts'
import type { MemberList } from '../cluster/member-list.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import { openReplicatedDisk } from '../replica/replicated-storage.ts'
import { StartSignal } from '../replica/start-signal.ts'
import { lockDirectory } from '../store/files/directory-lock.ts'
import { nodeDisk, placeMark } from '../store/files/disk.ts'
import type { DataDirectory } from '../store/files/node-directory.ts'
import { cleanStop, hasCleanStop, newFacts } from '../store/files/node-directory.ts'
import { replicationKey } from '../store/files/thread-storage.ts'
import { reportDirectory, runNode } from '../supervisor/node.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import type { BrokerMail, BrokerReport, BrokerStart } from './broker-mail.ts'
import type { ClusterFacts } from './cluster-directory.ts'
import {
  factsFile,
  membersFile,
  readClusterFacts,
  readCommittedMembers,
} from './cluster-directory.ts'
import { RemoteGateways } from './remote-gateways.ts'

assert(parentPort !== null, 'the broker of a leader runs in a worker thread')
const main = parentPort
const { loaded, listening, replica, replication } = workerData as BrokerStart

setEnvironmentData(replicationKey, replication)
const disk = openReplicatedDisk(replication)
const signal = new StartSignal(replication.signal)
const log = createLog((level, msg, fields) => report({ about: 'log', level, msg, fields }))
void start(once(main, 'message').then(([mail]) => takeFiles(mail)))

/** The threads are started at once, unless the cluster is new. They wait until `takeFiles` lets them go. */
async function start(taken: Promise<ClusterFacts>): Promise<void> {
  const facts = readFacts() ?? (await taken)
  const node = await runNode(loaded, {
    directory: directoryWith(facts),
    log,
    listening,
    onReport: report,
    onReady: (supervisor) => void serve(supervisor),
  })
  if (node === undefined) process.exit(1)
  // Each shard has a log, and there is one thread for the metadata.
  while (signal.waiters < 2 * facts.shards + 1) await delay(5)
  report({ about: 'prepared' })
}

/** The node leads now. */
function takeFiles({ gateways }: Extract<BrokerMail, { mail: 'start' }>): ClusterFacts {
  // The last leader may have died between committing a list and telling the others.
  const list = readCommittedMembers(replica)
  if (list !== undefined) report({ about: 'members', list })
  const stored = readFacts()
  const facts = stored ?? { ...newFacts(loaded.config.shards), clusterId: randomUUID() }
  if (stored === undefined)
    replaceFile(disk, factsFile(replica), Buffer.from(JSON.stringify(facts)))
  const stoppedCleanly = hasCleanStop(replication.folder)
  if (stoppedCleanly) disk.remove(join(replication.folder, cleanStop))
  signal.give({ stoppedCleanly, gateways })
  reportDirectory(log, { ...directoryWith(facts), existed: stored !== undefined, stoppedCleanly })
  return facts
}

async function serve(supervisor: Supervisor): Promise<void> {
  const gateways = new RemoteGateways(supervisor, workerData as BrokerStart)
  main.on('message', (mail: BrokerMail) => {
    if (mail.mail === 'stop') void gateways.close().then(() => supervisor.stop(mail.reason))
    else if (mail.mail === 'reload') supervisor.reload()
    else if (mail.mail === 'members') {
      supervisor.alarms.lowNodes = lowFollowers(mail.members)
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

function readFacts(): ClusterFacts | undefined {
  const facts = readClusterFacts(replica)
  if (facts === undefined || facts.format <= newFacts(facts.shards).format) return facts
  throw new Error(`the data was written by Warren ${facts.version}, which is too new for this node`)
}

function directoryWith(facts: ClusterFacts): DataDirectory {
  const path = replication.folder
  return {
    path,
    facts,
    existed: true,
    // The shards learn it from the signal.
    stoppedCleanly: false,
    unlocked: undefined,
    markCleanStop: () => {
      placeMark(disk, join(path, cleanStop))
      report({ about: 'stopped' })
    },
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
