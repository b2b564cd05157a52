// Messages that wait for their time, as an exchange or the queue that will get them lists them. One that an exchange
// keeps can go now, or never.

import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { pathOf, RequestError, request } from '../api/client.ts'
import { change, useLive } from '../api/live.ts'
import type { ReadMessage } from '../api/types.ts'
import { link } from '../app/router.ts'
import type { Column } from './columns.ts'
import { ConfirmButton, DialogButton } from './dialog.tsx'
import { useAct } from './form.tsx'
import { MessageContent } from './message-list.tsx'
import { Name } from './name.tsx'
import { EmptyState, ErrorNotice, say } from './notice.tsx'
import { bytes, counted, dateAndTime, duration } from './numbers.ts'
import { Facts } from './section.tsx'
import { Table } from './table.tsx'

/** One that could not be read has no content. */
interface DelayedMessage extends Partial<ReadMessage> {
  readonly id: string
  /** Milliseconds since 1970. */
  readonly due_at: number
  /** The exchange that keeps it; null for a retry. */
  readonly delayed_by: string | null
  readonly only_to?: string
  readonly delivery_count?: number
}

export interface DelayedPage {
  readonly items: readonly DelayedMessage[]
  readonly next?: string
}

export interface DelayedList<T extends DelayedPage> {
  readonly data: T | undefined
  readonly error: Error | undefined
  /** The query of the first page. */
  readonly first: string
  /** Where the page begins; empty for the first. */
  readonly from: string
  readonly search: string
  show(from: string, search: string): void
}

const pageSize = 25
const shownBytes = 16_384
/** So long after a click the rows stay where they are, so that a second one meets no other message. */
const stillMs = 1500

/** `path` is that of an exchange or a queue. */
export function useDelayed<T extends DelayedPage>(path: string): DelayedList<T> {
  const [{ from, search }, setPlace] = useState({ from: '', search: '' })
  const first = `${path}/delayed?limit=${pageSize}&truncate=${shownBytes}&search=${encodeURIComponent(search)}`
  const live = useLive<T>(`${first}&from=${encodeURIComponent(from)}`, 2)
  const last = useRef<T>(undefined)
  last.current = live.data ?? last.current
  const show = (from: string, search: string): void => setPlace({ from, search })
  return { data: last.current, error: live.error, first, from, search, show }
}

interface Props {
  readonly list: DelayedList<DelayedPage>
  readonly vhost: string
  /** Whether the messages are kept in different places, so that each has to tell its own. */
  readonly hasHolders?: boolean
  /** Whether the user may deliver and cancel the messages of this exchange. */
  mayAct(exchange: string): boolean
}

export function DelayedTable({ hasHolders = false, list, mayAct, vhost }: Props): VNode {
  const { data, error, from, search } = list
  const [still, setStill] = useState<{ items: readonly DelayedMessage[]; id: string }>()
  const delivery = useAct()
  useEffect(() => {
    if (still === undefined || delivery.isBusy) return undefined
    const timer = setTimeout(() => setStill(undefined), stillMs)
    return () => clearTimeout(timer)
  }, [still, delivery.isBusy])
  const items = still?.items ?? data?.items ?? []
  const deliver = (message: DelayedMessage, path: string): void => {
    setStill({ items, id: message.id })
    void delivery.run(() => deliverNow(message, path))
  }
  const acts: Column<DelayedMessage> = {
    field: 'id',
    title: 'Act',
    width: 280,
    show: (message) => {
      const { delayed_by: exchange, id } = message
      const path = `exchanges/${pathOf(vhost, exchange || 'amq.default')}/delayed/${pathOf(id)}`
      return (
        <span class="badges">
          <DialogButton label="Show" title="Delayed message">
            {() => <Details message={message} vhost={vhost} />}
          </DialogButton>
          {exchange !== null && mayAct(exchange) && (
            <>
              <button
                type="button"
                class="button"
                disabled={still?.id === id || delivery.isBusy}
                // The second click of a double click may have closed a dialog that lay here.
                onClick={(event) => event.detail < 2 && deliver(message, path)}
              >
                Deliver now
              </button>
              <CancelButton message={message} path={path} />
            </>
          )}
        </span>
      )
    },
  }
  const isEmpty = data !== undefined && items.length === 0
  return (
    <>
      {(!isEmpty || search + from !== '' || data?.next !== undefined) && <SearchForm list={list} />}
      {isEmpty && <EmptyState title={emptyText(list)} />}
      {items.length > 0 && (
        <Table
          label="Delayed messages"
          items={items}
          columns={[...columns, ...(hasHolders ? [holderColumn(vhost)] : []), acts]}
          keyOf={({ id }) => id}
        />
      )}
      <ErrorNotice error={delivery.error ?? error} />
      {(from !== '' || data?.next !== undefined) && <Paging list={list} />}
    </>
  )
}

async function deliverNow(message: DelayedMessage, path: string): Promise<void> {
  const name = `"${nameOf(message).slice(0, 60)}"`
  try {
    const held = await change<{ reason: string } | undefined>('POST', `${path}/deliver`)
    say(held === undefined ? `The message ${name} was delivered.` : `${name}: ${held.reason}`)
  } catch (error) {
    throw error instanceof RequestError ? new Error(`${name}: ${error.message}`) : error
  }
}

