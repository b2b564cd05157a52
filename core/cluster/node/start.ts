// What `warren start` does on a node that has cluster settings.

import type { Audit } from '../../../shared/audit.ts'
import { useSmallBufferPool } from '../../../shared/bytes/buffer-pool.ts'
import { monotonicNow } from '../../../shared/clock.ts'
import { zoneOf } from '../../../shared/cluster.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { formatHost } from '../../../shared/listening-address.ts'
import type { Log } from '../../../shared/log.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import { isSet } from '../../node/config/resolution.ts'
import { Authority } from '../../node/config/x509.ts'
import { NodeLog } from '../../node/logging/node-log.ts'
import { chooseDiskLimit } from '../../node/supervisor/disk-limit.ts'
import { hardenProcess } from '../../node/supervisor/hardening.ts'
import { natsServerBytes } from '../../node/supervisor/memory-plan.ts'
import type { RunningNode } from '../../node/supervisor/node.ts'
import { openAuditLog, printError, stopWithProcess } from '../../node/supervisor/node.ts'
import { NodeControl } from '../../node/supervisor/node-control.ts'
import { unmetRequirements } from '../../node/supervisor/requirements.ts'
import { awaitStartupDelay } from '../../node/supervisor/startup-delay.ts'
import { checkDefaults } from '../../shard/registry/configured-defaults.ts'
import { isNoSpace } from '../../store/files/disk.ts'
import { unusableDirectory } from '../../store/files/node-directory.ts'
import type { NatsServerParts } from '../nats/nats-server.ts'
import { NatsServer } from '../nats/nats-server.ts'
import { checkNatsServer } from '../nats/nats-version.ts'
import { ClusterClock } from '../rules/cluster-clock.ts'
import type { NodeAddress } from '../rules/member-list.ts'
import { findNode, firstList, namesOf } from '../rules/member-list.ts'
import { CertificateWatch } from './certificate-watch.ts'
import { watchChildMemory } from './child-memory.ts'
import { ClientListeners } from './client-listeners.ts'
import { ClientService } from './client-service.ts'
import {
  knownFacts,
  openClusterDirectory,
  readIdentity,
  shardsOfNewCluster,
  storedGroups,
  writeIdentity,
  writeLocalToken,
} from './cluster-directory.ts'
import type { ClusterNodeParts } from './cluster-node.ts'
import { ClusterNode } from './cluster-node.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { bindHostOf, deriveKey, groupsOfNewCluster, readSeeds } from './cluster-plan.ts'
import type { ClusterStandbyLink } from './cluster-standby-link.ts'
import { refuseIfDiverged } from './divergence.ts'
import type { Founding } from './formation.ts'
import { Formation } from './formation.ts'
import { writeFrame } from './frames.ts'
import { NodeLinks } from './node-links.ts'

/** Runs the node until the process ends. */
export function runClusterNode(
  loaded: LoadedConfig,
  standby?: ClusterStandbyLink,
): Promise<RunningNode> {
  return start(loaded, standby).catch((error: Error) =>
    fail((isNoSpace(error) ? unusableDirectory(loaded.config.data_dir, error) : error).message),
  )
}

