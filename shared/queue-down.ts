// What clients and operators are told about the queues of a shard group that is absent from its cluster.

import type { Refusal } from './errors.ts'
import { channelRefusal, resourceText } from './errors.ts'

const groupIsAbsent = 'its shard group has no leader, since too few of its nodes are up'

/** The code is the one that RabbitMQ gives for a queue whose node is down. */
export function queueDown(name: string, vhost: string): Refusal {
  const text = `${resourceText('queue', name, vhost)} is down: ${groupIsAbsent}`
  return channelRefusal('down', 'NOT_FOUND', text)
}

export function shardDown(shard: number): Refusal {
  return channelRefusal('down', 'NOT_FOUND', `shard ${shard} is down: ${groupIsAbsent}`)
}
