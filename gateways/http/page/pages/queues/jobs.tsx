// Messages on their way to another queue: those that somebody has chosen, or all. Chosen ones can also be
// deleted. A queue has one such job at a time.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { may } from '../../api/access.ts'
import { pathOf, request } from '../../api/client.ts'
import { change, useLive } from '../../api/live.ts'
import type { Arguments, Queue, ReadMessage } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { Form, SelectField, TextField, textIn, useAct } from '../../parts/form.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'

interface Progress {
  readonly running: boolean
  readonly moved: number
  readonly skipped: number
  readonly skipped_because?: readonly { readonly count: number; readonly text: string }[]
  readonly left: number
}

interface JobProps {
  readonly path: string
  /** Positions of the chosen messages; none: all messages. */
  readonly chosen: readonly number[]
  onStart(done: Done): void
}

/** What becomes of the messages. */
type Done = 'moved' | 'deleted'

/** Jobs that were begun here: how many, and what the last one does. */
export interface StartedJobs {
  readonly count: number
  readonly done: Done
}

const places = [
  ['queue', 'To the queue that each died in'],
  ['exchange', 'To its exchange, by its routing key: all queues bound there get it'],
] as const

function rateIn(fields: FormData): { readonly rate?: number } {
  const text = textIn(fields, 'rate')
  return text === '' ? {} : { rate: Number(text) }
}

function RateField(): VNode {
  return (
    <TextField
      label="Messages a second"
      name="rate"
      type="number"
      min={1}
      hint="Empty: as fast as possible."
    />
  )
}

/** Whether messages of a queue have died elsewhere. The first one stands for those that nobody has looked at. */
export function useDeadLetters(
  { messages_ready: ready = 0, permissions, type }: Queue,
  path: string,
  seen: readonly ReadMessage[] = [],
): boolean {
  const hasMessages = type !== 'stream' && ready > 0 && permissions?.read === true
  const { data } = useLive<{ readonly items: readonly ReadMessage[] }>(
    hasMessages ? `${path}/peek?count=1&truncate=0` : undefined,
    10,
  )
  return [...(data?.items ?? []), ...seen].some(
    ({ properties }) => 'x-death' in ((properties['headers'] ?? {}) as Arguments),
  )
}

/** Sends dead letters back to where they came from. */
export function RedriveButton({ chosen, onStart, path }: JobProps): VNode {
  return (
    <DialogButton
      label={chosen.length === 0 ? 'Send dead letters back' : `Send ${chosen.length} back`}
      title="Send dead letters back"
    >
      {(close) => (
        <Form
          verb="Send back"
          act={async (fields) => {
            const to = textIn(fields, 'to')
            const positions = chosen.length === 0 ? {} : { positions: chosen }
            await change('POST', `${path}/redrive`, { to, ...positions, ...rateIn(fields) })
            onStart('moved')
            close()
          }}
        >
          <SelectField label="Where to" name="to" options={places} />
          <RateField />
          <p class="hint">Messages that never died stay here.</p>
        </Form>
      )}
    </DialogButton>
  )
}

interface MoveProps extends JobProps {
  readonly queue: Queue
}

export function MoveButton({ chosen, onStart, path, queue }: MoveProps): VNode {
  return (
    <DialogButton
      label={`Move ${chosen.length === 0 ? 'all' : chosen.length}`}
      title="Move messages to another queue"
    >
      {(close) => (
        <Form
          verb="Move"
          act={async (fields) => {
            const [count, uri] = [textIn(fields, 'count'), textIn(fields, 'uri')]
            const { shovel } = await change<{ readonly shovel?: string }>('POST', `${path}/move`, {
              destination: textIn(fields, 'destination'),
              ...(chosen.length > 0 && { positions: chosen }),
              ...(count !== '' && { count: Number(count) }),
              ...(uri !== '' && { destination_uri: uri }),
              ...rateIn(fields),
            })
            if (shovel === undefined) onStart('moved')
            else {
              say(`The shovel “${shovel}” moves the messages, and then deletes itself.`)
              go(link('shovels'))
            }
            close()
          }}
        >
          <DestinationField queue={queue} />
          {chosen.length === 0 && may('policymaker') && (
            <TextField
              label="At another broker"
              name="uri"
              hint="amqp://user:password@host/vhost, or empty for this virtual host."
            />
          )}
          {chosen.length === 0 && (
            <TextField
              label="How many"
              name="count"
              type="number"
              min={1}
              hint="The oldest ones. Empty: all."
            />
          )}
          <RateField />
        </Form>
      )}
    </DialogButton>
  )
}

export function DeleteButton({ chosen, onStart, path }: JobProps): VNode {
  const messages = counted(chosen.length, 'message')
  return (
    <ConfirmButton
      verb={`Delete ${chosen.length}`}
      question={`Delete ${messages}?`}
      act={async () => {
        await change('POST', `${path}/delete-messages`, { positions: chosen })
        onStart('deleted')
      }}
    >
      <p>{messages} will be lost, unless a consumer gets them before. Other messages stay.</p>
    </ConfirmButton>
  )
}

/** Offers queues by what is typed, since there can be very many. */
function DestinationField({ queue }: { readonly queue: Queue }): VNode {
  const [typed, setTyped] = useState('')
  const query = new URLSearchParams({ page: '1', page_size: '20', columns: 'name', name: typed })
  const { data } = useLive<{ readonly items: readonly { readonly name: string }[] }>(
    `queues/${pathOf(queue.vhost)}?${query}`,
    30,
  )
  return (
    <>
      <TextField
        label="To queue"
        name="destination"
        list="destinations"
        isRequired
        onText={setTyped}
      />
      <datalist id="destinations">
        {data?.items.map(({ name }) => name !== queue.name && <option key={name} value={name} />)}
      </datalist>
    </>
  )
}

const lookMs = 500

interface ProgressProps {
  readonly path: string
  readonly started: StartedJobs
  /** Messages are elsewhere now. */
  onEnd(): void
}

/** How far the job of a queue has come, and what became of it. */
export function JobProgress({ onEnd, path, started }: ProgressProps): VNode | null {
  const [progress, setProgress] = useState<Progress>()
  const { error, isBusy, run } = useAct()
  useEffect(() => {
    let isShown = true
    let wasRunning = started.count > 0
    const look = async (): Promise<void> => {
      const found = await request<Progress>('GET', `${path}/redrive`)
      if (!isShown) return
      wasRunning ||= found.running
      // What became of a job that ended before somebody came here is old news.
      if (wasRunning) setProgress(found)
      if (found.running) setTimeout(() => void run(look), lookMs)
      else if (wasRunning) onEnd()
    }
    void run(look)
    return () => {
      isShown = false
    }
  }, [path, started.count])
  if (progress === undefined) return <ErrorNotice error={error} />
  const { left, moved, running, skipped } = progress
  return (
    <div class="notice job" role="status">
      <span>
        {running ? 'Under way: ' : 'Done: '}
        {counted(moved, 'message')} {started.done}
        {skipped > 0 && `, ${counted(skipped, 'message')} stayed`}
        {running && `, ${counted(left, 'message')} left`}.
        {!running &&
          progress.skipped_because?.map(
            ({ count, text }) => ` ${counted(count, 'message')} stayed because ${text}.`,
          )}
      </span>
      {running && (
        <button
          type="button"
          class="button small"
          disabled={isBusy}
          onClick={() => void run(() => change('DELETE', `${path}/redrive`))}
        >
          Stop
        </button>
      )}
      <ErrorNotice error={error} />
    </div>
  )
}
