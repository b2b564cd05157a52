// A section with links or their definitions. All sections of a page have one filter.

import type { ComponentChildren, VNode } from 'preact'
import { choose, route } from '../../app/router.ts'
import { useVhosts } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { count } from '../../parts/numbers.ts'
import { PageHeader, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

interface Props<T> {
  readonly title: string
  readonly items: readonly T[] | undefined
  readonly error: Error | undefined
  /** Those behind the name and the virtual host. */
  readonly columns: readonly Column<T>[]
  readonly empty: string
  readonly acts?: ComponentChildren
  nameOf(item: T): string
  keyOf(item: T): string
}

/** Rows differ in height, since they tell why a link has failed. So the table is cut instead of virtual. */
const shownMax = 50

/** RabbitMQ's address of a single one, such as `dynamic-shovels/%2F/orders`, ends with its name. */
function chosenFilter(): string {
  const { parts, query } = route.value
  return query.get('filter') ?? parts[2] ?? ''
}

export function LinksHeader({ title }: { readonly title: string }): VNode {
  return (
    <PageHeader title={title}>
      <input
        type="search"
        aria-label="Filter by name"
        placeholder="Filter by name"
        value={chosenFilter()}
        onInput={(event) => choose({ filter: event.currentTarget.value })}
      />
    </PageHeader>
  )
}

export function LinkTable<T extends { readonly vhost?: string }>(props: Props<T>): VNode {
  const { acts, columns, empty, error, items, keyOf, nameOf, title } = props
  const filter = chosenFilter().toLowerCase()
  const found = items?.filter((item) => nameOf(item).toLowerCase().includes(filter)) ?? []
  const place = useVhosts().length > 1 ? [textColumn<T>('Virtual host', ({ vhost }) => vhost)] : []
  const isCut = found.length > shownMax
  return (
    <Section
      title={title}
      acts={acts}
      beside={isCut && `${shownMax} of ${count(found.length)}: filter to see the others`}
    >
      <ErrorNotice error={error} />
      {found.length > 0 ? (
        <div class="links">
          <Table
            label={title}
            items={found.slice(0, shownMax)}
            columns={[textColumn('Name', nameOf), ...place, ...columns]}
            keyOf={keyOf}
          />
        </div>
      ) : (
        items !== undefined && (
          <EmptyState title={items.length === 0 ? empty : 'Nothing has such a name.'} />
        )
      )}
    </Section>
  )
}

/** A column of texts. Of a list, each gets a line, and what is undefined is left out. */
export function textColumn<T>(title: string, read: (item: T) => unknown): Column<T> {
  const show = (item: T): VNode[] =>
    [read(item)]
      .flat()
      .filter((line) => line !== undefined)
      .map((line, index) => (
        <div key={index}>
          <Name text={String(line)} />
        </div>
      ))
  return { field: title, title, width: 140, show }
}
