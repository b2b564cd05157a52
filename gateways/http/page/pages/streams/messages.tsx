// The messages of a stream: looked at from any place, searched, replayed, and published.

import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import type { Queue, ReadMessage } from '../../api/types.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { TextField, textIn, useAct } from '../../parts/form.tsx'
import { MessageList } from '../../parts/message-list.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { count, counted } from '../../parts/numbers.ts'
import { PublishForm } from '../../parts/publish-form.tsx'
import { Section } from '../../parts/section.tsx'
import { JobProgress } from '../queues/job-progress.tsx'
import { LiveTail } from '../queues/tail.tsx'
import type { Place } from './place-fields.tsx'
import { PlaceFields } from './place-fields.tsx'
import { ReplayForm } from './replay.tsx'
import type { StreamPage } from './types.ts'

interface Props {
  readonly queue: Queue
  readonly path: string
}

interface Shown {
  readonly search: string
  readonly items: readonly ReadMessage[]
  readonly scanned: number
  readonly next?: number | undefined
  readonly last?: number | null
}

const pageSize = 20
/** Of each body. */
const shownBytes = 16_384

export function StreamMessages({ path, queue }: Props): VNode | null {
  const { publish: mayPublish = false, read: mayRead = false } = queue.permissions ?? {}
  const [started, setStarted] = useState(0)
  if (!mayRead && !mayPublish) return null
  const { name, vhost } = queue
  return (
    <Section
      title="Messages"
      acts={
        <>
          {mayRead && (
            <DialogButton label="Live tail">
              {() => <LiveTail path={path} vhost={vhost} />}
            </DialogButton>
          )}
          {mayRead && mayPublish && (
            <DialogButton label="Replay">
              {(close) => (
                <ReplayForm
                  queue={queue}
                  path={path}
                  onStart={() => {
                    setStarted(started + 1)
                    close()
                  }}
                />
              )}
            </DialogButton>
          )}
          {mayPublish && (
            <DialogButton label="Publish a message">
              {(close) => (
                <PublishForm vhost={vhost} exchange="" routingKey={name} onDone={close} />
              )}
            </DialogButton>
          )}
        </>
      }
    >
      {mayRead && <JobProgress path={path} started={started} />}
      {mayRead && <Reader path={path} queue={queue} />}
    </Section>
  )
}

function Reader({ path, queue }: Props): VNode {
  const [place, choose] = useState<Place>({ kind: 'first' })
  const [shown, setShown] = useState<Shown>()
  const { error, isBusy, run } = useAct()
  const isStopped = useRef(false)
  const stop = (): void => {
    isStopped.current = true
  }
  useEffect(() => stop, [])
  /** One request searches a limited number of messages, so it may take many to fill a page. */
  const read = async (start: string, before: Shown): Promise<void> => {
    isStopped.current = false
    const { search } = before
    const goal = before.items.length + pageSize
    const options = `truncate=${shownBytes}&search=${encodeURIComponent(search)}`
    let [at, found] = [start, before]
    do {
      const query = `${at}&count=${goal - found.items.length}&${options}`
      const page = await request<StreamPage>('GET', `${path}/peek?${query}`)
      const [items, scanned] = [[...found.items, ...page.items], found.scanned + page.scanned]
      found = { search, items, scanned, next: page.next, last: page.last_offset }
      setShown(found)
      at = `from=${page.next}`
    } while (found.next !== undefined && found.items.length < goal && !isStopped.current)
  }
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const search = textIn(new FormData(event.currentTarget as HTMLFormElement), 'search')
    setShown(undefined)
    void run(() => read(queryOf(place), { search, items: [], scanned: 0 }))
  }
  return (
    <>
      <form class="stream-place" onSubmit={submit}>
        <PlaceFields
          label="Begin at"
          first="The oldest message"
          end={`The last ${pageSize}`}
          place={place}
          choose={choose}
        />
        <TextField label="Text in body, id or headers" name="search" />
        <button type="submit" class="button" disabled={isBusy}>
          Look at messages
        </button>
      </form>
      <ErrorNotice error={error} />
      {shown !== undefined && shown.search !== '' && <p role="status">{progressOf(shown)}</p>}
      {shown?.search === '' && shown.items.length === 0 && (
        <EmptyState title="The stream has no message from there on." />
      )}
      {shown !== undefined && <MessageList messages={shown.items} vhost={queue.vhost} />}
      {shown?.next !== undefined && (
        <button
          type="button"
          class="button"
          onClick={() => (isBusy ? stop() : void run(() => read(`from=${shown.next}`, shown)))}
        >
          {isBusy ? 'Stop' : 'Show more'}
        </button>
      )}
    </>
  )
}

function queryOf({ kind, value = 0 }: Place): string {
  if (kind === 'time') return `since=${value}`
  return `from=${kind === 'end' ? -pageSize : value}`
}

function progressOf({ items, last, next, scanned }: Shown): string {
  const found = `${count(items.length)} found among ${counted(scanned, 'message')}`
  if (next === undefined) return `${found}, up to the end of the stream.`
  return `${found} so far. ${count((last ?? next) + 1 - next)} more are not searched yet.`
}
