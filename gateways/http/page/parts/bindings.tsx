// The bindings that lead to a queue or an exchange, or away from one: to add and to remove.

import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../api/client.ts'
import { change, useLive } from '../api/live.ts'
import type { Binding, Page } from '../api/types.ts'
import { link } from '../app/router.ts'
import { ArgumentsField, argumentsIn, valueText } from './arguments.tsx'
import type { Column } from './columns.ts'
import { ConfirmForm, DialogButton } from './dialog.tsx'
import { Form, SelectField, TextField, textIn } from './form.tsx'
import { KnownNameField } from './known-name-field.tsx'
import { Name } from './name.tsx'
import { ErrorNotice } from './notice.tsx'
import { count } from './numbers.ts'
import { Section } from './section.tsx'
import { Table } from './table.tsx'

type Kind = Binding['destination_type']

interface Props {
  readonly title: string
  /** Where the API lists them. */
  readonly path: string
  /** What they have in common. */
  readonly end: {
    readonly kind: Kind
    readonly vhost: string
    /** Empty: the default exchange, whose bindings nobody can change. */
    readonly name: string
    /** Whether they lead away from it. */
    readonly isSource: boolean
  }
  /** Whether the user may add and remove them, as far as this end goes. */
  readonly isOpen: boolean
  /** What is shown while there are none. */
  readonly empty: ComponentChildren
}

/** The most that the API gives at once. */
const shownMax = 500

export function Bindings({ empty, end, isOpen, path, title }: Props): VNode {
  const { data, error } = useLive<Page<Binding>>(`${path}?page=1&page_size=${shownMax}`)
  const total = data?.total_count ?? 0
  return (
    <Section
      title={title}
      beside={total > shownMax ? `${count(total)}, the first ${shownMax} are shown` : count(total)}
      acts={
        isOpen &&
        end.name !== '' && (
          <DialogButton label="Add a binding">
            {(close) => <NewBinding end={end} onDone={close} />}
          </DialogButton>
        )
      }
    >
      <ErrorNotice error={error} />
      {data !== undefined && total === 0 && empty}
      {data !== undefined && total > 0 && (
        <Table
          label={title}
          items={data.items}
          columns={[end.isSource ? destination : source, ...columns, ...(isOpen ? [removal] : [])]}
          keyOf={(binding) =>
            [binding.source, binding.destination_type, binding.destination, binding.properties_key]
              .map(encodeURIComponent)
              .join('/')
          }
        />
      )}
    </Section>
  )
}

const source: Column<Binding> = {
  field: 'source',
  title: 'From exchange',
  width: 200,
  show: ({ source: name, vhost }) => (
    <a href={link('exchanges', vhost, name === '' ? 'amq.default' : name)}>
      {name === '' ? '(default exchange)' : <Name text={name} />}
    </a>
  ),
}

const destination: Column<Binding> = {
  field: 'destination',
  title: 'To',
  width: 200,
  show: ({ destination: name, destination_type: kind, vhost }) => (
    <>
      <span class="quiet">{kind}</span>{' '}
      <a href={link(`${kind}s`, vhost, name)}>
        <Name text={name} />
      </a>
    </>
  ),
}

const columns: readonly Column<Binding>[] = [
  {
    field: 'routing_key',
    title: 'Routing key',
    width: 200,
    show: (binding) => <Name text={binding.routing_key} />,
  },
  {
    field: 'arguments',
    title: 'Arguments',
    width: 200,
    show: (binding) => <Name text={argumentsText(binding)} />,
  },
]

const removal: Column<Binding> = {
  field: '',
  title: 'Remove',
  width: 90,
  show: (binding) => <UnbindButton binding={binding} />,
}

export function UnbindButton({
  binding,
  label = 'Remove',
}: {
  readonly binding: Binding
  readonly label?: string
}): VNode | null {
  // Every queue is bound to the default exchange, for good.
  if (binding.source === '') return null
  return (
    <DialogButton label={label} title="Remove this binding?" tone="bad">
      {(close) => <UnbindForm binding={binding} close={close} />}
    </DialogButton>
  )
}

function UnbindForm({ binding, close }: { readonly binding: Binding; close(): void }): VNode {
  // The list goes on changing behind the dialog.
  const [shown] = useState(binding)
  const {
    destination: to,
    destination_type: kind,
    mark,
    properties_key: key,
    source: from,
    vhost,
  } = shown
  const path = `${pathBetween(vhost, from, kind, to)}/${pathOf(key)}?mark=${mark}`
  const args = argumentsText(shown)
  return (
    <ConfirmForm verb="Remove" act={() => change('DELETE', path).then(close)}>
      <p>
        Messages to <Name text={from} /> with the routing key <Name text={shown.routing_key} />
        {args !== '' && (
          <>
            {' '}
            and the arguments <Name text={args} />
          </>
        )}{' '}
        will no longer come to <Name text={to} /> this way.
      </p>
    </ConfirmForm>
  )
}

function argumentsText(binding: Binding): string {
  return Object.entries(binding.arguments)
    .map(([key, value]) => `${key}: ${valueText(value)}`)
    .join(', ')
}

function pathBetween(vhost: string, from: string, kind: Kind, to: string): string {
  return `bindings/${pathOf(vhost, 'e', from, kind === 'queue' ? 'q' : 'e', to)}`
}

const kinds = [
  ['queue', 'A queue or stream'],
  ['exchange', 'Another exchange'],
] as const

function NewBinding({ end, onDone }: Pick<Props, 'end'> & { onDone(): void }): VNode {
  const { isSource, name, vhost } = end
  const [otherKind, setOtherKind] = useState<Kind>('queue')
  const bind = async (fields: FormData): Promise<void> => {
    const other = textIn(fields, 'other')
    const path = isSource
      ? pathBetween(vhost, name, otherKind, other)
      : pathBetween(vhost, other, end.kind, name)
    await change('POST', path, {
      routing_key: textIn(fields, 'routing_key'),
      arguments: argumentsIn(fields, 'arguments'),
    })
    onDone()
  }
  return (
    <Form verb="Add the binding" act={bind}>
      {isSource && (
        <SelectField
          label="To"
          name="kind"
          options={kinds}
          onChoice={(kind) => setOtherKind(kind as Kind)}
        />
      )}
      {isSource ? (
        <KnownNameField
          key={otherKind}
          label={otherKind === 'queue' ? 'Name of the queue' : 'Name of the exchange'}
          name="other"
          noun={`${otherKind}s`}
          vhost={vhost}
        />
      ) : (
        <KnownNameField label="From exchange" name="other" noun="exchanges" vhost={vhost} />
      )}
      <TextField label="Routing key" name="routing_key" />
      <ArgumentsField name="arguments" />
    </Form>
  )
}
