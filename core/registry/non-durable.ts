// A cluster stores queues and exchanges that are not durable too, so that they outlive a change of the leader. A
// restart has to end them, and so has a start from a backup of the cluster.

import { forAll } from '../../shared/countdown.ts'
import { nodeUser } from '../../shared/topology/permissions.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import type { Declarations } from './declarations.ts'

type Deletion = (deleted: () => void) => void

/** Calls `done` when they are gone. It is called before clients can declare any. */
export function deleteNonDurable(declarations: Declarations, done: () => void): void {
  const { vhosts } = declarations.topology
  const deletions = queueDeletions(declarations, ({ durable }) => !durable)
  for (const vhost of vhosts.values()) {
    const actor = { user: nodeUser, vhost: vhost.name, owner: '' }
    for (const { durable, name } of vhost.exchanges.values()) {
      if (durable) continue
      const op = { op: 'exchangeDelete', exchange: name, ifUnused: false } as const
      deletions.push((deleted) => declarations.run(op, actor, deleted))
    }
  }
  forAll(deletions, (deletion, deleted) => deletion(deleted), done)
}

/** For a takeover that no connection has survived. It deletes only the queues that end with their clients. */
export function deleteQueuesOfClients(declarations: Declarations, done: () => void): void {
  const deletions = queueDeletions(
    declarations,
    ({ autoDelete, declarer, owner }) =>
      declarer !== undefined && (owner !== undefined || autoDelete),
  )
  forAll(deletions, (deletion, deleted) => deletion(deleted), done)
}

function queueDeletions(
  declarations: Declarations,
  isDeleted: (queue: QueueRecord) => boolean,
): Deletion[] {
  const queues = [...declarations.topology.queuesById.values()].filter(isDeleted)
  return queues.map(
    ({ id }) =>
      (deleted) =>
        declarations.run({ op: 'queueGone', queueId: id }, undefined, deleted),
  )
}
