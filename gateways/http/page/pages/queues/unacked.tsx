// Who holds which messages of a queue without having acknowledged them.

import type { VNode } from 'preact'
import { useLive } from '../../api/live.ts'
import type { Channel, Queue, ReadMessage } from '../../api/types.ts'
import { ClientLink } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { count, duration } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

interface HeldMessage extends ReadMessage {
  /** Missing if somebody has got it one by one. */
  readonly consumer_tag?: string
  readonly held_ms: number
  readonly connection_details?: Channel['connection_details']
  readonly channel_number?: number
}

interface Holder {
  /** A tag is unique only within its channel. */
  readonly key: string
  readonly tag: string
  readonly messages: number
  readonly longestMs: number
  /** The one that it has had for the longest time. */
  readonly oldest: HeldMessage
}

/** Looking at more would take too long. */
const lookedAt = 1000

const columns: readonly Column<Holder>[] = [
  {
    field: 'tag',
    title: 'Consumer tag',
    width: 200,
    show: ({ tag }) => (tag === '' ? 'none: taken by “get”' : <Name text={tag} />),
  },
  {
    field: 'connection',
    title: 'Connection',
    width: 160,
    show: ({ oldest: { connection_details: details } }) =>
      details && (
        <ClientLink to="connections" name={details.name} givenName={details.user_provided_name} />
      ),
  },
  {
    field: 'messages',
    title: 'Holds',
    width: 100,
    isNumber: true,
    show: ({ messages }) => count(messages),
  },
  {
    field: 'longest',
    title: 'Longest held',
    width: 160,
    isNumber: true,
    show: ({ longestMs }) => duration(longestMs),
  },
  {
    field: 'oldest',
    title: 'Oldest message',
    width: 300,
    show: ({ oldest }) => (
      <Name text={oldest.payload_encoding === 'string' ? oldest.payload : oldest.routing_key} />
    ),
  },
]

interface Props {
  readonly queue: Queue
  readonly path: string
}

export function QueueUnacked({ path, queue }: Props): VNode | null {
  const held = queue.messages_unacknowledged ?? 0
  const isAny = queue.type !== 'stream' && held > 0 && queue.permissions?.read === true
  const { data } = useLive<{ readonly items: readonly HeldMessage[] }>(
    isAny ? `${path}/peek?unacked=true&count=${lookedAt}&truncate=100` : undefined,
  )
  if (!isAny || data === undefined || data.items.length === 0) return null
  return (
    <Section
      title="Unacked messages"
      beside={
        held > data.items.length ? `${count(data.items.length)} of ${count(held)}` : count(held)
      }
    >
      <Table
        label="Who holds messages"
        items={holdersOf(data.items)}
        columns={columns}
        keyOf={({ key }) => key}
      />
    </Section>
  )
}

/** Who has held one for the longest time comes first. */
function holdersOf(messages: readonly HeldMessage[]): readonly Holder[] {
  const holders = new Map<string, Holder>()
  for (const message of messages) {
    const { consumer_tag: tag = '', held_ms: ms } = message
    const key = JSON.stringify([message.connection_details?.name, message.channel_number, tag])
    const known = holders.get(key) ?? { messages: 0, longestMs: -1, oldest: message }
    const isLonger = ms > known.longestMs
    holders.set(key, {
      key,
      tag,
      messages: known.messages + 1,
      longestMs: isLonger ? ms : known.longestMs,
      oldest: isLonger ? message : known.oldest,
    })
  }
  return [...holders.values()].sort((one, other) => other.longestMs - one.longestMs)
}
