// The runtime parameters that define links of one kind, and the form that adds one.

import type { ComponentChildren, VNode } from 'preact'
import { may } from '../../api/access.ts'
import { pathOf, request } from '../../api/client.ts'
import { change, useLive } from '../../api/live.ts'
import type { Arguments } from '../../api/types.ts'
import { listPath } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import { VhostField } from '../../parts/vhost-field.tsx'
import { ParameterActs } from '../parameters/list.tsx'
import type { Parameter } from '../parameters/types.ts'
import { parameterPath, shownValue } from '../parameters/types.ts'
import { LinkTable, textColumn } from './link-table.tsx'

interface FormProps {
  readonly component: string
  /** The fields of the form. Their names are the keys of the parameter. */
  readonly children: ComponentChildren
  /** Makes the value of the parameter, if the fields that were filled in are not that already. */
  complete?(fields: Arguments, vhost: string): unknown
}

interface Props extends FormProps {
  readonly title: string
  /** `Add a shovel` */
  readonly verb: string
  readonly empty: string
  /** What happens when one is deleted, in a sentence. */
  readonly lost: string
  readonly columns: readonly Column<Parameter>[]
}

export function LinkDefinitions(props: Props): VNode | null {
  const { columns, component, empty, lost, title, verb } = props
  const path = may('policymaker') ? listPath(`parameters/${component}`) : undefined
  const { data, error } = useLive<readonly Parameter[]>(path)
  if (path === undefined) return null
  const show = (parameter: Parameter): VNode => <ParameterActs parameter={parameter} lost={lost} />
  return (
    <LinkTable
      title={title}
      items={data}
      error={error}
      empty={empty}
      nameOf={({ name }) => name}
      keyOf={parameterPath}
      columns={[...columns, { field: '', title: 'Change', width: 160, show }]}
      acts={
        <DialogButton label={verb}>{(close) => <AddForm {...props} close={close} />}</DialogButton>
      }
    />
  )
}

/** A column with a part of the value, which has no passwords. */
export function valueColumn(title: string, read: (value: Arguments) => unknown): Column<Parameter> {
  return textColumn(title, ({ value }) => read(Object(JSON.parse(shownValue(value)))))
}

const numberPrefix = 'number:'

function AddForm({ children, close, complete, component }: FormProps & { close(): void }): VNode {
  const add = async (form: FormData): Promise<void> => {
    const [name, vhost] = [textIn(form, 'name'), textIn(form, 'vhost')]
    const others = await request<Parameter[]>(
      'GET',
      `parameters/${pathOf(component, vhost)}?columns=name`,
    )
    // The API would replace it without a word.
    if (others.some((other) => other.name === name))
      throw new Error(`${name} exists already. Change it, or choose another name.`)
    const fields = Object.fromEntries(
      [...form]
        .filter(([key, text]) => key !== 'name' && key !== 'vhost' && text !== '')
        .map(([key, text]) =>
          key.startsWith(numberPrefix)
            ? [key.slice(numberPrefix.length), Number(text)]
            : [key, text],
        ),
    )
    await change('PUT', parameterPath({ component, name, vhost }), {
      value: complete?.(fields, vhost) ?? fields,
    })
    close()
  }
  return (
    <Form verb="Add" act={add}>
      <VhostField />
      <TextField label="Name" name="name" isRequired />
      {children}
    </Form>
  )
}

export function NumberField(props: {
  readonly label: string
  readonly name: string
  readonly hint: string
}): VNode {
  return <TextField {...props} name={numberPrefix + props.name} type="number" min={0} />
}

const ackModes = [
  ['', 'On confirm: nothing is lost'],
  ['on-publish', 'On publish: a failure can lose messages'],
  ['no-ack', 'No ack: fastest, and a failure loses messages'],
] as const

/** What few people change, of shovels and upstreams. */
export function MoreOptions({
  children,
  prefetch,
}: {
  readonly children: ComponentChildren
  readonly prefetch: string
}): VNode {
  return (
    <details class="more">
      <summary>More options</summary>
      <div class="form">
        <SelectField label="Acknowledgement mode" name="ack-mode" options={ackModes} />
        <NumberField
          label="Prefetch count"
          name={prefetch}
          hint="Messages on their way at a time."
        />
        <NumberField
          label="Reconnect delay"
          name="reconnect-delay"
          hint="In seconds; 5 if empty."
        />
        {children}
      </div>
    </details>
  )
}
