// The form that adds a link, or changes one.

import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { add, replace } from '../../api/conditions.ts'
import type { Arguments } from '../../api/types.ts'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { VhostField } from '../../parts/vhost-field.tsx'
import type { Parameter } from '../parameters/types.ts'
import { parameterPath } from '../parameters/types.ts'
import { Edited, entryOf } from './link-fields.tsx'

export interface LinkFormProps {
  readonly component: string
  /** The fields of the form, from `link-fields.tsx`. */
  readonly children: ComponentChildren
  /** Adds to the value of the parameter what empty fields stand for. */
  complete?(value: Arguments, vhost: string): Arguments
}

type Props = LinkFormProps & { onDone(): void }

export function AddForm({ children, complete, component, onDone }: Props): VNode {
  const save = async (fields: FormData): Promise<void> => {
    const [name, vhost] = [textIn(fields, 'name'), textIn(fields, 'vhost')]
    for (const each of ['name', 'vhost']) fields.delete(each)
    const value = withChanges({}, new FormData(), fields)
    await add(parameterPath({ component, name, vhost }), {
      value: complete?.(value, vhost) ?? value,
    })
    onDone()
  }
  return (
    <Form verb="Add" act={save}>
      <VhostField />
      <TextField label="Name" name="name" isRequired />
      {children}
    </Form>
  )
}

/** `parameter` has masks in place of its secrets, and the broker puts these back. */
export function ChangeForm(props: Props & { readonly parameter: Parameter }): VNode {
  const { children, complete, onDone, parameter } = props
  const stored: Arguments = Object(parameter.value)
  const marker = useRef<HTMLInputElement>(null)
  const before = useRef(new FormData())
  useLayoutEffect(() => {
    before.current = new FormData(marker.current?.form ?? undefined)
  }, [])
  const save = async (fields: FormData): Promise<void> => {
    const value = withChanges(stored, before.current, fields)
    await replace(`${parameterPath(parameter)}?secrets=masked`, {
      value: complete?.(value, parameter.vhost ?? '/') ?? value,
    })
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      <input type="hidden" ref={marker} />
      <Edited.Provider value={stored}>{children}</Edited.Provider>
    </Form>
  )
}

/** Only fields that were changed count, so a definition keeps all that the form cannot show. */
function withChanges(value: Arguments, before: FormData, after: FormData): Arguments {
  const changes = [...before.keys(), ...after.keys()]
    .filter((name) => textIn(before, name) !== textIn(after, name))
    .map((name) => entryOf(name, textIn(after, name)))
  const entries = Object.entries({ ...value, ...Object.fromEntries(changes) })
  return Object.fromEntries(entries.filter(([, each]) => each !== undefined))
}
