// The messages of a queue: looked at without being taken, taken, and published.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { change } from '../../api/live.ts'
import type { Queue, ReadMessage } from '../../api/types.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { MessageList } from '../../parts/message-list.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { PublishForm } from '../../parts/publish-form.tsx'
import { Section } from '../../parts/section.tsx'
import type { Browsing, Shown } from './browsing.ts'
import { departures, useBrowsing } from './browsing.ts'
import { JobProgress } from './job-progress.tsx'
import type { Job } from './jobs.tsx'
import { JobDialog, labelOf, useDeadLetters } from './jobs.tsx'
import { ChooseAll, choiceOf, MessageSearch } from './message-tools.tsx'
import { LiveTail } from './tail.tsx'

interface Props {
  readonly queue: Queue
  readonly path: string
}

export function QueueMessages({ path, queue }: Props): VNode | null {
  const { browsing, choose, chosen } = useChoosing(queue, path)
  const { error, isBusy, look, shown } = browsing
  const { items = [], next, search = '' } = shown ?? {}
  const [job, setJob] = useState<Job>()
  const [started, setStarted] = useState(0)
  const areDead = useDeadLetters(queue, path, items)
  const mayPublish = queue.permissions?.publish === true
  const isReadable = queue.permissions?.read === true
  const hasMessages = isReadable && ((queue.messages_ready ?? 0) > 0 || items.length > 0)
  const jobs = hasMessages ? jobsFor(selectionOf(shown, chosen), mayPublish, areDead) : []
  if (!isReadable && !mayPublish) return null
  return (
    <Section
      title="Messages"
      acts={
        <>
          {isReadable && (
            <button type="button" class="button" disabled={isBusy} onClick={() => look(search)}>
              {shown === undefined ? 'Look at messages' : 'Look again'}
            </button>
          )}
          {isReadable && (
            <DialogButton label="Live tail">
              {() => <LiveTail path={path} vhost={queue.vhost} />}
            </DialogButton>
          )}
          {jobs.map((each) => (
            <button
              key={each.action}
              type="button"
              class={`button ${each.action === 'delete-messages' ? 'bad' : ''}`}
              onClick={() => setJob(each)}
            >
              {labelOf(each)}
            </button>
          ))}
          {isReadable && (
            <DialogButton label="Get messages">{() => <GetForm path={path} />}</DialogButton>
          )}
          {mayPublish && (
            <DialogButton label="Publish a message">
              {(close) => (
                <PublishForm
                  vhost={queue.vhost}
                  exchange=""
                  routingKey={queue.name}
                  onDone={close}
                />
              )}
            </DialogButton>
          )}
        </>
      }
    >
      <ErrorNotice error={error} />
      {job !== undefined && (
        <JobDialog
          job={job}
          queue={queue}
          path={path}
          onStart={() => setStarted(started + 1)}
          onClose={() => setJob(undefined)}
        />
      )}
      {isReadable && <JobProgress path={path} started={started} />}
      {isReadable && <MessageSearch browsing={browsing} />}
      {isReadable && shown === undefined && (
        <p class="quiet">Looking at messages takes none: consumers get them as before.</p>
      )}
      {shown?.isComplete && items.length === 0 && (
        <EmptyState
          title={search === '' ? 'No message waits here.' : 'No message has this text.'}
        />
      )}
      {shown !== undefined && items.length > 0 && (
        <>
          <ChooseAll shown={shown} chosen={chosen} choose={choose} />
          <MessageList messages={items} vhost={queue.vhost} choice={choiceOf(chosen, choose)} />
        </>
      )}
      {next !== undefined && !(search && shown?.isComplete && items.length >= shown.matches) && (
        <button type="button" class="button" disabled={isBusy} onClick={browsing.showMore}>
          Show more
        </button>
      )}
    </Section>
  )
}

interface Choosing {
  readonly browsing: Browsing
  /** The ids of the ticked messages. */
  readonly chosen: ReadonlySet<string>
  choose(ids: ReadonlySet<string>): void
}

/** The list is read again when messages have left. Ticks end with their list, and count only while they are shown. */
function useChoosing(queue: Queue, path: string): Choosing {
  const browsing = useBrowsing(path)
  const { items = [], search = '' } = browsing.shown ?? {}
  const [ticked, choose] = useState<ReadonlySet<string>>(new Set())
  const look = (text: string): void => {
    choose(new Set())
    browsing.look(text)
  }
  // Somebody else may have purged the queue.
  const isEmptied = queue.messages_ready === 0 && queue.consumers === 0
  useEffect(() => browsing.shown && look(search), [departures.value])
  useEffect(() => (isEmptied && items.length > 0 ? look(search) : undefined), [isEmptied])
  const chosen = new Set(items.flatMap(({ id = '' }) => (ticked.has(id) ? [id] : [])))
  return { browsing: { ...browsing, look }, chosen, choose }
}

/** What the buttons act on. Undefined: nothing, since a search has found nothing or has not finished. */
function selectionOf(
  shown: Shown | undefined,
  chosen: ReadonlySet<string>,
): Job['selection'] | undefined {
  if (chosen.size > 0) return { count: chosen.size, ids: [...chosen] }
  if (shown === undefined || shown.search === '') return 'all'
  const { isComplete, mark, matches: count, search } = shown
  return isComplete && count > 0 ? { count, mark, search } : undefined
}

function jobsFor(
  selection: Job['selection'] | undefined,
  mayPublish: boolean,
  areDead: boolean,
): Job[] {
  if (selection === undefined) return []
  const actions: Job['action'][] = []
  if (mayPublish && areDead) actions.push('redrive')
  if (mayPublish) actions.push('move')
  if (selection !== 'all') actions.push('delete-messages')
  return actions.map((action) => ({ action, selection }))
}

const modes = [
  ['ack_requeue_true', 'Put them back: they count as redelivered'],
  ['ack_requeue_false', 'Take them out of the queue'],
  ['reject_requeue_false', 'Reject them: they become dead letters'],
] as const

/** RabbitMQ's way to look into a queue, which takes messages and may put them back. */
function GetForm({ path }: { readonly path: string }): VNode {
  const [messages, setMessages] = useState<readonly ReadMessage[]>()
  const get = async (fields: FormData): Promise<void> => {
    const options = { count: Number(textIn(fields, 'count')), ackmode: textIn(fields, 'ackmode') }
    setMessages(await change('POST', `${path}/get`, { ...options, encoding: 'auto' }))
    departures.value++
  }
  return (
    <>
      <Form verb="Get messages" act={get}>
        <SelectField label="What becomes of them" name="ackmode" options={modes} />
        <TextField
          label="How many"
          name="count"
          type="number"
          value="1"
          min={1}
          max={1000}
          isRequired
        />
      </Form>
      {messages?.length === 0 && <EmptyState title="The queue had no message to give." />}
      {messages !== undefined && <MessageList messages={messages} />}
    </>
  )
}
