// Declares a queue or a stream.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import { go, link } from '../../app/router.ts'
import type { KnownArguments } from '../../parts/arguments.tsx'
import { ArgumentsField, argumentsIn } from '../../parts/arguments.tsx'
import type { DeclareProps } from '../../parts/declare-button.tsx'
import { CheckField, Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { VhostField } from '../../parts/vhost-field.tsx'

export const types = [
  ['classic', 'Classic: fast, for most work'],
  ['quorum', 'Quorum: counts failed deliveries, always durable'],
  ['stream', 'Stream: keeps messages, to be read again and again'],
] as const

export const knownArguments: KnownArguments = {
  'x-message-ttl': 'Number',
  'x-expires': 'Number',
  'x-max-length': 'Number',
  'x-max-length-bytes': 'Number',
  'x-overflow': 'String',
  'x-dead-letter-exchange': 'String',
  'x-dead-letter-routing-key': 'String',
  'x-max-priority': 'Number',
  'x-single-active-consumer': 'Boolean',
  'x-message-deduplication': 'Boolean',
  'x-delivery-limit': 'Number',
  'x-max-age': 'String',
}

export function NewQueue({ onDone, vhosts }: DeclareProps): VNode {
  const [type, setType] = useState('classic')
  const declare = async (fields: FormData): Promise<void> => {
    const [vhost, name] = [textIn(fields, 'vhost') || '/', textIn(fields, 'name')]
    await change('PUT', `queues/${pathOf(vhost, name)}`, {
      durable: type !== 'classic' || fields.has('durable'),
      auto_delete: fields.has('auto_delete'),
      arguments: { ...argumentsIn(fields, 'arguments'), 'x-queue-type': type },
    })
    onDone()
    go(link('queues', vhost, name))
  }
  return (
    <Form verb="Add the queue" act={declare}>
      <VhostField vhosts={vhosts} />
      <TextField label="Name" name="name" isRequired />
      <SelectField label="Type" name="type" value={type} options={types} onChoice={setType} />
      {type === 'classic' && (
        <div class="checks">
          <CheckField label="Durable: is there after a restart" name="durable" isChecked />
          <CheckField label="Auto-delete: goes with its last consumer" name="auto_delete" />
        </div>
      )}
      <ArgumentsField name="arguments" known={knownArguments} />
    </Form>
  )
}
