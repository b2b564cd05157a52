// What a policy applies to, or would apply to while one writes it. The broker says so.

import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import type { Live } from '../../api/live.ts'
import { useLive } from '../../api/live.ts'
import type { Page } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import { Name, visible } from '../../parts/name.tsx'
import { count, counted } from '../../parts/numbers.ts'
import { useSettled } from '../../parts/object-field.tsx'
import type { Policy, PolicyKind } from './types.ts'

interface Props {
  readonly kind: PolicyKind
  readonly policy: Pick<Policy, 'vhost' | 'name' | 'apply-to'>
  /** What a form has at the moment; undefined: the policy as it is set. */
  readonly draft?: Pick<Policy, 'pattern' | 'priority'> & { readonly keys: readonly string[] }
}

interface Match {
  readonly name: string
  readonly kind: 'queue' | 'exchange'
  /** Why it does not get the policy. */
  readonly reason: string | null
}

interface Matches extends Live<Page<Match>> {
  readonly page: number
  readonly pageCount: number
  turnTo(page: number): void
}

export function PolicyMatches({ draft, kind, policy }: Props): VNode | null {
  const { 'apply-to': applied, name, vhost } = policy
  const query = new URLSearchParams({
    policy: name,
    operator: String(kind === 'operator-policies'),
    ...(draft && {
      pattern: draft.pattern,
      'apply-to': applied,
      priority: String(draft.priority),
      keys: draft.keys.join(','),
    }),
  })
  const path = useSettled(`policy-matches/${pathOf(vhost)}?${query}`)
  // A form needs its room for the fields.
  const size = draft === undefined ? 30 : 8
  const getting = useMatches(`${path}&applies=true`, size)
  const others = useMatches(getting.error ? undefined : `${path}&applies=false`, size)
  const total = getting.data?.total_count
  const left = others.data?.total_count ?? 0
  // A link would leave the form.
  const linkedIn = draft === undefined ? vhost : undefined
  const noun = applied === 'all' ? 'object' : applied === 'exchanges' ? 'exchange' : 'queue'
  return (
    <div class="matches">
      <p role="status">
        {getting.error
          ? visible(getting.error.message)
          : summaryOf(total, noun, draft === undefined)}
      </p>
      <MatchList matches={getting} linkedIn={linkedIn} />
      {left > 0 && (
        <details>
          <summary>
            {left === 1 ? 'One more matches, but does' : `${count(left)} more match, but do`} not
            get it.
          </summary>
          <MatchList matches={others} linkedIn={linkedIn} />
        </details>
      )}
    </div>
  )
}

function summaryOf(total: number | undefined, noun: string, isSet: boolean): string {
  if (total === undefined) return '…'
  if (total === 0) return `Nothing that is there now ${isSet ? 'has' : 'would get'} this policy.`
  return `${isSet ? 'Applies' : 'Would apply'} to ${counted(total, noun)}.`
}

/** Another list begins with its first page, and so does one that has become too short. */
function useMatches(path: string | undefined, pageSize: number): Matches {
  const [turned, setTurned] = useState({ path, page: 1 })
  const page = turned.path === path ? turned.page : 1
  const turnTo = (to: number): void => setTurned({ path, page: to })
  const live = useLive<Page<Match>>(path && `${path}&page=${page}&page_size=${pageSize}`)
  if (live.error?.code === 'page_out_of_range') turnTo(1)
  // The last answer stays until the next one comes, so that fields and buttons do not jump.
  const last = useRef(live.data)
  if (live.data !== undefined || live.error !== undefined || !path) last.current = live.data
  const data = last.current
  const pageCount = Math.ceil((data?.total_count ?? 0) / pageSize)
  return { data, error: live.error, page, pageCount, turnTo }
}

interface ListProps {
  readonly matches: Matches
  /** The virtual host in which names lead to their pages; undefined: they are no links. */
  readonly linkedIn: string | undefined
}

function MatchList({ linkedIn, matches }: ListProps): VNode | null {
  const { data, page, pageCount, turnTo } = matches
  if (data === undefined || data.total_count === 0) return null
  const turner = (label: string, to: number): VNode => (
    <button
      type="button"
      class="button small"
      disabled={to < 1 || to > pageCount}
      onClick={() => turnTo(to)}
    >
      {label}
    </button>
  )
  return (
    <>
      <ul>
        {data.items.map(({ kind, name, reason }) => (
          <li key={`${kind} ${name}`}>
            {linkedIn === undefined ? (
              <Name text={name} />
            ) : (
              <a href={link(`${kind}s`, linkedIn, name)}>
                <Name text={name} />
              </a>
            )}
            {reason !== null && <span class="quiet"> ({visible(reason)})</span>}
          </li>
        ))}
      </ul>
      {pageCount > 1 && (
        <p class="pager">
          {turner('Previous', page - 1)}
          <span>
            Page {count(page)} of {count(pageCount)}
          </span>
          {turner('Next', page + 1)}
        </p>
      )}
    </>
  )
}