async function start(
  asked: LoadedConfig,
  standby: ClusterStandbyLink | undefined,
): Promise<RunningNode> {
  useSmallBufferPool()
  const seeds = readSeeds(asked.config)
  const unmet = unmetRequirements(asked.config)
  if (unmet.length > 0) throw new Error(unmet.join('\n'))
  checkDefaults(asked.config)
  const certificates = await watchCertificates(asked.config)
  checkNatsServer(asked.config['cluster.nats_server'])
  const nodeLog = new NodeLog(asked.config)
  const { log } = nodeLog
  for (const warning of asked.warnings) log.warn(warning)
  // At a takeover, it would be too late to fail or to wait for the reader of a pipe.
  const auditLog = openAuditLog(asked.config, log)
  if (auditLog === 'unusable') process.exit(1)
  const audit: Audit = (entry) => auditLog?.write(entry)
  const directory = await openClusterDirectory(asked.config.data_dir)
  refuseIfDiverged(directory.path)
  const stored = readIdentity(directory.path, seeds, asked.config['cluster.leaders'])
  const facts = knownFacts(directory.path)
  const formation = new Formation(asked.config, log, foundingOf(asked, directory.path))
  let running: RunningMember | undefined
  stopWithProcess({
    stop: (reason) => (running === undefined ? process.exit(0) : running.stop(reason)),
  })
  let control: NodeControl | undefined
  hardenProcess(asked, log, () =>
    control === undefined ? auditLog?.reopen() : void control.onSignal(),
  )

  const listeners = new ClientListeners({
    config: asked.config,
    log,
    forward: async (protocol, socket, since) => {
      if (running !== undefined) return running.node.forward(protocol, socket, since)
      throw new Error(`this node is no member of a cluster yet: ${formation.reason}`)
    },
  })
  await awaitStartupDelay(asked.config, log)
  const listening = await listeners.start()
  const own = stored?.own ?? (await formation.findOwn())
  const timeoutMs = listening['cluster.failure_timeout']
  const links = new NodeLinks(own, deriveKey(listening, 'links'), timeoutMs)
  links.onNameTaken = (text) => (running?.onFatal ?? fail)(text)
  await links.listen(async (request, socket) => {
    if (running !== undefined) return running.node.serve(request, socket)
    if (request.purpose === 'members') await writeFrame(socket, formation.answer)
    socket.destroySoon()
  }, listening['distribution.listener.interface'])
  const members = stored?.members ?? (await formation.findMembers(links))
  checkGroups(asked, members.holders.length)
  const config = { ...listening, 'cluster.leaders': members.holders.length }
  const plan = { own, members, timeoutMs }
  if (stored === undefined) writeIdentity(directory.path, plan, facts)
  log.info(`this is node ${own.name} in a cluster of ${namesOf(members)}`)
  if (seeds !== undefined) warnOfOtherMembers(seeds.nodes, plan, log)
  const shards = facts?.shards ?? shardsOfNewCluster(config)
  warnOfOtherShards({ ...asked, config }, shards, log)
  const loaded = {
    ...asked,
    config: {
      ...config,
      cluster_name: clusterName(asked, plan),
      'disk_free_limit.absolute': await chooseDiskLimit(asked, directory.path, shards, log),
    },
    warnings: [],
  }
  const withShards = { ...loaded.config, shards }
  control = new NodeControl({ loaded: asked, config: withShards, nodeLog, auditLog, standby })
  const parts = { loaded, plan, directory, links, log, audit, control, certificates, standby }
  running = createMember(parts, listeners)
  await standby?.start(running.node.forStandby())
  await running.server.start(running.node.awaitOwnCluster())
  await running.node.start()
  return running.node
}

/** The listeners open only when the node has a majority, which is too late to refuse the start. */
async function watchCertificates(config: Config): Promise<CertificateWatch> {
  const certificates = new CertificateWatch(config)
  await certificates.look()
  const { problem } = certificates
  if (problem !== undefined) throw new Error(`the TLS files are unusable: ${problem}`)
  void certificates.watch()
  return certificates
}

function warnOfOtherMembers(
  seeds: readonly NodeAddress[],
  { members }: ClusterPlan,
  log: Log,
): void {
  if (namesOf(firstList(seeds)) === namesOf(firstList(members.nodes))) return
  log.warn(
    'cluster.nodes does not name the members, which only `warren cluster join` and `leave` change',
  )
}

function warnOfOtherShards({ config, lines }: LoadedConfig, shards: number, log: Log): void {
  if (!isSet(lines, 'shards') || shards === shardsOfNewCluster(config)) return
  log.warn(
    `shards = ${config.shards} has no effect, since this cluster was formed with ${shards}: \`warren restore --shards\` starts a cluster with another number from a backup`,
  )
}

