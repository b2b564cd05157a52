// Asks for the mark of a queue, which stands for the messages that wait in it now (core/state/queue-marks.ts).

import type { CommandReplies } from '../../../shared/bus/commands.ts'
import type { Api } from '../api.ts'
import type { ApiError } from '../api-error.ts'
import { unavailable } from '../api-error.ts'

/** The fields by which a command names its queue. */
export interface QueueName {
  readonly vhost: string
  readonly queue: string
}

/**
 * The counts of a queue with its mark. An act that names its messages asks this first: in a cluster, a shard
 * of an older release would ignore that, and act on all.
 */
export async function markedStatus(
  api: Api,
  name: QueueName,
): Promise<CommandReplies['queueStatus']> {
  const status = await api.command<'queueStatus'>({ op: 'queueStatus', ...name })
  if (status.mark === undefined) throw olderRelease()
  return status
}

export function olderRelease(): ApiError {
  return unavailable('the node that leads this queue has to be upgraded for this request')
}
