// Thread entry of a leader's broker. It does what the main thread of a single node does, on the replicated
// files and for the shards of one group. When the node loses the lead, this thread is terminated, and all threads
// and memory of the broker go with it.

import { randomUUID, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import type { AddressInfo, Socket } from 'node:net'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { MessageChannel, parentPort, setEnvironmentData, workerData } from 'node:worker_threads'
import { assert } from '../../../shared/assert.ts'
import {
  holdersAmong,
  loopbackKeyMs,
  lowFollowers,
  shortageOfMajority,
} from '../../../shared/cluster.ts'
import { createLog } from '../../../shared/log.ts'
import { registryGroup } from '../../../shared/placement.ts'
import { reportDirectory, runNode } from '../../node/supervisor/node.ts'
import type { Supervisor } from '../../node/supervisor/supervisor.ts'
import { listenAsOwner } from '../../store/files/directory-lock.ts'
import { isNoSpace, nodeDisk, placeMark } from '../../store/files/disk.ts'
import { replicaFiles, replicaFolder, rowsFile, shardFolder } from '../../store/files/layout.ts'
import type { DataDirectory } from '../../store/files/node-directory.ts'
import { cleanStop, newFacts } from '../../store/files/node-directory.ts'
import type { Handover } from '../../store/files/thread-storage.ts'
import { replicationKey } from '../../store/files/thread-storage.ts'
import { PreloadChannel } from '../replica/preload-channel.ts'
import { preloadFromRegistry } from '../replica/registry-preload.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import { openReplicatedDisk } from '../replica/replicated-storage.ts'
import { checkRequiredFiles, markRequiredFiles } from '../replica/required-files.ts'
import { StartSignal } from '../replica/start-signal.ts'
import type { MemberList } from '../rules/member-list.ts'
import type { ClusterFacts } from '../rules/membership.ts'
import type {
  Activation,
  BrokerMail,
  BrokerPurpose,
  BrokerReport,
  BrokerStart,
} from './broker-mail.ts'
import { BrokerMemory } from './broker-memory.ts'
import {
  admitRegistry,
  factsFile,
  knownFacts,
  membersFile,
  readClusterFacts,
  readCommittedMembers,
  shardsOfNewCluster,
} from './cluster-directory.ts'
import { readBytes, readFrame } from './frames.ts'
import { ShardStandIns } from './remote-shards.ts'

/** Loading the HTTP API takes a processor for a tenth of a second, which the takeover needs first. */
const apiDelayMs = 1000
const noRoomMs = 1000

assert(parentPort !== null, 'the broker of a leader runs in a worker thread')
const main = parentPort
const start = workerData as BrokerStart
const { loaded, listening, group, dataDir, replica, replication } = start
const groups = loaded.config['cluster.leaders']

setEnvironmentData(replicationKey, replication)
const disk = openReplicatedDisk(replication)
const signal = new StartSignal(replication.signal)
const preload = new AbortController()
const log = createLog((level, msg, fields) => report({ about: 'log', level, msg, fields }))
const standIns = new ShardStandIns({
  group,
  groups,
  onGateway: ({ gateway, name }) => report({ about: 'gateway', gateway, name }),
  leave: async () => {
    const { port1, port2 } = new MessageChannel()
    main.postMessage({ about: 'leaving', port: port2 } satisfies BrokerReport, [port2])
    await once(port1, 'message')
  },
})
const activated = nextMail<Activation>()
void run(activated.then(() => nextMail<Handover>()).then(takeFiles))

async function nextMail<T>(): Promise<T> {
  return (await once(main, 'message'))[0]
}

/** The threads are started at once, unless the cluster is new. They wait until `takeFiles` lets them go. */
async function run(taken: Promise<ClusterFacts>): Promise<void> {
  const facts = readFacts() ?? (await taken)
  const threadsReady = prepareThreads(facts)
  const { promise: restored, resolve: onRestored } = Promise.withResolvers<void>()
  const node = await runNode(loaded, {
    directory: directoryWith(facts),
    log,
    audit: (entry) => report({ about: 'audit', entry }),
    askNode: async (name, request) => {
      const { port1, port2: port } = new MessageChannel()
      const asked: BrokerReport = { about: 'askNode', node: name, request, port }
      main.postMessage(asked, [port])
      return (await once(port1, 'message').finally(() => port1.close()))[0]
    },
    isTakeover: start.isTakeover,
    activated,
    listening,
    remoteShards: groups > 1 ? standIns : undefined,
    memoryNeighbours: new BrokerMemory(start.memory).neighboursOf(group),
    onReport: (what) => (what.about === 'clientsRestored' ? onRestored() : report(what)),
    onStart: (supervisor) => {
      void serve(supervisor, taken)
      void prepare(supervisor, threadsReady)
    },
    onReady: (supervisor) => {
      report({ about: 'ready' })
      void restored.then(() =>
        setTimeout(() => supervisor.tellHttp({ mail: 'loadApi' }), apiDelayMs),
      )
    },
  })
  if (node === undefined) process.exit(1)
}

async function prepare(supervisor: Supervisor, threadsReady: Promise<void>): Promise<void> {
  if ((await activated).isHandOver) supervisor.tellHttp({ mail: 'loadApi' })
  // The main thread forwards no client before the broker is ready.
  supervisor.listen()
  await threadsReady
  while (!supervisor.isListening) await delay(5)
  report({ about: 'prepared' })
}

/** Resolves when the threads wait for nothing but the lead, or the node has it. */
async function prepareThreads(facts: ClusterFacts): Promise<void> {
  // Each shard has a log, and there is one thread for the metadata.
  const shards = Array.from({ length: facts.shards }).filter((_, shard) => !standIns.has(shard))
  const threads = 2 * shards.length + (group === registryGroup ? 1 : 0)
  while (signal.waiters < threads && !signal.isGiven) await delay(5)
  if (signal.isGiven) return
  signal.beginPreloading()
  if (group !== registryGroup) {
    const file = rowsFile(replicaFiles(replicaFolder(dataDir)), 'metadata')
    void preloadFromRegistry(file, new PreloadChannel(replication.channel, signal), preload.signal)
  }
  while (signal.preloadedShards < shards.length && !signal.isGiven) await delay(5)
  if (!signal.isGiven) log.info('the standby is ready to take over')
}

/** The node leads now. */
async function takeFiles(handover: Handover): Promise<ClusterFacts> {
  checkRequiredFiles(replica)
  // The last leader may have died between committing a list and telling the others.
  const list = readCommittedMembers(replica)
  if (list !== undefined) report({ about: 'members', list })
  const existed = existsSync(shardFolder(replication.folder, group))
  const facts = readFacts() ?? (group === registryGroup ? createFacts() : await awaitFacts())
  if (group === registryGroup) markRequiredFiles(disk, replica)
  signal.give(handover)
  preload.abort()
  const { stoppedCleanly } = handover
  reportDirectory(log, { ...directoryWith(facts), existed, stoppedCleanly })
  return facts
}

function createFacts(): ClusterFacts {
  const shards = shardsOfNewCluster(loaded.config)
  const facts = { ...newFacts(shards), clusterId: randomUUID(), groups }
  replaceFile(disk, factsFile(replica), Buffer.from(JSON.stringify(facts)))
  return facts
}

async function awaitFacts(): Promise<ClusterFacts> {
  for (; ; await delay(5)) {
    const facts = readFacts()
    if (facts !== undefined) return facts
  }
}

/** The shards of other leaders arrive on a port on loopback. A token keeps other users of the machine away from the bus. */
async function serve(supervisor: Supervisor, taken: Promise<unknown>): Promise<void> {
  const accept = async (socket: Socket): Promise<void> => {
    if (!timingSafeEqual(await readBytes(socket, start.token.length), start.token))
      throw new Error('wrong token')
    const asked = await readFrame<BrokerPurpose>(socket)
    if (asked.purpose === 'peer') standIns.servePeer(socket, supervisor, asked.shard, asked.peer)
    else standIns.serveGateway(socket, supervisor, asked.gateway)
    process.nextTick(() => socket.resume())
  }
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {})
    const timer = setTimeout(() => socket.destroy(), loopbackKeyMs)
    void accept(socket)
      .catch(() => socket.destroy())
      .finally(() => clearTimeout(timer))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const shards = supervisor.shardStarts
    .filter(({ shard }) => !standIns.has(shard))
    .map(({ shard, arena, nodeWords, bells, counters }) => ({
      shard,
      arena,
      nodeWords,
      bells,
      counters,
    }))
  report({ about: 'listening', port, shards })
  await taken
  main.on('message', (mail: BrokerMail) => onMail(mail, supervisor))
}

