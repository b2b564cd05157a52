// Operators' commands on the traces of messages. Every shard has a part of each trace, so all of them
// carry the commands out, and the parts are joined.

import type { CommandAnswer, CommandOf, CommandReplies } from '../../../shared/bus/commands.ts'
import type { TracedMessage, TraceEvent, TraceStep } from '../../../shared/bus/trace-commands.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { noTrace } from '../../model/topology/refusals.ts'
import type { MessageTraces } from '../dispatch/message-traces.ts'

export function startTrace(
  traces: MessageTraces,
  vhost: VhostRecord,
  { filter, messages, name, seconds }: CommandOf<'startTrace'>,
): CommandAnswer<'startTrace'> {
  return traces.start(vhost, name, filter, seconds, messages)
}

export function listTraces(traces: MessageTraces, vhost: VhostRecord): CommandAnswer<'listTraces'> {
  return { items: traces.list(vhost) }
}

export function readTrace(
  traces: MessageTraces,
  vhost: VhostRecord,
  { name }: CommandOf<'readTrace'>,
): CommandAnswer<'readTrace'> {
  return traces.read(vhost, name) ?? { error: noTrace(name) }
}

export function deleteTrace(
  traces: MessageTraces,
  vhost: VhostRecord,
  { name }: CommandOf<'deleteTrace'>,
): CommandAnswer<'deleteTrace'> {
  return traces.delete(vhost, name) ? {} : { error: noTrace(name) }
}

/** Puts the steps of each message together, in the order of time. */
export function joinTraces(
  one: CommandReplies['readTrace'],
  other: CommandReplies['readTrace'],
): CommandReplies['readTrace'] {
  const joined = new Map(one.items.map((message) => [message.key, message]))
  for (const message of other.items) {
    const same = joined.get(message.key)
    joined.set(message.key, same === undefined ? message : joinMessages(same, message))
  }
  const items = [...joined.values()].sort((a, b) => startOf(a) - startOf(b))
  return { ...one, items: items.slice(0, one.messages) }
}

function startOf({ steps }: TracedMessage): number {
  return steps[0]?.at ?? 0
}

function joinMessages(one: TracedMessage, other: TracedMessage): TracedMessage {
  const own = afterCauses(one.steps, other.steps)
  const steps = [...own, ...afterCauses(other.steps, one.steps)]
  steps.sort((a, b) => a.at - b.at || rank(a) - rank(b))
  // A dead letter has another exchange and key than the message that was published.
  return { ...(steps[0] === own[0] ? one : other), steps }
}

/** A shard reads its clock only when a turn begins, and the clocks of nodes differ: by at most so much, it is assumed. */
const clockLagMsMax = 1000

/** No step in a queue can be earlier than the step of another shard that has sent the message there. */
function afterCauses(steps: readonly TraceStep[], others: readonly TraceStep[]): TraceStep[] {
  return steps.map((step) => {
    if (step.event in ranks) return step
    const [queue = ''] = step.queues
    const causes = others.filter(({ event, queues }) => event in ranks && queues.includes(queue))
    const cause = causes.find(({ event }) => event === 'released') ?? causes[0]
    const lagMs = (cause?.at ?? 0) - step.at
    return lagMs > 0 && lagMs <= clockLagMsMax ? { ...step, at: step.at + lagMs } : step
  })
}

/** Within a millisecond, these come before what happens in queues, and in this order. */
const ranks: Partial<Record<TraceEvent, number>> = { published: -3, delayed: -2, released: -1 }

function rank({ event }: TraceStep): number {
  return ranks[event] ?? 0
}
