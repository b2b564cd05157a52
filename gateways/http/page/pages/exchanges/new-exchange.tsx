// Declares an exchange.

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

const routingTypes = [
  ['direct', 'Direct: to queues bound with the same routing key'],
  ['fanout', 'Fanout: to everything that is bound'],
  ['topic', 'Topic: by patterns such as orders.*.paid'],
  ['headers', 'Headers: by the headers of messages'],
  ['x-consistent-hash', 'Consistent hash: each key always to the same queue'],
  ['x-modulus-hash', 'Modulus hash: as consistent hash, for a fixed set of queues'],
  ['x-random', 'Random: to one of the queues'],
  ['x-local-random', 'Local random: to one queue of this node'],
  ['x-jms-topic', 'JMS topic: by the message selectors of JMS clients'],
  ['x-recent-history', 'Recent history: as fanout, and a new binding gets the last messages'],
] as const

const specialTypes = [
  ['x-delayed-message', 'Delayed: keeps messages for a while first'],
  ['x-message-deduplication', 'Deduplication: drops messages that came before'],
] as const

const knownArguments: KnownArguments = {
  'alternate-exchange': 'String',
  'hash-header': 'String',
  'hash-property': 'String',
  'x-cache-size': 'Number',
  'x-cache-ttl': 'Number',
  'x-recent-history-length': 'Number',
}

export function NewExchange({ onDone, vhosts }: DeclareProps): VNode {
  const [type, setType] = useState('direct')
  const declare = async (fields: FormData): Promise<void> => {
    const [vhost, name] = [textIn(fields, 'vhost') || '/', textIn(fields, 'name')]
    await change('PUT', `exchanges/${pathOf(vhost, name)}`, {
      type,
      durable: fields.has('durable'),
      auto_delete: fields.has('auto_delete'),
      internal: fields.has('internal'),
      arguments: {
        ...argumentsIn(fields, 'arguments'),
        ...(type === 'x-delayed-message' ? { 'x-delayed-type': textIn(fields, 'delayed') } : {}),
      },
    })
    onDone()
    go(link('exchanges', vhost, name))
  }
  return (
    <Form verb="Add the exchange" act={declare}>
      <VhostField vhosts={vhosts} />
      <TextField label="Name" name="name" isRequired />
      <SelectField
        label="Type"
        name="type"
        value={type}
        options={[...routingTypes, ...specialTypes]}
        onChoice={setType}
      />
      {type === 'x-delayed-message' && (
        <SelectField
          label="After the delay"
          name="delayed"
          options={routingTypes}
          hint="Messages say how long in their header x-delay, in milliseconds."
        />
      )}
      <div class="checks">
        <CheckField label="Durable: is there after a restart" name="durable" isChecked />
        <CheckField label="Auto-delete: goes with its last binding" name="auto_delete" />
        <CheckField label="Internal: only other exchanges send to it" name="internal" />
      </div>
      <ArgumentsField name="arguments" known={knownArguments} />
    </Form>
  )
}
