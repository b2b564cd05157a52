// A list of the API as a table. Only the rows in sight are drawn and asked for, however many there are;
// the broker filters and sorts.

import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import type { Live } from '../api/live.ts'
import { useLive } from '../api/live.ts'
import type { Page } from '../api/types.ts'
import { choose } from '../app/router.ts'
import type { Column } from './columns.ts'
import { useColumns } from './columns.ts'
import { listQuery, pagePath, pageSize } from './list-query.ts'
import { ListTools } from './list-tools.tsx'
import { EmptyState, ErrorNotice } from './notice.tsx'
import { useRowWindow } from './row-window.ts'
import { fittedStyle, HeadCell, Widths } from './table.tsx'

interface Props<T> {
  /** What the rows are, in the plural: `queues`. */
  readonly noun: string
  /** The path of the API. It has to give pages. */
  readonly path: string
  /** Further parameters, as `&open=a`. When they change, the rows stay until the new ones are there. */
  readonly parameters?: string
  /** What the API's `search` looks at. Without it, the filter is for names. */
  readonly searchedBy?: string
  readonly columns: readonly Column<T>[]
  keyOf(item: T): string
  /** What is shown while there are none. */
  readonly empty: ComponentChildren
}

/** As in the styles. */
const rowHeight = 34

export function ListTable<T>(props: Props<T>): VNode {
  const { columns, empty, keyOf, noun, parameters = '', path, searchedBy } = props
  const { shown, toggle } = useColumns(noun, columns)
  const { from, scroller, setScroller, to } = useRowWindow(rowHeight)
  const page = Math.floor(from / pageSize) + 1
  const lastPage = Math.floor(to / pageSize) + 1
  const pathOfPage = (number: number): string =>
    pagePath(path, shown, number, searchedBy === undefined ? 'name' : 'search')
  const first = usePage<T>(pathOfPage(page), parameters)
  const total = first.data?.filtered_count
  const hasNext = lastPage > page && total !== undefined && total > page * pageSize
  const second = usePage<T>(hasNext ? pathOfPage(page + 1) : undefined, parameters)
  const latest = useRef<{ path: string; total: number }>({ path, total: 0 })
  if (total !== undefined) latest.current = { path, total }
  const rowCount = total ?? (latest.current.path === path ? latest.current.total : 0)

  // The list has become shorter than where one was.
  const isBeyond = first.error?.code === 'page_out_of_range'
  const { filter, isRegex, isReversed, sort } = listQuery()
  // Another list begins at its top.
  useEffect(() => scroller?.scrollTo({ top: 0 }), [filter, isBeyond, isRegex, isReversed, sort])

  if (first.data?.total_count === 0) return <>{empty}</>
  const itemAt = (index: number): T | undefined => {
    const source = Math.floor(index / pageSize) + 1 === page ? first : second
    return source.data?.items[index % pageSize]
  }
  return (
    <div class="list">
      <ListTools
        noun={noun}
        searchedBy={searchedBy}
        page={first.data}
        columns={columns}
        shown={shown}
        toggle={toggle}
      />
      <ErrorNotice error={isBeyond ? undefined : first.error} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard. */}
      <section class="scroller" ref={setScroller} tabIndex={0} aria-label={noun}>
        <table class="rows" aria-rowcount={rowCount + 1} style={fittedStyle(shown)}>
          <Widths columns={shown} />
          <thead>
            <tr>
              {shown.map((column) => (
                <HeadCell key={column.title} column={column} isSorted />
              ))}
            </tr>
          </thead>
          <tbody>
            <Gap rows={Math.min(from, rowCount)} width={shown.length} />
            {range(from, Math.min(to, rowCount)).map((index) => (
              <Row key={index} index={index} item={itemAt(index)} columns={shown} keyOf={keyOf} />
            ))}
            <Gap rows={Math.max(0, rowCount - to)} width={shown.length} />
          </tbody>
        </table>
        {total === 0 && <NoMatch noun={noun} filter={filter} />}
      </section>
    </div>
  )
}

function usePage<T>(path: string | undefined, parameters: string): Live<Page<T>> {
  const { data, error } = useLive<Page<T>>(path && path + parameters)
  const latest = useRef({ path, data })
  if (data !== undefined || latest.current.path !== path || error !== undefined)
    latest.current = { path, data }
  return { data: latest.current.data, error }
}

/** Stands for rows that are not drawn. */
function Gap({ rows, width }: { readonly rows: number; readonly width: number }): VNode | null {
  if (rows === 0) return null
  return (
    <tr class="gap">
      <td colSpan={width} style={{ height: `${rows * rowHeight}px` }} />
    </tr>
  )
}

interface RowProps<T> {
  readonly index: number
  readonly item: T | undefined
  readonly columns: readonly Column<T>[]
  keyOf(item: T): string
}

/** While one scrolls, most rows stay as they are, and are not drawn again. */
function Row<T>({ columns, index, item, keyOf }: RowProps<T>): VNode {
  return useMemo(() => {
    if (item === undefined) {
      return (
        <tr aria-rowindex={index + 2}>
          <td colSpan={columns.length}>
            <span class="coming" />
          </td>
        </tr>
      )
    }
    return (
      <tr key={keyOf(item)} aria-rowindex={index + 2}>
        {columns.map((column) => (
          <td key={column.title} class={column.isNumber ? 'number' : ''}>
            {column.show(item)}
          </td>
        ))}
      </tr>
    )
  }, [item, index, ...columns])
}

function NoMatch({ filter, noun }: { readonly filter: string; readonly noun: string }): VNode {
  return (
    <EmptyState title={`None of the ${noun} match “${filter}”.`}>
      <button type="button" class="button" onClick={() => choose({ filter: '', regex: '' })}>
        Show all {noun}
      </button>
    </EmptyState>
  )
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index)
}
