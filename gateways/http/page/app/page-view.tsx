// The page of the address.

import type { VNode } from 'preact'
import { EmptyState } from '../parts/notice.tsx'
import { findPage } from './pages.ts'
import { link, route } from './router.ts'

export function PageView(): VNode {
  const { parts } = route.value
  const found = findPage(parts)
  if (found === undefined) {
    return (
      <EmptyState title="There is no such page.">
        <a href={link()}>Go to the overview</a>
      </EmptyState>
    )
  }
  return <found.page.Page names={found.names} />
}
