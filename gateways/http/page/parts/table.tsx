// A table of a few rows that are all there, such as the consumers of a queue. For lists of the API there is
// ListTable.

import type { VNode } from 'preact'
import type { Column } from './columns.ts'
import { listQuery, sortBy } from './list-query.ts'

interface Props<T> {
  /** For those who cannot see it. */
  readonly label: string
  readonly items: readonly T[]
  readonly columns: readonly Column<T>[]
  /** The columns have their widths, and longer texts are cut: for tables that would be wider than the page. */
  readonly isFitted?: boolean
  keyOf(item: T): string
}

export function Table<T>({ columns, isFitted = false, items, keyOf, label }: Props<T>): VNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard.
    <section class="scroller" tabIndex={0} aria-label={label}>
      <table class="rows short" style={isFitted ? fittedStyle(columns) : {}}>
        {isFitted && <Widths columns={columns} />}
        <thead>
          <tr>
            {columns.map((column) => (
              <HeadCell key={column.title} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {items.map((item) => (
            <tr key={keyOf(item)}>
              {columns.map((column) => (
                <td key={column.title} class={column.isNumber ? 'number' : ''}>
                  {column.show(item)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

export function fittedStyle<T>(columns: readonly Column<T>[]): Record<string, string> {
  return {
    tableLayout: 'fixed',
    minWidth: `${columns.reduce((sum, { width }) => sum + width, 0)}px`,
  }
}

export function Widths<T>({ columns }: { readonly columns: readonly Column<T>[] }): VNode {
  return (
    <colgroup>
      {columns.map(({ title, width }, index) => (
        <col key={title} style={index === 0 ? {} : { width: `${width}px` }} />
      ))}
    </colgroup>
  )
}

interface HeadProps<T> {
  readonly column: Column<T>
  /** Whether the list can be sorted by it. */
  readonly isSorted?: boolean
}

export function HeadCell<T>({ column, isSorted = false }: HeadProps<T>): VNode {
  const { field, isNumber, isUnsorted, title } = column
  const style = isNumber ? 'number' : ''
  if (!isSorted || isUnsorted) {
    return (
      <th scope="col" class={style}>
        {title}
      </th>
    )
  }
  const { isReversed, sort } = listQuery()
  const direction = sort !== field ? 'none' : isReversed ? 'descending' : 'ascending'
  return (
    <th scope="col" class={style} aria-sort={direction}>
      <button type="button" onClick={() => sortBy(column)}>
        {title}
      </button>
    </th>
  )
}
