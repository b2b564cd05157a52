// What the picture marks of a tried message's way.

import type { RouteStep } from '../../api/routes.ts'

export interface Taken {
  /** The ids of nodes, which are shown in any case. */
  readonly nodes: ReadonlySet<string>
  /** Each as `lineKey` gives it. */
  readonly lines: ReadonlySet<string>
}

/** Further steps are only listed. */
const markedMax = 100

export function lineKey(from: string, to: string): string {
  return JSON.stringify([from, to])
}

export function takenBy(steps: readonly RouteStep[]): Taken {
  const nodes = new Set<string>()
  const lines = new Set<string>()
  for (const step of steps.slice(0, markedMax)) {
    if (step.type !== 'queue' && step.type !== 'exchange') continue
    const before = steps[step.from ?? -1]
    // Dead letters through the default exchange are drawn from queue to queue.
    const from =
      before?.by === 'dead_letter' && before.name === '' ? steps[before.from ?? -1] : before
    if (step.by !== 'dead_letter' || step.name !== '') nodes.add(idOf(step))
    if (from !== undefined) lines.add(lineKey(idOf(from), idOf(step)))
  }
  return { nodes, lines }
}

function idOf({ name, type }: RouteStep): string {
  return `${type === 'queue' ? 'q' : 'e'}:${name}`
}
