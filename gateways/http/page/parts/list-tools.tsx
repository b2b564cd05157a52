// What stands above a list: its filter, how many there are, and the choice of columns.

import type { VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import type { Page } from '../api/types.ts'
import { choose } from '../app/router.ts'
import type { Column } from './columns.ts'
import { listQuery } from './list-query.ts'
import { Menu } from './menu.tsx'
import { count } from './numbers.ts'

interface Props<T> {
  readonly noun: string
  readonly searchedBy?: string | undefined
  readonly page: Page<T> | undefined
  readonly columns: readonly Column<T>[]
  readonly shown: readonly Column<T>[]
  toggle(column: Column<T>): void
}

/** Until somebody has typed on. */
const typingMs = 200

export function ListTools<T>({
  columns,
  noun,
  page,
  searchedBy = 'name',
  shown,
  toggle,
}: Props<T>): VNode {
  const { filter, isRegex } = listQuery()
  const timer = useRef(0)
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => {
    // The address was changed by something else.
    const field = input.current
    if (field !== null && document.activeElement !== field) field.value = filter
  }, [filter])
  // A filter that is still to be applied must not reach the next page.
  useLayoutEffect(() => () => clearTimeout(timer.current), [])
  return (
    <div class="list-tools">
      <search>
        <input
          ref={input}
          type="search"
          class="filter"
          aria-label={`Filter ${noun} by ${searchedBy}`}
          placeholder={`Filter by ${searchedBy}`}
          defaultValue={filter}
          spellcheck={false}
          onInput={({ currentTarget }) => {
            clearTimeout(timer.current)
            timer.current = setTimeout(() => choose({ filter: currentTarget.value }), typingMs)
          }}
        />
        <button
          type="button"
          class="button"
          aria-pressed={isRegex}
          title="Take the filter for a regular expression"
          onClick={() => choose({ regex: isRegex ? '' : 'yes' })}
        >
          .*
        </button>
      </search>
      <span class="list-count" role="status">
        {countText(page, noun)}
      </span>
      <Menu label="Columns">
        {columns.slice(1).map((column) => (
          <label key={column.title} class="check">
            <input
              type="checkbox"
              checked={shown.includes(column)}
              onChange={() => toggle(column)}
            />
            {column.title}
          </label>
        ))}
      </Menu>
    </div>
  )
}

function countText<T>(page: Page<T> | undefined, noun: string): string {
  if (page === undefined) return ''
  const { filtered_count: found, total_count: all } = page
  const text = found === all ? count(all) : `${count(found)} of ${count(all)}`
  return `${text} ${all === 1 ? noun.replace(/s$/, '') : noun}`
}
