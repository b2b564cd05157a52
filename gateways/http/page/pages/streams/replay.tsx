// Begins a job that copies a part of a stream to a queue or an exchange.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { change } from '../../api/live.ts'
import type { Queue } from '../../api/types.ts'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { DestinationField, RateField, rateIn } from '../queues/jobs.tsx'
import type { Place } from './place-fields.tsx'
import { PlaceFields } from './place-fields.tsx'

interface Props {
  readonly queue: Queue
  readonly path: string
  onStart(): void
}

const kinds = [
  ['queue', 'A queue'],
  ['exchange', 'An exchange'],
] as const

export function ReplayForm({ onStart, path, queue }: Props): VNode {
  const [from, setFrom] = useState<Place>({ kind: 'first' })
  const [to, setTo] = useState<Place>({ kind: 'end' })
  const [kind, setKind] = useState('queue')
  const replay = async (fields: FormData): Promise<void> => {
    const texts = ['destination', 'exchange', 'routing_key', 'search', 'filter']
      .map((name) => [name, textIn(fields, name)])
      .filter(([, text]) => text !== '')
    await change('POST', `${path}/replay`, {
      ...Object.fromEntries(texts),
      ...rateIn(fields),
      from: boundOf(from),
      // The field has whole seconds, and the one that it names is included.
      to: boundOf(to, 999),
    })
    onStart()
  }
  return (
    <Form verb="Replay" act={replay}>
      <p>Messages are copied in their order, and stay in the stream.</p>
      <PlaceFields label="From" first="The oldest message" place={from} choose={setFrom} />
      <PlaceFields label="Up to and including" end="The newest message" place={to} choose={setTo} />
      <SelectField label="Copy to" name="kind" value={kind} options={kinds} onChoice={setKind} />
      {kind === 'queue' ? (
        <DestinationField queue={queue} />
      ) : (
        <>
          <TextField
            label="To exchange"
            name="exchange"
            hint="Every queue that its bindings lead to gets the messages, except this stream."
            isRequired
          />
          <TextField label="Routing key" name="routing_key" hint="Empty: each keeps its own." />
        </>
      )}
      <TextField label="Only with this text" name="search" hint="In the body, an id or a header." />
      <TextField
        label="Only with this filter value"
        name="filter"
        hint="In the header x-stream-filter-value."
      />
      <RateField />
    </Form>
  )
}

function boundOf({ kind, value }: Place, moreMs = 0): number | string | undefined {
  if (kind === 'first' || kind === 'end') return undefined
  // The broker refuses null, while no bound would mean all.
  if (value === undefined) return Number.NaN
  return kind === 'time' ? new Date(value + moreMs).toISOString() : value
}
