// A cluster stores queues and exchanges that are not durable too, so that they outlive a change of the leader. A
// restart has to end them, and so has a start from a backup of the cluster.

import { nodeUser } from '../../shared/topology/permissions.ts'
import type { Declarations } from './declarations.ts'

/** Calls `done` when they are gone. It is called before clients can declare any. */
export function deleteNonDurable(declarations: Declarations, done: () => void): void {
  const { queuesById, vhosts } = declarations.topology
  let open = 1
  const one = (): void => {
    if (--open === 0) done()
  }
  for (const { durable, id } of [...queuesById.values()]) {
    if (durable) continue
    open++
    declarations.run({ op: 'queueGone', queueId: id }, undefined, one)
  }
  for (const vhost of vhosts.values()) {
    const actor = { user: nodeUser, vhost: vhost.name, owner: '' }
    for (const { durable, name } of [...vhost.exchanges.values()]) {
      if (durable) continue
      open++
      declarations.run({ op: 'exchangeDelete', exchange: name, ifUnused: false }, actor, one)
    }
  }
  one()
}
