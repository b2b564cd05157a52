// What `warren start` does on a node that has cluster settings.

import type { Config } from '../../shared/config/schema.ts'
import type { LoadedConfig } from '../config/load.ts'
import { Authority } from '../config/x509.ts'
import type { NatsServerParts } from '../feed/nats-server.ts'
import { checkNatsServer, NatsServer } from '../feed/nats-server.ts'
import { createConsoleLog } from '../supervisor/console-log.ts'
import { hardenProcess } from '../supervisor/hardening.ts'
import { printError, stopWithProcess } from '../supervisor/node.ts'
import { unmetRequirements } from '../supervisor/requirements.ts'
import { ClientListeners } from './client-listeners.ts'
import { ClientService } from './client-service.ts'
import { openClusterDirectory, writeLocalToken } from './cluster-directory.ts'
import { ClusterNode } from './cluster-node.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { deriveKey, namesOf, planCluster } from './cluster-plan.ts'

/** Runs the node until the process ends. */
export async function runClusterNode(loaded: LoadedConfig): Promise<void> {
  await start(loaded).catch(({ message }: Error) => fail(message))
}

async function start(asked: LoadedConfig): Promise<void> {
  const plan = planCluster(asked.config)
  const unmet = unmetRequirements(asked.config, process.versions.node)
  if (unmet.length > 0) throw new Error(unmet.join('\n'))
  checkNatsServer(asked.config['cluster.nats_server'])
  const log = createConsoleLog(asked.config)
  for (const warning of asked.warnings) log.warn(warning)
  const directory = await openClusterDirectory(asked.config.data_dir, plan)
  log.info(`this is node ${plan.own.name} in a cluster of ${namesOf(plan)}`)

  const listeners = new ClientListeners({
    config: asked.config,
    log,
    forward: async (protocol, socket) => node.forward(protocol, socket),
  })
  const config = { ...(await listeners.start()), cluster_name: clusterName(asked, plan) }
  const nats = natsParts(config, plan, directory.nats)
  const server = new NatsServer(nats, log)
  const connect = () => node.openUplink()
  const service = new ClientService({
    name: plan.own.name,
    config,
    log,
    listeners,
    connect,
    onFatal: fail,
  })
  const node: ClusterNode = new ClusterNode({
    loaded: { ...asked, config, warnings: [] },
    plan,
    directory,
    nats,
    log,
    localToken: writeLocalToken(config),
    service,
    onFatal: fail,
  })
  const stop = async (reason: string): Promise<void> => {
    log.info(`the node is stopping: ${reason}`)
    await node.stop(reason)
    await server.stop()
    log.info('the node has stopped')
    process.exit(0)
  }
  stopWithProcess({ stop })
  hardenProcess(asked, log, () => node.reload())
  await server.start()
  await node.start()
}

/** The default is made of the host name, and would change with the leader. */
function clusterName({ config, lines }: LoadedConfig, { nodes }: ClusterPlan): string {
  const isSet = lines.some(({ key, origin }) => key === 'cluster_name' && origin !== 'default')
  return isSet ? config.cluster_name : (nodes[0]?.name ?? '')
}

function natsParts(
  config: Config,
  { nodes, own, bindHost }: ClusterPlan,
  folder: string,
): NatsServerParts {
  const authority = Authority.forCluster(deriveKey(config, 'routes'))
  return {
    binary: config['cluster.nats_server'],
    folder,
    name: own.name,
    host: own.host.startsWith('127.') ? own.host : '127.0.0.1',
    port: own.port + 1,
    routeAddress: `${bindHost ?? '0.0.0.0'}:${own.port + 2}`,
    ownRoute: `${own.host}:${own.port + 2}`,
    tls: { authority: authority.certificate, ...authority.forPeer(own.host) },
    routes: nodes.map(({ host, port }) => `${host}:${port + 2}`),
    user: 'warren',
    password: deriveKey(config, 'nats').toString('hex'),
  }
}

function fail(text: string): never {
  printError(text)
  process.exit(1)
}
