// The message to try. Its fields keep nothing themselves: they show what the address has.

import type { VNode } from 'preact'
import { useId, useState } from 'preact/hooks'
import { choose } from '../../app/router.ts'
import type { HeaderRow } from '../../app/trial-address.ts'
import {
  defaultExchange,
  headerRowsIn,
  headerRowsText,
  headerTypes,
  triedProperties,
} from '../../app/trial-address.ts'
import { visible } from '../../parts/name.tsx'

interface Props {
  readonly exchanges: readonly string[]
  readonly query: URLSearchParams
  /** Somebody has finished typing. */
  onEnter(): void
}

const rareFields = ['cc', 'bcc', 'bytes', ...triedProperties]

export function TrialForm({ exchanges, onEnter, query }: Props): VNode {
  const chosen = query.get('exchange') ?? ''
  const names = new Set([
    ...exchanges.map((name) => name || defaultExchange),
    ...(chosen ? [chosen] : []),
  ])
  const [isOpened, setOpened] = useState(false)
  const isUsed = rareFields.some((name) => query.has(name))
  return (
    <form
      class="trial"
      onSubmit={(event) => event.preventDefault()}
      onKeyDown={({ key, target }) =>
        key === 'Enter' && target instanceof HTMLInputElement && onEnter()
      }
    >
      <div class="trial-fields">
        <div class="field">
          <label for="trial-exchange">A message to exchange</label>
          <select
            id="trial-exchange"
            value={chosen}
            onChange={(event) => choose({ exchange: event.currentTarget.value })}
          >
            <option value="">Choose one</option>
            {[...names].map((name) => (
              <option key={name} value={name}>
                {name === defaultExchange ? '(default exchange)' : visible(name)}
              </option>
            ))}
          </select>
        </div>
        <Field label="with routing key" name="key" query={query} />
      </div>
      <Headers rows={headerRowsIn(query)} />
      <details
        class="more"
        open={isOpened || isUsed}
        onToggle={(event) => setOpened(event.currentTarget.open)}
      >
        <summary>Further keys, properties and size</summary>
        <div class="trial-fields">
          <Field label="CC, a key in each line" name="cc" query={query} hasLines />
          <Field label="BCC, a key in each line" name="bcc" query={query} hasLines />
          {triedProperties.map((name) => (
            <Field key={name} label={name} name={name} query={query} />
          ))}
          <Field label="Bytes of the body" name="bytes" query={query} />
        </div>
      </details>
    </form>
  )
}

interface FieldProps {
  readonly label: string
  readonly name: string
  readonly query: URLSearchParams
  readonly hasLines?: boolean
}

function Field({ hasLines, label, name, query }: FieldProps): VNode {
  const id = useId()
  const shared = {
    id,
    value: query.get(name) ?? '',
    autocomplete: 'off',
    autocapitalize: 'off',
    spellcheck: false,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      choose({ [name]: currentTarget.value }),
  } as const
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {hasLines ? <textarea rows={2} {...shared} /> : <input {...shared} />}
    </div>
  )
}

function Headers({ rows }: { readonly rows: readonly HeaderRow[] }): VNode {
  const set = (next: readonly HeaderRow[]): void => choose({ headers: headerRowsText(next) })
  return (
    <fieldset class="arguments">
      <legend>and headers</legend>
      {rows.map(([name, value, type], index) => (
        <div key={index} class="argument">
          <input
            aria-label="Name"
            placeholder="name"
            value={name}
            onInput={(event) => set(rows.with(index, [event.currentTarget.value, value, type]))}
          />
          <input
            aria-label="Value"
            placeholder="value"
            value={value}
            onInput={(event) => set(rows.with(index, [name, event.currentTarget.value, type]))}
          />
          <select
            aria-label="Type"
            value={type}
            onChange={(event) => set(rows.with(index, [name, value, event.currentTarget.value]))}
          >
            {headerTypes.map((each) => (
              <option key={each}>{each}</option>
            ))}
          </select>
          <button
            type="button"
            class="button bare"
            aria-label="Leave out the header"
            onClick={() => set(rows.toSpliced(index, 1))}
          >
            ✕
          </button>
        </div>
      ))}
      <button type="button" class="button small" onClick={() => set([...rows, ['', '', 'String']])}>
        Add a header
      </button>
    </fieldset>
  )
}
