// The retained messages, as a tree of topics. The broker lists the branches that are open.

import type { VNode } from 'preact'
import { choose, link, route } from '../../app/router.ts'
import { chosenVhost, listPath, useVhosts } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { ListTable } from '../../parts/list-table.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { bytes, count, duration } from '../../parts/numbers.ts'
import { PageHeader } from '../../parts/section.tsx'
import type { Topic } from './types.ts'

const indentPx = 18

const columns: readonly Column<Topic>[] = (
  [
    {
      field: 'topic',
      title: 'Topic',
      width: 220,
      needs: ['vhost', 'depth', 'open', 'messages_below', 'message'],
      show: (row) => <Branch row={row} />,
    },
    {
      field: 'vhost',
      title: 'Virtual host',
      width: 110,
      show: ({ vhost }) => <Name text={vhost} />,
    },
    {
      field: 'message',
      title: 'Payload',
      width: 280,
      show: ({ message }) =>
        message !== null &&
        (message.payload_encoding === 'string' ? (
          <Name text={message.payload} />
        ) : (
          <span class="quiet">not text</span>
        )),
    },
    { field: 'message', title: 'QoS', width: 56, show: ({ message }) => message?.qos },
    {
      field: 'message',
      title: 'Expires',
      width: 130,
      show: ({ message }) =>
        message?.expires_at && `in ${duration(message.expires_at - Date.now())}`,
    },
    {
      field: 'messages_below',
      title: 'Messages below',
      width: 140,
      isNumber: true,
      show: ({ messages_below: below }) => below > 0 && count(below),
    },
    {
      field: 'stored_bytes',
      title: 'Stored',
      width: 90,
      isNumber: true,
      show: (row) => bytes(row.stored_bytes),
    },
  ] satisfies Column<Topic>[]
).map((column) => ({ ...column, isUnsorted: true }))

export function RetainedTopicsPage(): VNode {
  const hasVhosts = useVhosts().length > 1 && chosenVhost.value === ''
  return (
    <div class="list-page">
      <PageHeader title="Retained Messages" />
      <ListTable
        noun="topics"
        searchedBy="topic"
        path={listPath('mqtt/topics')}
        parameters={openTopics()
          .map((topic) => `&open=${encodeURIComponent(topic)}`)
          .join('')}
        columns={columns.filter(({ field }) => field !== 'vhost' || hasVhosts)}
        keyOf={({ topic, vhost }) => link(vhost, topic)}
        empty={
          <EmptyState title="There is no retained message that you may read.">
            <p>An MQTT client leaves one by publishing with the retain flag.</p>
          </EmptyState>
        }
      />
    </div>
  )
}

function Branch({ row }: { readonly row: Topic }): VNode {
  const { depth, message, messages_below: below, open, topic, vhost } = row
  const level = topic.split('/').slice(depth).join('/')
  const name = level === '' ? <span class="quiet">(empty level)</span> : <Name text={level} />
  return (
    <span class="branch" style={{ paddingLeft: `${depth * indentPx}px` }}>
      {below > 0 && (
        <button
          type="button"
          aria-expanded={open}
          aria-label={`Topics below ${topic}/`}
          onClick={() => toggle(topic)}
        >
          {open ? '▾' : '▸'}
        </button>
      )}
      {message === null ? name : <a href={link('mqtt-retained', vhost, topic)}>{name}</a>}
    </span>
  )
}

/** In the address, each topic is followed by a `+`, which no topic can contain. */
function openTopics(): string[] {
  return (route.value.query.get('open') ?? '').split('+').slice(0, -1)
}

/** A branch that is closed forgets what was open in it. */
function toggle(topic: string): void {
  const before = openTopics()
  const after = before.includes(topic)
    ? before.filter((each) => !`${each}/`.startsWith(`${topic}/`))
    : [...before, topic]
  choose({ open: after.map((each) => `${each}+`).join('') })
}
