// Moves messages to another queue, sends dead letters back, or deletes messages: those that somebody has ticked,
// the matches of a search, or all. A queue has one such job at a time.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { may } from '../../api/access.ts'
import { pathOf } from '../../api/client.ts'
import { change, useLive } from '../../api/live.ts'
import type { Arguments, Queue, ReadMessage } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { ConfirmForm, Dialog } from '../../parts/dialog.tsx'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { visible } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { count, counted } from '../../parts/numbers.ts'
import { nameToType, useCounts } from './counts.ts'
import { matchesText } from './message-tools.tsx'

/** Messages as the API names them. */
export type Selection =
  | { readonly count: number; readonly ids: readonly string[] }
  | { readonly count: number; readonly mark: string; readonly search?: string }

/** What a dialog is about. It is fixed when the dialog opens, whatever becomes of the list behind it. */
export interface Job {
  readonly action: keyof typeof forms
  readonly selection: Selection | 'all'
}

interface DialogProps {
  readonly job: Job
  readonly queue: Queue
  readonly path: string
  onStart(): void
  onClose(): void
}

interface FormProps {
  readonly queue: Queue
  readonly selection: Selection
  /** Begins the job, with further fields of its request. */
  start(fields: object): Promise<void>
}

const forms = { redrive: RedriveForm, move: MoveForm, 'delete-messages': DeleteForm }

/** What the button of a job says. */
export function labelOf({ action, selection }: Job): string {
  if (selection === 'all') return action === 'redrive' ? 'Send dead letters back' : 'Move all'
  const some = 'ids' in selection ? count(selection.count) : matchesText(selection.count)
  if (action === 'redrive') return `Send ${some} back`
  return `${action === 'move' ? 'Move' : 'Delete'} ${some}`
}

export function JobDialog(props: DialogProps): VNode {
  const { job, onClose, queue } = props
  const JobForm = forms[job.action]
  const { selection } = job
  return (
    <Dialog title={labelOf(job)} onClose={onClose}>
      {selection === 'all' ? (
        <FormForAll {...props} />
      ) : (
        <JobForm
          queue={queue}
          selection={selection}
          start={(fields) => startJob(props, { ...selection, ...fields })}
        />
      )}
    </Dialog>
  )
}

function FormForAll(props: DialogProps): VNode {
  const { counts, error, guard } = useCounts(props.path)
  if (counts === undefined) return <ErrorNotice error={error} />
  if (counts.messages_ready === 0) return <p>No message waits in this queue.</p>
  const JobForm = forms[props.job.action]
  const selection = { count: counts.messages_ready, mark: counts.mark }
  return (
    <JobForm
      queue={props.queue}
      selection={selection}
      start={(fields) => guard(() => startJob(props, { ...selection, ...fields }))}
    />
  )
}

async function startJob({ job, onClose, onStart, path }: DialogProps, body: object): Promise<void> {
  const { shovel } = await change<{ readonly shovel?: string }>(
    'POST',
    `${path}/${job.action}`,
    body,
  )
  if (shovel === undefined) onStart()
  else {
    say(`The shovel “${shovel}” moves the messages, and then deletes itself.`)
    go(link('shovels'))
  }
  onClose()
}

/** Says which messages a job takes. `fate` is what becomes of them. */
function sentenceOf(selection: Selection, fate: string): string {
  if ('ids' in selection)
    return `${counted(selection.count, 'chosen message')} will be ${fate}. Other messages stay.`
  const which =
    selection.search === undefined
      ? counted(selection.count, 'ready message')
      : `${counted(selection.count, 'message')} with “${visible(selection.search)}”`
  return `${which} will be ${fate}. Other messages stay, also those that come from now on.`
}

const places = [
  ['queue', 'To the queue that each died in'],
  ['exchange', 'To its exchange, by its routing key: all queues bound there get it'],
] as const

export function rateIn(fields: FormData): { readonly rate?: number } {
  const text = textIn(fields, 'rate')
  return text === '' ? {} : { rate: Number(text) }
}

export function RateField(): VNode {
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

function RedriveForm({ selection, start }: FormProps): VNode {
  return (
    <Form verb="Send back" act={(fields) => start({ to: textIn(fields, 'to'), ...rateIn(fields) })}>
      <p>{sentenceOf(selection, 'sent back')}</p>
      <SelectField label="Where to" name="to" options={places} />
      <RateField />
      <p class="hint">Messages that never died stay here.</p>
    </Form>
  )
}

function MoveForm({ queue, selection, start }: FormProps): VNode {
  const isAll = !('ids' in selection) && selection.search === undefined
  const [typed, setTyped] = useState('')
  const moved = Math.min(Number(typed) || selection.count, selection.count)
  const move = (fields: FormData): Promise<void> => {
    const uri = textIn(fields, 'uri')
    return start({
      destination: textIn(fields, 'destination'),
      count: moved,
      ...(uri !== '' && { destination_uri: uri }),
      ...rateIn(fields),
    })
  }
  return (
    <Form verb="Move" act={move}>
      <p>{sentenceOf({ ...selection, count: moved }, 'moved')}</p>
      <DestinationField queue={queue} />
      {isAll && may('policymaker') && (
        <TextField
          label="At another broker"
          name="uri"
          hint="amqp://user:password@host/vhost, or empty for this virtual host."
        />
      )}
      {isAll && (
        <TextField
          label="How many"
          name="count"
          type="number"
          min={1}
          hint="Those that would be delivered first. Empty: all."
          onText={setTyped}
        />
      )}
      <RateField />
    </Form>
  )
}

function DeleteForm({ queue, selection, start }: FormProps): VNode {
  return (
    <ConfirmForm
      verb={labelOf({ action: 'delete-messages', selection })}
      typed={nameToType(queue.name, selection.count)}
      act={() => start({})}
    >
      <p>{sentenceOf(selection, 'lost')}</p>
    </ConfirmForm>
  )
}

/** Offers queues by what is typed, since there can be very many. */
export function DestinationField({ queue }: { readonly queue: Queue }): VNode {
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
