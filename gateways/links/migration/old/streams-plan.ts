// What the plan of a migration says of the streams of a vhost.

import type { OldQueue } from './old-broker.ts'
import { trackingOf } from './stream-tracking.ts'
import type { PlannedVhost, VhostPlan } from './vhost-plan.ts'
import { about } from './vhost-plan.ts'

export async function planStreams({
  address,
  here,
  name,
  old,
  queues,
}: PlannedVhost): Promise<VhostPlan> {
  const streams = queues.filter(({ type }) => type === 'stream')
  const [first] = streams
  if (first === undefined) return { summary: [], differences: [], cannotMove: [] }
  const messages = streams.reduce((sum, each) => sum + (each.messages ?? 0), 0)
  const say = (
    sentence: (names: string) => string,
    some: readonly OldQueue[] = streams,
  ): string[] => about('stream', some, sentence)
  const summary = [
    `${streams.length} stream${streams.length === 1 ? '' : 's'} with ${messages.toLocaleString('en')} message${messages === 1 ? '' : 's'}`,
  ]
  const differences = say(
    (names) =>
      `This node has ${names} already. One with other messages than on the old broker is not copied, and status says so.`,
    streams.filter((each) => here.vhosts.get(name)?.queues.has(each.name)),
  )
  if (address.stream !== undefined) {
    differences.push(
      ...say(
        (names) =>
          `The copies of ${names} do not know their filter values, so readers with a filter get more of those chunks. Until finish, a single active consumer is active on each broker.`,
      ),
    )
    return { summary, differences, cannotMove: [] }
  }
  const isListed = (await trackingOf(old, name, first.name)) !== undefined
  differences.push(
    ...say(
      (names) =>
        `Until finish, named publishers and sub-entry batches of the stream protocol are refused here for ${names}, and dead letters lose their exchange and routing key on the way into them.`,
    ),
  )
  const offsets = isListed ? 'undo cannot carry stored offsets back' : 'no stored offset moves'
  const cannotMove = say(
    (names) =>
      `Without the stream protocol on the old broker (plugin rabbitmq_stream), the times of the messages in ${names} are lost, and so is all that AMQP 0-9-1 cannot read there, such as compressed batches. Their offsets are kept, but ${offsets}.`,
  )
  return { summary, differences, cannotMove }
}
