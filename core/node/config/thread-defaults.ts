// How many threads a node has by default. docs/operate/tuning.md has the measurements behind these numbers.

import { isClustered } from '../../../shared/config/cluster-settings.ts'
import { canSharePorts } from '../../../shared/config/gateway-threads.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'

export interface Machine {
  /** Those that the process may use, which a container can limit. */
  readonly cores: number
  readonly watermarkBytes: number
  readonly platform: string
}

/** A gateway takes about twice as long for a message as a shard, and the logs need cores too. */
const coresPerGateway = 2
const coresPerShard = 3
/** Each shard hears of every connection and channel, and syncs a log of its own, so more of them cost more than they gain. */
const shardsMax = 8
const gatewaysMax = 16
/** A busy gateway and a busy shard with its log take about 90 MB, which is to be at most a third of the watermark. */
const watermarkBytesPerPair = 256 * 1024 * 1024
/** In a cluster, a gateway is a process. Each message takes the node's main thread about as long as it takes a gateway. */
const processesMax = 2
/** Those, and one for each other protocol. */
const allProcesses = processesMax + 3
const watermarkBytesPerProcess = 512 * 1024 * 1024

/** The defaults as text. They go by the other settings in `config`. */
export function threadDefaults(
  { cores, watermarkBytes, platform }: Machine,
  config: Config,
): Partial<Record<ConfigKey, string>> {
  const pairs = Math.floor(watermarkBytes / watermarkBytesPerPair)
  const count = (wanted: number, most: number): string =>
    String(Math.max(1, Math.min(wanted, most, pairs)))
  const processes = Math.floor(watermarkBytes / watermarkBytesPerProcess)
  const [most, hasRoomForOthers] = isClustered(config)
    ? [Math.min(processes, processesMax), processes >= allProcesses]
    : [gatewaysMax, pairs > 1]
  const amqpMax = suitsSeveralGateways(config, platform) ? most : 1
  const others = cores > 4 && hasRoomForOthers ? '1' : '0'
  return {
    shards: count(Math.ceil(cores / coresPerShard), shardsMax),
    shard_thread: cores > 2 ? 'own' : 'shared',
    ...(cores === 1 ? { 'gateways.busy_poll_us': '0' } : {}),
    'gateways.amqp.workers': count(Math.floor(cores / coresPerGateway), amqpMax),
    'gateways.mqtt.workers': others,
    'gateways.stomp.workers': others,
    'gateways.stream.workers': others,
  }
}

/** Each gateway counts the sockets of an address by itself, and no alarm counts the memory of a process. */
function suitsSeveralGateways(config: Config, platform: string): boolean {
  return (
    canSharePorts(config, 'amqp', platform) &&
    !Number.isFinite(config.max_connections_per_address) &&
    config['gateways.amqp.isolation'] === 'thread'
  )
}
