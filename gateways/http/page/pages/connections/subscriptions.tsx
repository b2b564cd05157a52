// The subscriptions of an MQTT or STOMP client.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { useLive } from '../../api/live.ts'
import { link } from '../../app/router.ts'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { count } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

export interface Subscription {
  /** The topic filter, or the destination. */
  readonly name: string
  readonly queue: string | null
  /** These are told of MQTT. */
  readonly qos?: number
  readonly no_local?: boolean
  readonly retain_as_published?: boolean
  /** These are told of STOMP. */
  readonly id?: string | null
  readonly ack?: string
}

/** More are found by the filter. */
const shownMax = 100

export function ConnectionSubscriptions(props: {
  readonly path: string
  readonly vhost: string
}): VNode {
  const { data, error } = useLive<readonly Subscription[]>(`${props.path}/subscriptions`)
  if (data === undefined) return <ErrorNotice error={error} />
  return <Subscriptions items={data} vhost={props.vhost} />
}

interface Props {
  readonly items: readonly Subscription[]
  readonly vhost: string
}

export function Subscriptions({ items, vhost }: Props): VNode {
  const [filter, setFilter] = useState('')
  const shown = items.filter(({ name }) => name.includes(filter)).slice(0, shownMax)
  const isAll = shown.length === items.length
  return (
    <Section
      title="Subscriptions"
      beside={isAll ? count(items.length) : `${count(shown.length)} of ${count(items.length)}`}
      acts={
        (!isAll || filter !== '') && (
          <input
            type="search"
            aria-label="Filter subscriptions"
            placeholder="Filter"
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        )
      }
    >
      {items.length === 0 ? (
        <EmptyState title="The client has subscribed to nothing." />
      ) : (
        <Table
          label="Subscriptions"
          items={shown}
          columns={[...(items[0]?.qos === undefined ? ofStomp : ofMqtt), queueColumn(vhost)]}
          keyOf={({ id, name }) => id ?? name}
        />
      )}
    </Section>
  )
}

const ofMqtt: readonly Column<Subscription>[] = [
  { field: 'name', title: 'Topic filter', width: 260, show: ({ name }) => <Name text={name} /> },
  { field: 'qos', title: 'QoS', width: 60, show: ({ qos }) => qos },
  {
    field: 'no_local',
    title: 'Options',
    width: 160,
    show: (each) =>
      [each.no_local && 'no local', each.retain_as_published && 'retain as published']
        .filter(Boolean)
        .join(', '),
  },
]

const ofStomp: readonly Column<Subscription>[] = [
  { field: 'name', title: 'Destination', width: 260, show: ({ name }) => <Name text={name} /> },
  { field: 'id', title: 'Id', width: 120, show: ({ id }) => <Name text={id ?? ''} /> },
  { field: 'ack', title: 'Acks', width: 120, show: ({ ack }) => ack },
]

function queueColumn(vhost: string): Column<Subscription> {
  return {
    field: 'queue',
    title: 'Queue',
    width: 260,
    show: ({ queue }) =>
      queue === null ? (
        <span class="quiet">none: straight to the client</span>
      ) : (
        <a href={link('queues', vhost, queue)}>
          <Name text={queue} />
        </a>
      ),
  }
}
