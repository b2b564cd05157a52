// Purges the messages that waited in a queue when it was marked. Those that have come since stay, so an operator
// can empty a queue that keeps growing of just what was counted.

import type { CommandAnswer, CommandOf } from '../../../shared/bus/commands.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { badRequest } from '../../model/topology/refusals.ts'
import type { Span } from '../state/queue-marks.ts'
import { queueMarkOf, readQueueMarkToAct } from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import { allMessages } from './message-selection.ts'

/** So many messages are dropped in one turn of the shard, in memory and on disk each. */
const droppedPerStep = 4096

export function purgeMarked(
  state: ShardState,
  queue: Queue,
  command: CommandOf<'purgeMarked'>,
  done: (answer: CommandAnswer<'purgeMarked'>) => void,
): void {
  if (!(queue instanceof MessageQueue)) {
    return done({ error: badRequest('messages of a stream stay until its retention deletes them') })
  }
  const mark = readQueueMarkToAct(queue, command.mark)
  if ('reason' in mark) return done({ error: mark })
  const answer = (messages: number): void => {
    if (queue.durable) state.commitWaits.addForRemoval(() => done({ messages }))
    else done({ messages })
  }
  const isAll = queueMarkOf(queue, state.random).spans.every(({ from, to }) =>
    mark.spans.some((span) => span.from <= from && to <= span.to),
  )
  if (isAll) answer(queue.purge())
  else dropInSteps(state, queue, [...mark.spans], answer)
}

/** Nothing is read from disk for it. */
function dropInSteps(
  { clock, timers }: ShardState,
  queue: MessageQueue,
  spans: Span[],
  done: (dropped: number) => void,
): void {
  const selection = allMessages(queue)
  let dropped = 0
  const step = {
    onTimer(): number {
      const [span] = spans
      if (span === undefined || queue.deleted) {
        done(dropped)
        return 1
      }
      const positions = selection.browse(span, droppedPerStep).map(({ position }) => position)
      for (let i = 0, { from } = span; i < droppedPerStep; i++) {
        const stored = selection.firstStored({ from, to: span.to })
        if (stored === undefined) break
        positions.push(stored.position)
        from = stored.position + 1
      }
      for (const position of positions) queue.messages.dropAt(position)
      const { levels } = queue.messages
      if (levels.isScheduled(span.from)) dropped += levels.scheduled?.dropBelow(span.to) ?? 0
      queue.readyCountChanged()
      dropped += positions.length
      if (positions.length < droppedPerStep) spans.shift()
      timers.add(clock.now, step, 0)
      return 1 + positions.length
    },
  }
  queue.putBackAside()
  step.onTimer()
}
