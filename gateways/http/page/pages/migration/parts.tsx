// What the plan and the status of a migration are shown with.

import type { VNode } from 'preact'
import type { Column } from '../../parts/columns.ts'
import { Name, visible } from '../../parts/name.tsx'
import { count } from '../../parts/numbers.ts'

export function nameColumn<K extends string>(
  field: K,
  title: string,
): Column<Readonly<Record<K, string>>> {
  return { field, title, width: 140, isUnsorted: true, show: (item) => <Name text={item[field]} /> }
}

export function countColumn<K extends string>(
  field: K,
  title: string,
  text: (value: number) => string = count,
): Column<Readonly<Record<K, number | null>>> {
  const show = ({ [field]: value }: Readonly<Record<K, number | null>>): string =>
    value === null ? 'unknown' : text(value)
  return { field, title, width: 110, isNumber: true, isUnsorted: true, show }
}

interface SentencesProps {
  readonly title: string
  readonly lines: readonly string[]
  readonly tone?: 'bad' | 'warning'
}

/** Shows nothing without lines. */
export function Sentences({ lines, title, tone }: SentencesProps): VNode | null {
  if (lines.length === 0) return null
  return (
    <div class={tone === undefined ? 'sentences' : `sentences notice ${tone}`}>
      <h3>{title}</h3>
      <ul>
        {lines.map((line) => (
          <li key={line}>{visible(line)}</li>
        ))}
      </ul>
    </div>
  )
}
