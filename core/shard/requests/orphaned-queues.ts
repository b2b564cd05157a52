// An auto-delete queue is deleted when it loses its last consumer. If the leader of a cluster dies with that consumer,
// the next one has to know that there was any. So the registry notes the first consumer in the key-value store.
//
//   queue.consumed   vhost id | 0 | name of the queue     its id, in decimal

import type { Replies } from '../../../shared/bus/replies.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Consumer } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { Declarations } from '../registry/declarations.ts'
import type { OrphanOp, ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { KeyValueRequests } from './key-value-requests.ts'

const table = 'queue.consumed'

/** What only the registry's shard of a cluster has. */
interface RegistryParts {
  readonly declarations: Declarations
  readonly store: KeyValueRequests
}

/** An exclusive queue ends with its connection anyway. */
export function endsWithConsumers({ autoDelete, owner }: QueueRecord): boolean {
  return autoDelete && owner === undefined
}

export class OrphanedQueues {
  private readonly state: ShardState
  private readonly peers: ShardRequests
  private readonly registry: RegistryParts | undefined
  private readonly noted: WeakSet<QueueRecord> = new WeakSet()

  constructor(state: ShardState, peers: ShardRequests, registry: RegistryParts | undefined) {
    this.state = state
    this.peers = peers
    this.registry = registry
  }

  /** `consumer` is undefined if it was refused. */
  onConsumer(consumer: Consumer | undefined): void {
    const queue = consumer && this.state.topology.queuesById.get((consumer.queue as Queue).id)
    if (queue === undefined || !endsWithConsumers(queue) || this.noted.has(queue)) return
    this.noted.add(queue)
    this.askRegistry({ peer: 'queueConsumed', queue: queue.id }, () => undefined)
  }

  onDeleted(queue: QueueRecord): void {
    if (endsWithConsumers(queue)) this.write(queue, null, () => undefined)
  }

  /** After a takeover: deletes the queue if it has had a consumer, and has none now. */
  deleteIfConsumed({ id }: QueueRecord, done: () => void): void {
    this.askRegistry({ peer: 'queueOrphaned', queue: id }, done)
  }

  /** Only the registry's shard is asked. */
  onRequest(op: OrphanOp, done: () => void): void {
    const { registry, state } = this
    const queue = state.topology.queuesById.get(op.queue)
    if (queue === undefined || registry === undefined) return done()
    const id = Buffer.from(String(queue.id))
    if (op.peer === 'queueConsumed') return this.write(queue, id, done)
    registry.store.run({ op: 'keyValueGet', table, keys: [keyOf(queue)] }, (reply) => {
      const [value] = (reply as Replies['keyValueGet']).values
      if (!(value instanceof Uint8Array && id.equals(value))) return done()
      // In RabbitMQ, a durable queue that goes down with its node comes back with its messages.
      const conditions = { ifUnused: true, ifEmpty: queue.durable }
      const gone = { op: 'queueGone', queueId: queue.id, ...conditions } as const
      registry.declarations.run(gone, undefined, done)
    })
  }

  private askRegistry(op: OrphanOp, done: () => void): void {
    const registry = this.state.peers[registryShard]
    if (registry === undefined) this.onRequest(op, done)
    else this.peers.ask(registry, op, done)
  }

  private write(queue: QueueRecord, value: Uint8Array | null, done: () => void): void {
    this.registry?.store.run({ op: 'keyValueWrite', table, rows: [[keyOf(queue), value]] }, done)
  }
}

function keyOf({ name, vhost }: QueueRecord): Buffer {
  return Buffer.from(`${vhost.id}\0${name}`)
}
