// Sets a parameter.

import type { VNode } from 'preact'
import { add, replace } from '../../api/conditions.ts'
import { Form, SelectField, TextArea, TextField, textIn } from '../../parts/form.tsx'
import { VhostField } from '../../parts/vhost-field.tsx'
import type { Parameter } from './types.ts'
import { parameterPath } from './types.ts'

/** Those that the broker knows, but for policies and limits, which have pages of their own. */
const components = [
  'shovel',
  'federation-upstream',
  'federation-upstream-set',
  'mqtt-bridge',
  'http-source',
]

interface Props {
  /** The one to change; undefined: a new one. */
  readonly parameter?: Parameter
  readonly isGlobal?: boolean
  onDone(): void
}

export function ParameterForm({ isGlobal = false, onDone, parameter }: Props): VNode {
  const save = async (fields: FormData): Promise<void> => {
    const value = jsonOf(textIn(fields, 'value'))
    const name = textIn(fields, 'name')
    const place = isGlobal
      ? {}
      : { component: textIn(fields, 'component'), vhost: textIn(fields, 'vhost') }
    if (parameter === undefined) await add(parameterPath({ name, ...place }), { value })
    // The form has masks in place of the secrets, and the broker puts these back.
    else await replace(`${parameterPath(parameter)}?secrets=masked`, { value })
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      {parameter === undefined && !isGlobal && (
        <>
          <VhostField />
          <SelectField
            label="Component"
            name="component"
            options={components.map((name) => [name, name])}
          />
        </>
      )}
      {parameter === undefined && <TextField label="Name" name="name" isRequired />}
      <TextArea
        label="Value"
        name="value"
        rows={8}
        value={parameter === undefined ? '' : JSON.stringify(parameter.value, undefined, 2)}
        hint='JSON: a text is in quotes, as "this".'
      />
    </Form>
  )
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Error(`The value is not JSON: ${(error as Error).message}`)
  }
}
