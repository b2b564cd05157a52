// What an exchange keeps to deliver it later.

import type { VNode } from 'preact'
import type { DelayedPage } from '../../parts/delayed-messages.tsx'
import { DelayedTable, useDelayed } from '../../parts/delayed-messages.tsx'
import { count } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'

interface Props {
  readonly path: string
  readonly vhost: string
  /** Whether the user may deliver and cancel messages. */
  readonly isOpen: boolean
}

export function DelayedMessages({ isOpen, path, vhost }: Props): VNode {
  const list = useDelayed<DelayedPage & { readonly count: number }>(path)
  return (
    <Section title="Delayed messages" beside={count(list.data?.count)}>
      <DelayedTable list={list} vhost={vhost} mayAct={() => isOpen} />
    </Section>
  )
}
