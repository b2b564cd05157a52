// The columns of tables: what they show, and which of them somebody wants to see.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'

export interface Column<T> {
  /** The path of the API's field that it shows and is sorted by: `message_stats.publish_details.rate`. */
  readonly field: string
  readonly title: string
  /** In pixels. The first column takes what is left, but at least this. */
  readonly width: number
  readonly isNumber?: boolean
  /** Only shown if somebody chooses it. */
  readonly isExtra?: boolean
  /** The API cannot sort by it. */
  readonly isUnsorted?: boolean
  /** Further fields that `show` needs. */
  readonly needs?: readonly string[]
  show(item: T): ComponentChildren
}

/** As in the styles. */
const phone = matchMedia('(max-width: 760px)')

/** What is chosen here is remembered by the browser. */
export function useColumns<T>(
  table: string,
  columns: readonly Column<T>[],
): { shown: readonly Column<T>[]; toggle(column: Column<T>): void } {
  const key = `warren.columns.${table}`
  const [titles, setTitles] = useState<readonly string[]>(
    () => storedTitles(key) ?? columns.filter(({ isExtra }) => !isExtra).map(({ title }) => title),
  )
  const toggle = ({ title }: Column<T>): void => {
    const next = titles.includes(title)
      ? titles.filter((each) => each !== title)
      : [...titles, title]
    localStorage.setItem(key, JSON.stringify(next))
    setTitles(next)
  }
  // The first one names the row.
  const shown = columns.filter(({ title }, index) => index === 0 || titles.includes(title))
  // A phone has room for two more, and numbers tell the most.
  const rankOf = (column: Column<T>): number => (column === columns[0] || column.isNumber ? 0 : 1)
  if (phone.matches) shown.sort((one, other) => rankOf(one) - rankOf(other))
  return { shown, toggle }
}

function storedTitles(key: string): readonly string[] | undefined {
  const text = localStorage.getItem(key)
  return text === null ? undefined : JSON.parse(text)
}
