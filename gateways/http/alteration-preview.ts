// What other arguments would do to the messages that a queue has now.

import type { FieldTable } from '../../shared/message/value.ts'
import { fieldOf, textOf } from '../../shared/message/value.ts'
import type { QueueSettings, QueueTypeName } from '../../shared/queue-settings.ts'
import { deliveryLimitDefault } from '../../shared/queue-settings.ts'
import { intervalMs } from '../../shared/stream/interval.ts'
import { queueSettings } from '../../shared/topology/effective-settings.ts'
import { mergeDefinitions } from '../../shared/topology/policy-keys.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import type { Api } from './api.ts'

export interface AlterationPreview {
  readonly type: QueueTypeName
  /** How many messages would leave at once, whether they are dead-lettered or not. */
  readonly dropped: number
  /** Sentences for the operator. That on dropped messages is the first. */
  readonly notes: readonly string[]
}

const unlimited: number = Number.POSITIVE_INFINITY

/** `table` has to be valid, and to name the type. */
export async function previewAlteration(
  api: Api,
  queue: QueueRecord,
  table: FieldTable,
): Promise<AlterationPreview> {
  const { name, vhost } = queue
  const type = (textOf(fieldOf(table, 'x-queue-type')) || queue.type) as QueueTypeName
  const policy = vhost.policies.forQueue(name, type)
  const operatorPolicy = vhost.operatorPolicies.forQueue(name, type)
  const definition = mergeDefinitions(policy?.definition, operatorPolicy?.definition)
  const next = queueSettings(table, type, definition)
  const { dropped, notes } = await (type === 'stream' ? retention : overflow)(api, queue, next)
  const policyNote =
    policy !== queue.policy &&
    `Its policy changes from ${quoted(queue.policy?.name)} to ${quoted(policy?.name)}.`
  const further = [...notesOn(queue.settings, next), policyNote]
  return { type, dropped, notes: [...notes, ...further.filter((note) => note !== false)] }
}

type Losses = Omit<AlterationPreview, 'type'>
const noLosses: Losses = { dropped: 0, notes: [] }

async function overflow(api: Api, queue: QueueRecord, next: QueueSettings): Promise<Losses> {
  const { bytesMax = unlimited, deadLetterExchange, lengthMax = unlimited } = next
  if (lengthMax === unlimited && bytesMax === unlimited) return noLosses
  const { bytes, messages } = await api.command<'queueStatus'>({
    op: 'queueStatus',
    vhost: queue.vhost.name,
    queue: queue.name,
  })
  const byBytes = beyond(messages, bytes, bytesMax)
  const over = Math.max(messages - lengthMax, byBytes)
  if (over === 0) return noLosses
  const some = `${over === byBytes ? 'About ' : ''}${over} of the ${messages} waiting messages`
  if (next.overflow !== 'drop-head') {
    const note = `${some} are over the limit. They stay, and new ones are refused until there is room.`
    return { dropped: 0, notes: [note] }
  }
  const fate =
    deadLetterExchange === undefined
      ? 'dropped'
      : `dead-lettered to exchange '${deadLetterExchange}'`
  return { dropped: over, notes: [`${some} are ${fate}, from the head of the queue.`] }
}

async function retention(api: Api, queue: QueueRecord, next: QueueSettings): Promise<Losses> {
  const name = { vhost: queue.vhost.name, queue: queue.name }
  const { bytes, end, first } = await api.command<'streamOffsets'>({
    op: 'streamOffsets',
    ...name,
    limit: 0,
  })
  let dropped = beyond(end - first, bytes, next.bytesMax ?? unlimited)
  const ageMs = intervalMs(next.maxAge ?? '')
  if (ageMs !== undefined) {
    const since = api.host.wall() - ageMs
    const peek = { op: 'peekStream', ...name, since, count: 1, bytes: 0 } as const
    const { items } = await api.command<'peekStream'>(peek)
    dropped = Math.max(dropped, (items[0]?.offset ?? end) - first)
  }
  if (dropped === 0) return noLosses
  const note = `Up to about ${dropped} of the ${end - first} messages are dropped: the oldest, in whole segments.`
  return { dropped, notes: [note] }
}

/** How many messages of the average size are over a limit in bytes. The sizes of single ones are on disk. */
function beyond(messages: number, bytes: number, bytesMax: number): number {
  return bytes <= bytesMax ? 0 : Math.ceil((messages * (bytes - bytesMax)) / bytes)
}

function notesOn(now: QueueSettings, next: QueueSettings): (string | false)[] {
  const becomes = (type: QueueTypeName): boolean => next.type === type && now.type !== type
  const deliveryLimit = next.deliveryLimit ?? deliveryLimitDefault
  return [
    next.messageTtlMs !== now.messageTtlMs &&
      'The new TTL is for messages that come from now on. Those that wait keep their time, and none is dropped for it.',
    (next.expiresMs ?? unlimited) < (now.expiresMs ?? unlimited) &&
      `The queue is deleted with its messages when nobody has used it for ${next.expiresMs} ms.`,
    (next.priorityMax ?? 0) > (now.priorityMax ?? 0) &&
      'Waiting messages are sorted by their priorities.',
    becomes('quorum') &&
      deliveryLimit >= 0 &&
      `A message whose delivery fails more than ${deliveryLimit} times is ${next.deadLetterExchange === undefined ? 'dropped' : 'dead-lettered'}.`,
    becomes('classic') &&
      'Counts of failed deliveries are forgotten, and only persistent messages survive a restart from now on.',
  ]
}

function quoted(name: string | undefined): string {
  return name === undefined ? 'none' : `'${name}'`
}