function messageIdOf({ properties }: DelayedMessage): string {
  return String(properties?.['message_id'] ?? '')
}

function nameOf(message: DelayedMessage): string {
  return messageIdOf(message) || message.routing_key || message.id
}

const columns: readonly Column<DelayedMessage>[] = [
  {
    field: 'due_at',
    title: 'Due',
    width: 170,
    show: ({ due_at: at }) => (
      <>
        {dateAndTime(at)}
        <div class="quiet">in {duration(Math.max(0, at - Date.now()))}</div>
      </>
    ),
  },
  {
    field: 'properties.message_id',
    title: 'Message id',
    width: 140,
    show: (message) => <Name text={messageIdOf(message)} />,
  },
  {
    field: 'routing_key',
    title: 'Routing key',
    width: 140,
    show: (message) => <Name text={message.routing_key ?? ''} />,
  },
  {
    field: 'payload',
    title: 'Body',
    width: 200,
    show: ({ payload, payload_bytes: size = 0, payload_encoding: encoding }) => {
      if (payload === undefined) return <i>cannot be read</i>
      if (encoding !== 'string') return <i>binary, {bytes(size)}</i>
      return <Name text={payload.length > 40 ? `${payload.slice(0, 40)}…` : payload} />
    },
  },
]

function holderColumn(vhost: string): Column<DelayedMessage> {
  const show = (message: DelayedMessage): ComponentChildren => holderOf(message, vhost)
  return { field: 'delayed_by', title: 'Waits in', width: 160, show }
}

function holderOf(message: DelayedMessage, vhost: string): ComponentChildren {
  const { delayed_by: exchange, delivery_count: failures = 0 } = message
  if (exchange === null)
    return failures === 0 ? 'this queue' : `retry after ${counted(failures, 'failure')}`
  return (
    <a href={link('exchanges', vhost, exchange)}>
      <Name text={exchange} />
    </a>
  )
}

function Details({ message, vhost }: { message: DelayedMessage; vhost: string }): VNode {
  const { due_at: at, id, only_to: queue } = message
  return (
    <>
      <Facts
        facts={[
          ['Due', dateAndTime(at)],
          ['In UTC', new Date(at).toISOString().replace('T', ' ').replace('Z', '')],
          ['Waits in', holderOf(message, vhost)],
          ['Only for', queue && <Name key="queue" text={queue} />],
          ['Id in the API', id],
        ]}
      />
      {message.payload !== undefined && <MessageContent message={message as ReadMessage} />}
    </>
  )
}

function CancelButton({ message, path }: { message: DelayedMessage; path: string }): VNode {
  const { due_at: at, only_to: queue } = message
  return (
    <ConfirmButton verb="Cancel" question="Cancel this message?" act={() => change('DELETE', path)}>
      <p>
        The message <Name text={nameOf(message)} />, due at {dateAndTime(at)}, will be lost:{' '}
        {queue === undefined ? 'no queue will' : <Name text={`${queue} will not`} />} get it.
      </p>
    </ConfirmButton>
  )
}

function emptyText({ data, from, search }: DelayedList<DelayedPage>): string {
  if (data?.next !== undefined) return 'There is none among the messages that are due next.'
  if (from !== '') return 'There is no later message.'
  return search === '' ? 'No message waits for its time.' : 'No delayed message has this text.'
}

function SearchForm({ list }: Pick<Props, 'list'>): VNode {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    list.show('', String(new FormData(event.currentTarget as HTMLFormElement).get('search')))
  }
  return (
    <form class="message-tools" onSubmit={submit}>
      <input
        type="search"
        name="search"
        aria-label="Search in the delayed messages"
        placeholder="Search in bodies, ids and headers"
        onInput={(event) => event.currentTarget.value === '' && list.show('', '')}
      />
    </form>
  )
}

function Paging({ list }: Pick<Props, 'list'>): VNode {
  const { data, first, from, search, show } = list
  const { error, isBusy, run } = useAct()
  const walk = useRef<AbortController>(undefined)
  useEffect(() => () => walk.current?.abort(), [first])
  // One request looks at a limited number of messages, of which none may be wanted.
  const goOn = async (start: string): Promise<void> => {
    walk.current = new AbortController()
    const { signal } = walk.current
    for (let at = start; !signal.aborted;) {
      const page = await request<DelayedPage>('GET', `${first}&from=${encodeURIComponent(at)}`)
      if (signal.aborted) return
      if (page.items.length > 0 || page.next === undefined) return show(at, search)
      at = page.next
    }
  }
  const next = data?.next
  return (
    <div class="badges further">
      {from !== '' && (
        <button type="button" class="button" disabled={isBusy} onClick={() => show('', search)}>
          Back to the next ones due
        </button>
      )}
      {next !== undefined && (
        <button
          type="button"
          class="button"
          onClick={() => (isBusy ? walk.current?.abort() : void run(() => goOn(next)))}
        >
          {isBusy ? 'Stop looking' : 'Show later ones'}
        </button>
      )}
      <ErrorNotice error={error} />
    </div>
  )
}
