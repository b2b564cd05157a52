// Shows retained messages as a tree of topics, of which some branches are open.

import type { Gradual } from '../../../shared/gradual.ts'
import type { RetainedSummary } from '../../host/mqtt-state.ts'

export interface TopicRow {
  readonly topic: string
  /** How many rows are above it in the tree. */
  readonly depth: number
  readonly isOpen: boolean
  hasMessage: boolean
  /** Messages further down. */
  below: number
  /** Of its own message and those below. */
  storedBytes: number
}

/** The first levels, each followed by what is below it if it is `open`. `messages` are in that order too. */
export function* treeRows(
  messages: readonly RetainedSummary[],
  open: ReadonlySet<string>,
): Gradual<TopicRow[]> {
  const rows: TopicRow[] = []
  /** The rows of the last message, from the top. */
  const branch: TopicRow[] = []
  for (const { storedBytes, topic } of messages) {
    for (let depth = 0, slash = -1; ; depth++) {
      slash = topic.indexOf('/', slash + 1)
      const upToHere = slash < 0 ? topic : topic.slice(0, slash)
      let row = branch[depth]
      if (row?.topic !== upToHere) {
        row = {
          topic: upToHere,
          depth,
          isOpen: open.has(upToHere),
          hasMessage: false,
          below: 0,
          storedBytes: 0,
        }
        branch.length = depth
        branch.push(row)
        rows.push(row)
      }
      row.storedBytes += storedBytes
      if (slash < 0) row.hasMessage = true
      else row.below++
      if (slash < 0 || !row.isOpen) break
    }
    yield
  }
  return rows
}

/** A message by itself, as a search finds it. */
export function loneRow({ storedBytes, topic }: RetainedSummary): TopicRow {
  return { topic, depth: 0, isOpen: false, hasMessage: true, below: 0, storedBytes }
}
