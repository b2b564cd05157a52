// What a queue will get later: what it delays itself, and what exchanges keep for it.

import type { VNode } from 'preact'
import type { Queue } from '../../api/types.ts'
import type { DelayedPage } from '../../parts/delayed-messages.tsx'
import { DelayedTable, useDelayed } from '../../parts/delayed-messages.tsx'
import { Name } from '../../parts/name.tsx'
import { count } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'

interface Delayed extends DelayedPage {
  readonly retries: number
  /** Those that delay messages and lead to the queue. */
  readonly exchanges: readonly {
    readonly name: string
    readonly permissions: { readonly read: boolean; readonly write: boolean }
  }[]
}

export function QueueDelayed({ path, queue }: { queue: Queue; path: string }): VNode | null {
  const list = useDelayed<Delayed>(path)
  const { exchanges = [], retries = 0 } = list.data ?? {}
  if (retries === 0 && exchanges.length === 0) return null
  const closed = exchanges.filter(({ permissions }) => !permissions.read).map(({ name }) => name)
  const mayAct = (exchange: string): boolean =>
    exchanges.some(({ name, permissions }) => name === exchange && permissions.write)
  return (
    <Section
      title="Delayed messages"
      beside={retries > 0 && `${count(retries)} in the queue, but not ready yet`}
    >
      <DelayedTable list={list} vhost={queue.vhost} hasHolders mayAct={mayAct} />
      {closed.length > 0 && (
        <p class="quiet">
          More may wait in <Name text={closed.join(', ')} />, which you may not read.
        </p>
      )}
    </Section>
  )
}