/** Throws if the data has another number of groups than the settings ask for. */
function foundingOf(loaded: LoadedConfig, dataDir: string): Founding {
  const groups = knownFacts(dataDir)?.groups ?? groupsOfNewCluster(loaded)
  checkGroups(loaded, groups)
  return { groups, zone: zoneOf(loaded.config.node_tags), stored: storedGroups(dataDir) }
}

function checkGroups({ config, lines }: LoadedConfig, groups: number): void {
  const asked = config['cluster.leaders']
  if (!isSet(lines, 'cluster.leaders') || asked === groups) return
  throw new Error(
    `this is a cluster with cluster.leaders = ${groups}: for ${asked}, restore a backup with that setting`,
  )
}

interface RunningMember {
  readonly node: ClusterNode
  readonly server: NatsServer
  readonly stop: (reason: string) => Promise<void>
  readonly onFatal: (text: string) => never
}

function createMember(
  parts: Pick<
    ClusterNodeParts,
    | 'loaded'
    | 'plan'
    | 'directory'
    | 'links'
    | 'log'
    | 'audit'
    | 'control'
    | 'certificates'
    | 'standby'
  >,
  listeners: ClientListeners,
): RunningMember {
  const { plan, directory, log, certificates } = parts
  const { config } = parts.loaded
  const nats = natsParts(config, plan, directory.nats)
  const server = new NatsServer(nats, log)
  // A server that stays behind would keep its ports, also when the data directory is moved aside.
  const onFatal = (text: string): never => {
    server.interrupt()
    return fail(text)
  }
  const clock = new ClusterClock(() => Date.now() - monotonicNow())
  const service = new ClientService({
    name: plan.own.name,
    config,
    log,
    audit: parts.audit,
    certificates,
    wallOffset: () => clock.offset(),
    leaders: {
      connect: (group, name) => node.leaders.connect(group, name),
      position: (group) => node.leaders.position(group),
      isAbsent: (group) => node.leaders.isAbsent(group),
    },
    onFatal: fail,
  })
  watchChildMemory(() => [server.pid, ...service.gateways.values().map(({ pid }) => pid)])
  const node: ClusterNode = new ClusterNode({
    ...parts,
    nats,
    clock,
    natsServer: server,
    onMembers: () => {
      if (findNode(plan.members, plan.own.name) !== undefined) server.reload()
      else void stop('it was removed from the cluster')
    },
    localToken: writeLocalToken(config),
    listening: listeners.addresses,
    service,
    onFatal,
  })
  parts.control.connect(node)
  const stop = async (reason: string): Promise<void> => {
    log.info(`the node is stopping: ${reason}`)
    // A second signal ends this process at once, and the server must not stay behind with its ports.
    process.once('exit', () => server.interrupt())
    await node.stop(reason)
    await server.stop()
    log.info('the node has stopped')
    process.exit(0)
  }
  return { node, server, stop, onFatal }
}

/** The default is made of the host name, and would change with the leader. */
function clusterName({ config, lines }: LoadedConfig, { members }: ClusterPlan): string {
  return isSet(lines, 'cluster_name') ? config.cluster_name : members.founder
}

function natsParts(config: Config, plan: ClusterPlan, folder: string): NatsServerParts {
  const { own } = plan
  const authority = Authority.forCluster(deriveKey(config, 'routes'))
  return {
    binary: config['cluster.nats_server'],
    folder,
    name: own.name,
    number: findNode(plan.members, own.name)?.number as number,
    host: own.host.startsWith('127.') ? own.host : '127.0.0.1',
    port: own.port + 1,
    routeAddress: `${formatHost(bindHostOf(own, config['distribution.listener.interface']) ?? '0.0.0.0')}:${own.port + 2}`,
    ownRoute: `${own.host}:${own.port + 2}`,
    tls: { authority: authority.certificate, ...authority.forPeer(own.host) },
    routes: () => plan.members.nodes.map(({ host, port }) => `${host}:${port + 2}`),
    user: 'warren',
    routePassword: deriveKey(config, 'nats').toString('hex'),
    memoryBytes: natsServerBytes(config),
  }
}

function fail(text: string): never {
  printError(text)
  process.exit(1)
}
