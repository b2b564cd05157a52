// Looks into the queues of a node, and empties them.

import { isPromise } from 'node:util/types'
import { entryWords, extentsMax, extentWords } from '../../shared/bus/wire.ts'
import { monotonicNow } from '../../shared/clock.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import { readContent } from '../model/message/entry-content.ts'
import { browse } from '../model/queue/browse.ts'
import { MessageQueue } from '../model/queue/message-queue.ts'
import type { Queue } from '../model/queue/queue.ts'
import { StreamQueue } from '../model/stream/stream-queue.ts'
import { unsettled } from '../shard/operator/queue-commands.ts'
import type { Message, QueueCondition, QueueStatus, QueueView, WaitOptions } from './api.ts'
import { checkOptions, durationMs } from './arguments.ts'
import { messageOf } from './message.ts'
import type { EmbeddedNode } from './node.ts'
import { idle, pause } from './waiting.ts'

const all = Number.POSITIVE_INFINITY
/** An error lists at most so many queues. */
const listedMax = 20

/** `current` returns the current node, so the view outlives a reset. */
export function queueView(current: () => EmbeddedNode, name: string, vhost: string): QueueView {
  const record = (): QueueRecord => {
    const found = current().state.topology.vhosts.get(vhost)?.queues.get(name)
    if (found !== undefined) return found
    throw new RangeError(`no queue '${name}' in vhost '${vhost}'. ${describeQueues(current())}`)
  }
  const queue = (): Queue | undefined => current().state.queues.get(record().id)
  return {
    status: () => statusOf(current(), record()),
    messages: () => {
      const found = queue()
      if (found instanceof StreamQueue) return streamMessages(current(), found)
      return found instanceof MessageQueue ? readyMessages(current(), found) : []
    },
    unacked: () => {
      const found = queue()
      return found instanceof MessageQueue
        ? unsettled(current().state, found, all, all).map(messageOf)
        : []
    },
    waitFor: async (condition, options = {}) =>
      waitFor(current(), condition, options, { name, vhost }),
  }
}

export function listQueues(node: EmbeddedNode): QueueStatus[] {
  return [...node.state.topology.queuesById.values()].map((record) => statusOf(node, record))
}

/** Waits until the condition holds for the queue `only`, or for all queues. */
export async function waitFor(
  node: EmbeddedNode,
  condition: QueueCondition,
  options: WaitOptions,
  only?: Pick<QueueStatus, 'name' | 'vhost'>,
): Promise<void> {
  checkOptions(options, ['timeout'])
  const timeoutMs = durationMs(options.timeout ?? '4s')
  const giveUpAt = monotonicNow() + timeoutMs
  // Otherwise a queue would count as empty while a message is on its way to it.
  await idle(node)
  while (!node.isStopped) {
    const queues = listQueues(node).filter(
      ({ name, vhost }) => only === undefined || (name === only.name && vhost === only.vhost),
    )
    if (queues.length > 0 && queues.every((queue) => holds(condition, queue))) return
    if (monotonicNow() >= giveUpAt) {
      const subject = only === undefined ? 'all queues' : `queue '${only.name}'`
      const hint = node.clock.isManual
        ? "\nThe broker's clock is manual: TTLs and delays end only when it is advanced."
        : ''
      throw new Error(
        `waitFor timed out after ${timeoutMs} ms: ${condition} does not hold for ${subject}. ${describeQueues(node)}${hint}`,
      )
    }
    await pause()
  }
  throw new Error('the broker was reset or closed during waitFor')
}

/** A promise would count as true, and the test would pass without waiting. */
function holds(condition: QueueCondition, queue: QueueStatus): boolean {
  const result = condition(queue)
  if (isPromise(result)) throw new RangeError('the condition of waitFor must not be async')
  return result
}

/** Drops the ready messages of all queues, and those that exchanges delay. */
export function purgeAll({ state }: EmbeddedNode): void {
  for (const queue of state.queues.loaded.values()) if (queue instanceof MessageQueue) queue.purge()
  for (const delayed of state.delayed.values()) {
    for (const { position } of [...delayed.inOrder()]) delayed.cancel(position)
  }
}

function statusOf({ state }: EmbeddedNode, { id, name, vhost }: QueueRecord): QueueStatus {
  const queue = state.queues.get(id)
  const ready = queue?.readyCount() ?? 0
  const unacked = queue?.unackedCount ?? 0
  const consumers = queue?.consumers.all.size ?? 0
  return {
    name,
    vhost: vhost.name,
    messages: ready + unacked + (queue?.delayedCount() ?? 0),
    ready,
    unacked,
    consumers,
  }
}

function describeQueues(node: EmbeddedNode): string {
  const lines = listQueues(node).map(
    ({ consumers, name, ready, unacked, vhost }) =>
      `  ${name}${vhost === '/' ? '' : ` in ${vhost}`}: ready ${ready}, unacked ${unacked}, consumers ${consumers}`,
  )
  const more = lines.splice(listedMax).length
  if (more > 0) lines.push(`  and ${more} more`)
  return lines.length === 0 ? 'There are no queues.' : `The queues are:\n${lines.join('\n')}`
}

function readyMessages({ state }: EmbeddedNode, queue: MessageQueue): Message[] {
  const words = new Int32Array(entryWords + extentsMax * extentWords)
  return queue.messages.levels
    .lists()
    .flatMap((list) => browse(list, 0, all))
    .map(({ row }) => {
      state.messages.writeEntry(row, words, 0)
      return messageOf(readContent(state.arena, words, 0))
    })
}

/** Reads a stream as a consumer would. In memory, that takes no round of the event loop. */
function streamMessages(node: EmbeddedNode, stream: StreamQueue): Message[] {
  const messages: Message[] = []
  const cursor = stream.log.openCursor(
    { from: { kind: 'first' }, filter: undefined, matchUnfiltered: false },
    {
      onEntry: (_offset, words, e) => {
        messages.push(messageOf(readContent(node.state.arena, words, e)))
        cursor.allow(
          1,
          words.subarray(e + 2, e + 6).reduce((sum, size) => sum + size),
        )
      },
      onCaughtUp: () => {},
      onPermitWanted: () => cursor.permit(),
    },
  )
  cursor.allow(1000, 0)
  while (node.run());
  cursor.close()
  return messages
}
