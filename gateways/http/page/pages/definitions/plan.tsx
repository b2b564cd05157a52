// What an import would change.

import type { VNode } from 'preact'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { Name } from '../../parts/name.tsx'
import { count, counted } from '../../parts/numbers.ts'

type Action = 'add' | 'change' | 'conflict' | 'delete'

interface Difference {
  readonly field: string
  readonly now?: unknown
  readonly wanted: unknown
}

export interface Plan {
  /** The import names it, and is refused if it would do anything else. */
  readonly id: string
  readonly summary: Readonly<Record<Action | 'unchanged', number>>
  readonly changes: readonly {
    readonly action: Action
    /** As `queue 'orders' in vhost '/'`. */
    readonly what: string
    readonly differences: readonly Difference[]
    /** Of a vhost that is deleted: how many durable queues go with it. */
    readonly queues?: number
  }[]
  /** What the file has and nobody can import. */
  readonly warnings: readonly string[]
}

const actions: Readonly<Record<Action, readonly [Tone, string]>> = {
  add: ['good', 'add'],
  change: ['plain', 'change'],
  conflict: ['warning', 'stays'],
  delete: ['bad', 'delete'],
}

const order: readonly Action[] = ['delete', 'conflict', 'change', 'add']

/** More than anybody reads. */
const shownMax = 500

export function PlanView({ plan }: { readonly plan: Plan }): VNode {
  const { summary, warnings } = plan
  // A long list is cut, and must not lose what hurts most.
  const changes = plan.changes.toSorted(
    (one, other) => order.indexOf(one.action) - order.indexOf(other.action),
  )
  const isNothing = changes.length === 0
  return (
    <>
      <p role="status">
        {isNothing && 'Nothing would change: all that the file has is there already.'}
        {!isNothing &&
          `${count(summary.add)} to add, ${count(summary.change)} to change, ` +
            `${count(summary.delete)} to delete. ${count(summary.unchanged)} are up to date.`}
        {summary.conflict > 0 &&
          ` ${count(summary.conflict)} stay as they are: to change, they would have to be deleted first.`}
      </p>
      {warnings.slice(0, shownMax).map((warning) => (
        <p key={warning} class="notice warning">
          <Name text={warning} />
        </p>
      ))}
      {!isNothing && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard.
        <ul class="plan" tabIndex={0} aria-label="Changes">
          {changes.slice(0, shownMax).map(({ action, differences, queues, what }) => (
            <li key={`${action} ${what}`}>
              <Badge tone={actions[action][0]}>{actions[action][1]}</Badge>
              <Name text={what} />
              {queues !== undefined && (
                <span class="quiet">
                  with all that is in it: {counted(queues, 'durable queue')}
                </span>
              )}
              {differences.map((difference) => (
                <span key={difference.field} class="quiet">
                  <Name text={differenceText(difference)} />
                </span>
              ))}
            </li>
          ))}
          {changes.length > shownMax && <li>… and {count(changes.length - shownMax)} more</li>}
        </ul>
      )}
    </>
  )
}

/** The broker gives a line for each fault. */
export function FaultList({ text }: { readonly text: string }): VNode {
  return (
    <div class="form import-plan" role="alert">
      <h3>The file cannot be imported</h3>
      {text.split('\n').map((fault) => (
        <p key={fault} class="notice bad">
          <Name text={fault} />
        </p>
      ))}
    </div>
  )
}

function differenceText({ field, now, wanted }: Difference): string {
  const before = now === undefined ? 'none' : JSON.stringify(now)
  return `${field}: ${before} → ${JSON.stringify(wanted) ?? 'none'}`
}
