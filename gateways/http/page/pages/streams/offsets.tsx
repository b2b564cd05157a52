// How long a stream is, and how far each of its consumers has come.

import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { useLive } from '../../api/live.ts'
import { Badge } from '../../parts/badge.tsx'
import { ClientLink } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { bytes, count } from '../../parts/numbers.ts'
import { Figure, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { ResetButton } from './reset-offset.tsx'
import type { StoredOffset, StreamConsumer, StreamOffsets } from './types.ts'

interface Props {
  readonly path: string
}

function offsetsPath(path: string, name = ''): string {
  return `${path}/offsets?name=${encodeURIComponent(name)}`
}

export function StreamFigures({ path }: Props): VNode | null {
  const { data } = useLive<StreamOffsets>(offsetsPath(path), 2)
  if (data === undefined) return null
  const { first_offset: first, last_offset: last } = data
  return (
    <>
      <Figure label="Size" value={bytes(data.bytes)} note="on disk" />
      <Figure
        label="Last offset"
        value={last === null ? 'none' : count(last)}
        note={first === null ? 'the stream is empty' : `the first is ${count(first)}`}
      />
    </>
  )
}

export function StreamProgress({ path }: Props): VNode {
  const [name, setName] = useState('')
  const live = useLive<StreamOffsets>(offsetsPath(path, name), 2)
  const last = useRef<StreamOffsets>(undefined)
  last.current = live.data ?? last.current
  const stream = last.current
  if (stream === undefined) return <ErrorNotice error={live.error} />
  const { consumers, stored_offsets: stored } = stream
  const reset: Column<StoredOffset> = {
    field: 'act',
    title: 'Act',
    width: 90,
    show: (each) => <ResetButton path={path} stream={stream} stored={each} />,
  }
  return (
    <>
      {consumers.length > 0 && (
        <Section title="Lag of consumers" beside={shownOf(consumers, stream.consumer_count)}>
          <Table
            label="Offsets of connected consumers"
            items={consumers}
            columns={consumerColumns}
            keyOf={(each) => `${each.connection_name} ${each.consumer_tag} ${each.name}`}
          />
        </Section>
      )}
      <Section title="Stored offsets" beside={shownOf(stored, stream.stored_offset_count)}>
        <ErrorNotice error={live.error} />
        {(name !== '' || stored.length > 5) && (
          <div class="message-tools">
            <input
              type="search"
              aria-label="Find a stored offset by its name"
              placeholder="Find a name"
              onInput={(event) => setName(event.currentTarget.value)}
            />
          </div>
        )}
        {stored.length === 0 ? (
          <EmptyState title={`No consumer${name && ' of such a name'} has stored an offset.`} />
        ) : (
          <Table
            label="Offsets by name"
            items={stored}
            columns={[...storedColumns, reset]}
            keyOf={(each) => each.name}
          />
        )}
      </Section>
    </>
  )
}

function shownOf({ length }: readonly unknown[], total: number): string {
  return total > length ? `${count(total)}, the ${length} furthest behind are shown` : count(total)
}

function numberColumn<T>(field: keyof T & string, title: string): Column<T> {
  const show = (item: T): string => count((item[field] as number | null) ?? undefined)
  return { field, title, width: 110, isNumber: true, show }
}

const consumerColumns: readonly Column<StreamConsumer>[] = [
  {
    field: 'name',
    title: 'Consumer',
    width: 200,
    show: (each) => <Name text={each.name ?? each.consumer_tag} />,
  },
  {
    ...numberColumn<StreamConsumer>('lag', 'Lag'),
    show: ({ lag }) => (lag === null ? <Badge tone="quiet">waiting</Badge> : count(lag)),
  },
  numberColumn('next_offset', 'Next offset'),
  numberColumn('messages_unacknowledged', 'Unacked'),
  {
    field: 'connection_name',
    title: 'Connection',
    width: 200,
    show: (each) => (
      <ClientLink
        to="connections"
        name={each.connection_name}
        givenName={each.user_provided_name ?? undefined}
      />
    ),
  },
]

const storedColumns: readonly Column<StoredOffset>[] = [
  { field: 'name', title: 'Name', width: 200, show: (each) => <Name text={each.name} /> },
  numberColumn('lag', 'Lag'),
  numberColumn('offset', 'Stored offset'),
  numberColumn('next_offset', 'Goes on at'),
  {
    field: 'in_use',
    title: 'Consumer',
    width: 130,
    show: ({ in_use: isInUse }) => (
      <Badge tone={isInUse ? 'good' : 'quiet'}>{isInUse ? 'connected' : 'not connected'}</Badge>
    ),
  },
]
