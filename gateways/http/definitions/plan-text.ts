// A plan as people read it: a line for each thing that changes, and a sum at the end.

import type { Difference } from './differences.ts'
import type { Plan, PlannedAction } from './plan.ts'

const signs: Readonly<Record<PlannedAction, string>> = {
  add: '+',
  change: '~',
  conflict: '!',
  delete: '-',
}

/** How many things each action is planned for. */
export function countActions({ changes }: Plan): Readonly<Record<PlannedAction, number>> {
  const counts = { add: 0, change: 0, conflict: 0, delete: 0 }
  for (const { action } of changes) counts[action]++
  return counts
}

export function planText(plan: Plan): string {
  const lines = plan.changes.flatMap(({ action, what, differences, queues }) => {
    const note = action === 'conflict' ? ' stays as it is, the file differs:' : ''
    const contents =
      queues === undefined ? '' : ` with all that is in it (durable queues: ${queues})`
    return [`${signs[action]} ${what}${note}${contents}`, ...differences.map(differenceText)]
  })
  const counts = countActions(plan)
  const sum = `Plan: ${counts.add} to add, ${counts.change} to change, ${counts.delete} to delete.`
  const stay = counts.conflict === 0 ? [] : [`${counts.conflict} stay as they are.`]
  return [...lines, '', [sum, ...stay, `${plan.unchanged} are up to date.`].join(' '), ''].join(
    '\n',
  )
}

function differenceText({ field, now, wanted }: Difference): string {
  const [before, after] = [now, wanted].map((value) => JSON.stringify(value) ?? 'none')
  const hint = before === after ? ' (a secret changes or is removed)' : ''
  return `    ${field}: ${before} -> ${after}${hint}`
}
