// A field for the name of a queue or an exchange: the broker offers names while one types, and it is told
// if there is none of that name.

import type { VNode } from 'preact'
import { useEffect, useId, useState } from 'preact/hooks'
import { pathOf } from '../api/client.ts'
import { useLive } from '../api/live.ts'
import type { Page } from '../api/types.ts'
import { TextField } from './form.tsx'

interface Props {
  readonly label: string
  readonly name: string
  readonly kind: 'queue' | 'exchange'
  readonly vhost: string
  readonly value?: string
  /** What one has to know if there is no such queue or exchange yet. */
  readonly missing?: string
  onText?(text: string): void
}

/** Permissions call the exchange without a name so. */
const defaultExchange = 'amq.default'
const offeredMax = 50
const typingMs = 200

export function ObjectField(props: Props): VNode {
  const { kind, label, missing, name, onText, value = '', vhost } = props
  const id = useId()
  const [text, setText] = useState(value)
  const settled = useSettled(text)
  const query = new URLSearchParams({
    page: '1',
    page_size: String(offeredMax),
    columns: 'name',
    sort: 'name',
    ...(settled === '' ? {} : { name: settled }),
  })
  const { data } = useLive<Page<{ readonly name: string }>>(
    `${kind}s/${pathOf(vhost)}?${query}`,
    30,
  )
  const names = data?.items.map((item) => item.name || defaultExchange) ?? []
  const isAnswered = settled === text && data !== undefined && data.filtered_count <= offeredMax
  const isMissing = isAnswered && !['', defaultExchange, ...names].includes(settled)
  return (
    <>
      <TextField
        label={label}
        name={name}
        value={value}
        list={id}
        onText={(typed) => {
          setText(typed)
          onText?.(typed)
        }}
        isRequired
        hint={isMissing ? `There is no ${kind} ${settled} yet. ${missing ?? ''}` : ''}
      />
      <datalist id={id}>
        {names.map((each) => (
          <option key={each} value={each} />
        ))}
      </datalist>
    </>
  )
}

/** A text once nobody types any more. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingMs)
    return () => clearTimeout(timer)
  }, [text])
  return settled
}
