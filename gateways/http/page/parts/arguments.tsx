// Arguments of queues, exchanges, bindings and consumers: shown, and typed in.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { parseKeepingLongs } from '../../../../shared/exact-json.ts'
import type { Arguments } from '../api/types.ts'
import { Name, visible } from './name.tsx'
import { Facts } from './section.tsx'

/** A value as text, whatever it is. */
export function valueText(value: unknown): string {
  if (value === '') return '(empty)'
  return typeof value === 'string' ? value : JSON.stringify(value)
}

export function ArgumentList({ values }: { readonly values: Arguments }): VNode {
  return (
    <Facts
      facts={Object.entries(values).map(([name, value]) => [
        visible(name),
        <Name key={name} text={valueText(value)} />,
      ])}
    />
  )
}

const types = ['String', 'Number', 'Boolean', 'List or table'] as const

/** Names that are offered, each with the type that its value has. */
export type KnownArguments = Readonly<Record<string, (typeof types)[number]>>

interface FieldProps {
  readonly name: string
  readonly label?: string
  readonly known?: KnownArguments
  /** What the rows have at first. */
  readonly values?: Arguments
}

/** Rows of name, value and type in a form; `argumentsIn` reads them. */
export function ArgumentsField(props: FieldProps): VNode {
  const { known = {}, label = 'Arguments', name, values = {} } = props
  const [given] = useState(Object.entries(values))
  const [rows, setRows] = useState<readonly number[]>([...given.keys()])
  return (
    <fieldset class="arguments">
      <legend>{label}</legend>
      {rows.map((row) => (
        <ArgumentRow
          key={row}
          name={name}
          known={known}
          given={given[row]}
          onRemove={() => setRows(rows.filter((each) => each !== row))}
        />
      ))}
      <datalist id={`${name}-known`}>
        {Object.keys(known).map((each) => (
          <option key={each} value={each} />
        ))}
      </datalist>
      <button
        type="button"
        class="button small"
        onClick={() => setRows([...rows, Math.max(given.length, ...rows) + 1])}
      >
        Add
      </button>
    </fieldset>
  )
}

interface RowProps {
  readonly name: string
  readonly known: KnownArguments
  readonly given: readonly [name: string, value: unknown] | undefined
  onRemove(): void
}

/** The type follows the name, until somebody chooses one. */
function ArgumentRow({ given, known, name, onRemove }: RowProps): VNode {
  const [typed, setTyped] = useState(given?.[0] ?? '')
  const [chosen, setChosen] = useState<string | undefined>(given && typeOf(given[1]))
  const usual = Object.hasOwn(known, typed) ? known[typed] : 'String'
  return (
    <div class="argument">
      <input
        name={`${name}.name`}
        aria-label="Name"
        placeholder="name"
        list={`${name}-known`}
        defaultValue={given?.[0]}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <input
        name={`${name}.value`}
        aria-label="Value"
        placeholder="value"
        defaultValue={given && (given[1] === '' ? '' : valueText(given[1]))}
      />
      <select
        name={`${name}.type`}
        aria-label="Type"
        value={chosen ?? usual}
        onChange={(event) => setChosen(event.currentTarget.value)}
      >
        {types.map((type) => (
          <option key={type}>{type}</option>
        ))}
      </select>
      <button type="button" class="button bare" aria-label="Remove" onClick={onRemove}>
        ✕
      </button>
    </div>
  )
}

/** What was typed in. Throws an error in words for a value that is not of its type. */
export function argumentsIn(fields: FormData, name: string): Arguments {
  const [names, values, kinds] = ['name', 'value', 'type'].map((part) =>
    fields.getAll(`${name}.${part}`).map(String),
  ) as [string[], string[], string[]]
  return Object.fromEntries(
    names.flatMap((each, index) =>
      each === '' ? [] : [[each, parsed(each, values[index] ?? '', kinds[index] ?? '')]],
    ),
  )
}

function parsed(name: string, text: string, type: string): unknown {
  if (type === 'String') return text
  const value = parseJson(text)
  if (value === undefined || value === null || typeOf(value) !== type)
    throw new Error(`The value of ${name} is no ${type.toLowerCase()}.`)
  return value
}

function typeOf(value: unknown): (typeof types)[number] {
  if (typeof value === 'number' || JSON.isRawJSON(value)) return 'Number'
  if (typeof value === 'boolean') return 'Boolean'
  return typeof value === 'string' ? 'String' : 'List or table'
}

function parseJson(text: string): unknown {
  try {
    return parseKeepingLongs(text)
  } catch {
    return undefined
  }
}
