// The runtime parameters that define links of one kind.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { useLive } from '../../api/live.ts'
import type { Arguments } from '../../api/types.ts'
import { listPath } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { ParameterActs } from '../parameters/list.tsx'
import type { Parameter } from '../parameters/types.ts'
import { parameterPath, shownValue } from '../parameters/types.ts'
import type { LinkFormProps } from './link-form.tsx'
import { AddForm, ChangeForm } from './link-form.tsx'
import { LinkTable, textColumn } from './link-table.tsx'

interface Props extends LinkFormProps {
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
  const show = (parameter: Parameter): VNode => (
    <ParameterActs
      parameter={parameter}
      lost={lost}
      form={(edited) => <ChangeForm {...props} {...edited} />}
    />
  )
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
        <DialogButton label={verb}>{(close) => <AddForm {...props} onDone={close} />}</DialogButton>
      }
    />
  )
}

/** A column with a part of the value, which has no passwords. */
export function valueColumn(title: string, read: (value: Arguments) => unknown): Column<Parameter> {
  return textColumn(title, ({ value }) => read(Object(JSON.parse(shownValue(value)))))
}
