// A cluster stores queues and exchanges that are not durable too, so that they outlive a change of the leader. A
// restart has to end them, and so has a start from a backup of the cluster.

import { forAll } from '../../../shared/countdown.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { Declarations } from './declarations.ts'

type Deletion = (deleted: () => void) => void

/** Calls `done` when they are gone. It is called before clients can declare any. */
export function deleteNonDurable(declarations: Declarations, done: () => void): void {
  const { vhosts } = declarations.topology
  const deletions: Deletion[] = []
  for (const { durable, id } of declarations.topology.queuesById.values()) {
    const op = { op: 'queueGone', queueId: id } as const
    if (!durable) deletions.push((deleted) => declarations.run(op, undefined, deleted))
  }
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
