// Makes a policy or an operator policy, or changes one.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { add, replace } from '../../api/conditions.ts'
import { useVhosts } from '../../app/vhosts.ts'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { firstVhost, VhostField } from '../../parts/vhost-field.tsx'
import { DefinitionField, definitionIn } from './definition-field.tsx'
import { PolicyMatches } from './matches.tsx'
import { applyTo } from './settings.ts'
import type { Policy, PolicyKind } from './types.ts'

interface Props {
  readonly kind: PolicyKind
  /** Undefined: a new one is made. */
  readonly policy?: Policy
  onDone(): void
}

export function PolicyForm({ kind, onDone, policy }: Props): VNode {
  const vhosts = useVhosts()
  const [chosenVhost, setVhost] = useState(policy?.vhost)
  const [name, setName] = useState(policy?.name ?? '')
  const [pattern, setPattern] = useState(policy?.pattern ?? '')
  const [applied, setApplied] = useState(policy?.['apply-to'] ?? 'queues')
  const [priority, setPriority] = useState(policy?.priority ?? 0)
  const [keys, setKeys] = useState<readonly string[]>(Object.keys(policy?.definition ?? {}))
  const vhost = chosenVhost ?? firstVhost(vhosts)
  const save = async (fields: FormData): Promise<void> => {
    const put = policy === undefined ? add : replace
    await put(`${kind}/${pathOf(vhost, name)}`, {
      pattern,
      'apply-to': applied,
      priority: Number(textIn(fields, 'priority')),
      definition: definitionIn(fields, keys),
    })
    onDone()
  }
  const isOperator = kind === 'operator-policies'
  return (
    <Form verb={policy === undefined ? 'Add the policy' : 'Save'} act={save}>
      {policy === undefined && (
        <>
          <VhostField value={vhost} onChoice={setVhost} />
          <TextField label="Name" name="name" isRequired onText={setName} />
        </>
      )}
      <TextField
        label="Pattern"
        name="pattern"
        value={pattern}
        isRequired={policy?.pattern !== ''}
        onText={setPattern}
        hint="A regular expression for names: ^orders matches all that begin with orders."
      />
      <SelectField
        label="Apply to"
        name="apply-to"
        value={applied}
        options={Object.entries(applyTo).map(([value, { text }]) => [value, text])}
        onChoice={setApplied}
      />
      {(pattern !== '' || policy?.pattern === '') && (
        <PolicyMatches
          kind={kind}
          policy={{ vhost, name, 'apply-to': applied }}
          draft={{ pattern, priority, keys }}
        />
      )}
      <DefinitionField
        definition={policy?.definition ?? {}}
        keys={keys}
        onKeys={setKeys}
        applied={applied}
        isOperator={isOperator}
      />
      <TextField
        label="Priority"
        name="priority"
        type="number"
        value={String(priority)}
        isRequired
        onText={(text) => setPriority(Number(text))}
        hint="Only one policy applies to a queue: the one with the highest priority."
      />
    </Form>
  )
}
