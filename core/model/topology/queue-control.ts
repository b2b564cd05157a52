// Decides operators' commands to pause and resume queues. The registry does this, since all shards have to
// know it, and it has to survive a restart.

import type { CommandOf } from '../../../shared/bus/commands.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { decided, refused, unchanged } from './decision.ts'
import { noQueue, noSuch } from './refusals.ts'

/** Pauses or resumes a queue. A paused queue accepts messages and delivers none. */
export function setPaused(
  context: RegistryContext,
  op: CommandOf<'pauseQueue' | 'resumeQueue'>,
): Decision {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const queue = vhost.queues.get(op.queue)
  if (queue === undefined) return refused(noQueue(op.queue, vhost.name))
  const paused = op.op === 'pauseQueue'
  if (queue.paused === paused) return unchanged()
  return decided([{ change: 'queuePaused', vhost: vhost.id, name: queue.name, paused }])
}
