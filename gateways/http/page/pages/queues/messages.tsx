// The messages of a queue: looked at without being taken, taken, and published.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import type { Queue, ReadMessage } from '../../api/types.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, SelectField, TextField, textIn, useAct } from '../../parts/form.tsx'
import { MessageList } from '../../parts/message-list.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { PublishForm } from '../../parts/publish-form.tsx'
import { Section } from '../../parts/section.tsx'
import type { StartedJobs } from './jobs.tsx'
import { DeleteButton, JobProgress, MoveButton, RedriveButton, useDeadLetters } from './jobs.tsx'
import { choiceOf, isFound, MessageTools } from './message-tools.tsx'
import { LiveTail } from './tail.tsx'

interface Props {
  readonly queue: Queue
  readonly path: string
}

interface Peeked {
  readonly items: readonly ReadMessage[]
  /** Where the next ones begin; undefined: there are none. */
  readonly next?: number | null
}

const pageSize = 20
/** Of each body. */
const shownBytes = 16_384

export function QueueMessages({ path, queue }: Props): VNode | null {
  const [shown, setShown] = useState<Peeked>()
  const [chosen, setChosen] = useState<ReadonlySet<number>>(new Set())
  const [search, setSearch] = useState('')
  const [started, setStarted] = useState<StartedJobs>({ count: 0, done: 'moved' })
  const { error, isBusy, run } = useAct()
  const look = (from: number): Promise<void> =>
    run(async () => {
      const query = `count=${pageSize}&truncate=${shownBytes}&from=${from}`
      const found = await request<Peeked>('GET', `${path}/peek?${query}`)
      const before = from === 0 ? [] : (shown?.items ?? [])
      setShown({ ...found, items: [...before, ...found.items] })
      if (from === 0) setChosen(new Set())
    })
  const { items = [], next } = shown ?? {}
  const found = search === '' ? items : items.filter((message) => isFound(message, search))
  const areDead = useDeadLetters(queue, path, items)
  const mayPublish = queue.permissions?.publish === true
  const isStream = queue.type === 'stream'
  const isReadable = !isStream && queue.permissions?.read === true
  const hasMessages = isReadable && (queue.messages_ready ?? 0) > 0
  const job = {
    path,
    chosen: [...chosen],
    onStart: (done: StartedJobs['done']) => setStarted({ count: started.count + 1, done }),
  }
  if (!isReadable && !mayPublish) return null
  return (
    <Section
      title="Messages"
      acts={
        <>
          {isReadable && (
            <button type="button" class="button" disabled={isBusy} onClick={() => void look(0)}>
              {shown === undefined ? 'Look at messages' : 'Look again'}
            </button>
          )}
          {isReadable && (
            <DialogButton label="Live tail">
              {() => <LiveTail path={path} vhost={queue.vhost} />}
            </DialogButton>
          )}
          {hasMessages && areDead && mayPublish && <RedriveButton {...job} />}
          {hasMessages && mayPublish && <MoveButton {...job} queue={queue} />}
          {hasMessages && chosen.size > 0 && <DeleteButton {...job} />}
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
      {isReadable && (
        <JobProgress
          path={path}
          started={started}
          onEnd={() => void (shown === undefined ? setChosen(new Set()) : look(0))}
        />
      )}
      {isStream && (
        <p class="quiet">Consumers read a stream from where they like, and its messages stay.</p>
      )}
      {isReadable && shown === undefined && (
        <p class="quiet">Looking at messages takes none: consumers get them as before.</p>
      )}
      {shown !== undefined && items.length === 0 && <EmptyState title="No message waits here." />}
      {items.length > 0 && (
        <>
          <MessageTools found={found} chosen={chosen} choose={setChosen} search={setSearch} />
          <MessageList messages={found} vhost={queue.vhost} choice={choiceOf(chosen, setChosen)} />
        </>
      )}
      {typeof next === 'number' && (
        <button type="button" class="button" disabled={isBusy} onClick={() => void look(next)}>
          Show more
        </button>
      )}
    </Section>
  )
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
