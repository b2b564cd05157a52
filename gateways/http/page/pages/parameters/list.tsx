// Runtime parameters: those of virtual hosts, which belong to a component, and global ones.

import type { VNode } from 'preact'
import { change, useLive } from '../../api/live.ts'
import type { Column } from '../../parts/columns.ts'
import { Current } from '../../parts/current.tsx'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { PageHeader, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { ParameterForm } from './parameter-form.tsx'
import type { Parameter } from './types.ts'
import { parameterPath, shownValue } from './types.ts'

const shared: readonly Column<Parameter>[] = [
  { field: 'name', title: 'Name', width: 180, show: ({ name }) => <Name text={name} /> },
  {
    field: 'value',
    title: 'Value',
    width: 300,
    show: ({ value }) => (
      <span class="pattern">
        <Name text={shownValue(value)} />
      </span>
    ),
  },
  {
    field: '',
    title: 'Change',
    width: 160,
    show: (parameter) => <ParameterActs parameter={parameter} />,
  },
]

const inVhosts: readonly Column<Parameter>[] = [
  {
    field: 'vhost',
    title: 'Virtual host',
    width: 140,
    show: ({ vhost = '' }) => <Name text={vhost} />,
  },
  {
    field: 'component',
    title: 'Component',
    width: 140,
    show: ({ component = '' }) => <Name text={component} />,
  },
  ...shared,
]

export function ParametersPage(): VNode {
  return (
    <>
      <PageHeader title="Parameters" />
      <ParameterList
        title="Runtime parameters"
        path="parameters"
        columns={inVhosts}
        verb="Add a parameter"
      />
      <ParameterList
        title="Global parameters"
        path="global-parameters"
        columns={shared}
        verb="Add a global parameter"
        isGlobal
      />
    </>
  )
}

interface ListProps {
  readonly title: string
  readonly path: string
  readonly columns: readonly Column<Parameter>[]
  readonly verb: string
  readonly isGlobal?: boolean
}

function ParameterList({ columns, isGlobal = false, path, title, verb }: ListProps): VNode {
  const { data, error } = useLive<readonly Parameter[]>(path)
  return (
    <Section
      title={title}
      acts={
        <DialogButton label={verb}>
          {(close) => <ParameterForm isGlobal={isGlobal} onDone={close} />}
        </DialogButton>
      }
    >
      <ErrorNotice error={error} />
      {data?.length === 0 && <EmptyState title="There are none." />}
      {data !== undefined && data.length > 0 && (
        <Table label={title} items={data} columns={columns} keyOf={parameterPath} />
      )}
    </Section>
  )
}

type FormOf = (props: { readonly parameter: Parameter; onDone(): void }) => VNode

/** The parameter is read once, and without its secrets whatever lists show. */
function ChangeForm({
  form,
  onDone,
  path,
}: {
  readonly form: FormOf
  readonly path: string
  onDone(): void
}): VNode {
  return (
    <Current<Parameter> path={`${path}?secrets=masked`}>
      {(parameter) => form({ parameter, onDone })}
    </Current>
  )
}

/** These have pages of their own. */
const elsewhere = ['operator_policy', 'vhost-limits']

export function ParameterActs({
  form = (props) => <ParameterForm {...props} />,
  lost = 'Its value will be lost.',
  parameter,
}: {
  readonly parameter: Parameter
  readonly lost?: string
  /** The form that changes it, if that is not the one with JSON. */
  readonly form?: FormOf
}): VNode | null {
  const { component, name } = parameter
  if (component !== undefined && elsewhere.includes(component)) return null
  return (
    <span class="badges">
      <DialogButton label="Change" title={`Change ${name}`}>
        {(close) => <ChangeForm form={form} path={parameterPath(parameter)} onDone={close} />}
      </DialogButton>
      <ConfirmButton
        verb="Delete"
        question={`Delete ${component ?? 'the parameter'} ${name}?`}
        act={() => change('DELETE', parameterPath(parameter))}
      >
        <p>{lost}</p>
      </ConfirmButton>
    </span>
  )
}
