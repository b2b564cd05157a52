// Chooses which messages to follow. Links from other pages fill in its fields by their query.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import { go, link, route } from '../../app/router.ts'
import { ArgumentsField, argumentsIn } from '../../parts/arguments.tsx'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { VhostField } from '../../parts/vhost-field.tsx'
import { filterText } from './types.ts'

const times = [
  ['60', 'One minute'],
  ['600', '10 minutes'],
  ['3600', 'An hour'],
] as const

const filters = [
  ['message_id', 'Message ID'],
  ['queue', 'To queue'],
  ['exchange', 'To exchange'],
  ['routing_key', 'Routing key, or a pattern such as orders.#'],
] as const

export function TraceForm(): VNode {
  const { query } = route.value
  const start = async (fields: FormData): Promise<void> => {
    const chosen = filters.flatMap(([name]) => {
      const text = textIn(fields, name)
      return text === '' ? [] : [[name, text]]
    })
    const filter = { ...Object.fromEntries(chosen), headers: argumentsIn(fields, 'headers') }
    const [vhost, name] = [textIn(fields, 'vhost'), filterText(filter)]
    await change('PUT', `traces/${pathOf(vhost, name)}`, {
      ...filter,
      seconds: Number(textIn(fields, 'seconds')),
    })
    go(link('traces', vhost, name))
  }
  return (
    <div class="trace-form">
      <Form verb="Follow" act={start}>
        <VhostField value={query.get('vhost') ?? undefined} />
        {filters.map(([name, label]) => (
          <TextField key={name} label={label} name={name} value={query.get(name) ?? ''} />
        ))}
        <ArgumentsField label="Headers" name="headers" />
        <SelectField label="For how long" name="seconds" options={times} />
      </Form>
    </div>
  )
}