function onMail(mail: BrokerMail, supervisor: Supervisor): void {
  if (mail.mail === 'stop') void supervisor.stop(mail.reason)
  else if (mail.mail === 'tellShard') supervisor.tellShard(mail.shard, mail.told)
  else if (mail.mail === 'handingOver') supervisor.tellGateways(mail)
  else if (mail.mail === 'keptTlsFiles') supervisor.keptTlsFiles = mail.files
  else if (mail.mail === 'reload') supervisor.reload()
  else if (mail.mail === 'live') supervisor.setLive(mail.live)
  else if (mail.mail === 'members') {
    const { alarms } = supervisor
    alarms.lowNodes = lowFollowers(mail.members)
    alarms.setDiskShortageInCluster(shortageOfMajority(holdersAmong(mail.members, group)))
    // The gateway of each node hears the alarms of all leaders, but those beside the registry do not.
    if (group === registryGroup)
      alarms.setMemoryHighInCluster(mail.members.some((member) => member.isMemoryHigh))
    supervisor.tellHttp(mail)
  } else if (mail.mail === 'commitMembers') commitMembers(mail.list)
  else if (mail.mail === 'admitRegistry')
    mail.port.postMessage(admitRegistry(disk, replica, mail.epoch))
  else if (mail.mail === 'admin')
    void supervisor.admin(mail.command).then((answer) => mail.port.postMessage(answer))
}

/** Of two changes that were asked for at the same time, only the first is made. */
function commitMembers(list: MemberList): void {
  if (list.version !== (readCommittedMembers(replica)?.version ?? 0) + 1) return
  replaceFile(disk, membersFile(replica), Buffer.from(JSON.stringify(list)))
  report({ about: 'members', list })
}

function readFacts(): ClusterFacts | undefined {
  const facts = group === registryGroup ? readClusterFacts(replica) : knownFacts(dataDir)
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
    markCleanStop: () => {
      placeMark(disk, join(path, cleanStop))
      report({ about: 'stopped' })
    },
    serve: (onClient) => void serveBackups(onClient),
    release: () => {},
  }
}

/** The main thread has the socket of the data directory, so backups reach this one by that of its scratch folder. */
async function serveBackups(onClient: (socket: Socket) => void): Promise<void> {
  // A full disk is no reason to end the node, which goes on by itself when there is room again.
  while (!makeScratchFolder()) await delay(noRoomMs)
  const socket = await listenAsOwner(replication.scratch)
  socket?.serve(onClient)
}

/** False if the disk has no room for it. */
function makeScratchFolder(): boolean {
  try {
    nodeDisk.makeFolder(replication.scratch)
    return true
  } catch (error) {
    if (isNoSpace(error)) return false
    throw error
  }
}

function report(what: BrokerReport): void {
  main.postMessage(what)
}
