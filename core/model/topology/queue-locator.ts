// Chooses the shard of a new queue, which in a cluster with several leaders also decides its node.

import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { placeQueue } from '../../../shared/placement.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { RegistrySettings } from './decision.ts'
import type { Actor, QueueDeclare } from './registry-op.ts'

export interface NewQueue {
  readonly vhost: VhostRecord
  readonly name: string
  readonly type: QueueTypeName
  readonly op: QueueDeclare
  readonly actor: Actor
}

/** These names give the shard that the session needs, whoever declares the queue (gateways/mqtt/mapping/topic.ts). */
const mqttQueueForQos2 = /^mqtt-subscription-.*(qos2|given)(-\d+)?$/s

/** The shard is absent only if the queue can be on no other. */
export function locateQueue(settings: RegistrySettings, queue: NewQueue): number {
  const { isAbsent, shards } = settings
  const { vhost, name, type } = queue
  const usual = usualShard(settings, queue)
  if (isAbsent?.(usual) !== true || type === 'stream' || mqttQueueForQos2.test(name)) return usual
  const present = Array.from({ length: shards }, (_, shard) => shard).filter(
    (each) => !isAbsent(each),
  )
  return present[placeQueue(vhost.name, name, present.length)] as number
}

function usualShard(settings: RegistrySettings, queue: NewQueue): number {
  const { vhost, name, op } = queue
  const { localShards = [] } = op
  const byName = placeQueue(vhost.name, name, settings.shards)
  if (localShards.length === 0 || localShards.includes(byName)) return byName
  if (!followsClient(settings, queue)) return byName
  return localShards[placeQueue(vhost.name, name, localShards.length)] as number
}

function followsClient(settings: RegistrySettings, queue: NewQueue): boolean {
  const { name, type, op, actor } = queue
  if (mqttQueueForQos2.test(name)) return false
  if (op.exclusive) return true
  // The gateway of the stream protocol finds a stream by its name, and reads it from its own node anyway. An MQTT
  // session may come back on any node.
  if (type === 'stream' || actor.clientId !== undefined) return false
  const locator = locatorOf(queue) ?? settings.queueLeaderLocator ?? 'auto'
  return locator === 'client-local' || (locator === 'auto' && type === 'classic')
}

/** As in RabbitMQ, a policy comes before an argument, and the newer of the two names before the older. */
function locatorOf({ vhost, name, type, op }: NewQueue): unknown {
  const policy = vhost.policies.forQueue(name, type)?.definition
  const given = (key: string) => policy?.[key] ?? textOf(fieldOf(op.arguments, `x-${key}`))
  return given('queue-leader-locator') ?? given('queue-master-locator')
}
