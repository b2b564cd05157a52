// Decides which gateways a node has, and which services share one.

import { isClustered } from '../../../shared/config/cluster-settings.ts'
import { countGateways } from '../../../shared/config/gateway-threads.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { ServiceName } from '../../../shared/config/services.ts'
import { countListeners, protocolNames } from '../../../shared/config/services.ts'
import { linksGateway } from '../../../shared/links/status.ts'

/** One gateway. It is a thread, or a process that a thread of the node represents (bridge-worker.ts). */
export interface GatewayPlan {
  readonly name: string
  readonly services: readonly ServiceName[]
  readonly isolation: 'thread' | 'process'
  /** Shard 0 works on its thread. */
  readonly hasShard: boolean
  /** It listens on the ports of this service once the first gateway of the service has opened them. */
  readonly joins?: ServiceName
}

/** The gateway for shovels and federation. It is started when the node has its first link. */
export const linksPlan: GatewayPlan = {
  name: linksGateway,
  services: [],
  isolation: 'thread',
  hasShard: false,
}

/**
 * The gateways of a node, AMQP first. A service without listeners gets no gateway. If shard 0 shares the
 * thread of a gateway, all services are served there that don't ask for threads or processes of their own.
 * The leader of a cluster serves only HTTP, since each node has its own gateways for the other protocols.
 */
export function planGateways(config: Config): GatewayPlan[] {
  const plans: GatewayPlan[] = []
  const shared: ServiceName[] = []
  for (const service of isClustered(config) ? [] : protocolNames) {
    if (countListeners(config, service) === 0) continue
    const isolation = config[`gateways.${service}.isolation`]
    const asked = countGateways(config, service)
    const workers = isolation === 'process' ? Math.max(1, asked) : asked
    if (workers === 0) shared.push(service)
    for (let i = 1; i <= workers; i++) {
      const name = i === 1 ? service : `${service}-${i}`
      const hasShard = plans.length === 0 && sharesShard(config, isolation)
      plans.push({
        name,
        services: [service],
        isolation,
        hasShard,
        ...(i > 1 && { joins: service }),
      })
    }
  }
  const isolation = config['gateways.shared.isolation']
  const [first] = plans
  if (first?.hasShard === true && isolation === 'thread') {
    const services = [...first.services, ...shared]
    plans[0] = { ...first, name: services.join('+'), services }
  } else if (shared.length > 0) {
    const hasShard = plans.length === 0 && sharesShard(config, isolation)
    plans.push({ name: shared.join('+'), services: shared, isolation, hasShard })
  }
  // The HTTP API has its own thread, so that no message has to wait for long lists or large files.
  if (countListeners(config, 'http') > 0) {
    plans.push({ name: 'http', services: ['http'], isolation: 'thread', hasShard: false })
  }
  return plans
}

/** Tells operators where the shards work, since that decides what a crash of a gateway costs. */
export function describeShardThreads(config: Config): string {
  const { shards } = config
  const host = planGateways(config).find(({ hasShard }) => hasShard)
  const subject = shards === 1 ? 'the shard' : `the first of ${shards} shards`
  if (host !== undefined)
    return `${subject} shares its thread with the gateway for ${host.services.join(', ')}`
  return `${shards === 1 ? subject : `each of ${shards} shards`} has a thread of its own`
}

function sharesShard(config: Config, isolation: GatewayPlan['isolation']): boolean {
  return config.shard_thread === 'shared' && isolation === 'thread'
}

/** Whether a gateway tells its clients about the node. */
export function showsNode({ services }: GatewayPlan): boolean {
  return services.includes('http')
}
