// How much of each limit is used.

import type { VNode } from 'preact'
import { useLive } from '../../api/live.ts'
import { Badge } from '../../parts/badge.tsx'
import { count } from '../../parts/numbers.ts'
import { Facts, Section } from '../../parts/section.tsx'

interface LimitUse {
  /** The virtual host or the user. */
  readonly owner: string
  readonly name: string
  readonly max: number
  readonly used: number
  /** How often it has refused lately. */
  readonly refused: number
}

/** Shows a limit, with its use if the broker tells one. */
export type ShowLimit = (owner: string, name: string, max: number | undefined) => VNode | string

/** For the limits of one virtual host or user, or of all. */
export function useShowLimit(scope: 'vhost' | 'user', only?: string): ShowLimit {
  const query = new URLSearchParams({ scope, ...(only !== undefined && { owner: only }) })
  const { data = [] } = useLive<readonly LimitUse[]>(`limits?${query}`)
  const uses = new Map(data.map((use) => [`${use.name} ${use.owner}`, use]))
  return (owner, name, max) => {
    if (max === undefined || max < 0) return 'no limit'
    const use = uses.get(`${name} ${owner}`)
    return use === undefined ? count(max) : <Use use={use} />
  }
}

/** Nothing for those who may not see them, and if there are none. */
export function NodeLimits(): VNode | null {
  const { data = [] } = useLive<readonly LimitUse[]>('limits?scope=node')
  if (data.length === 0) return null
  return (
    <Section title="Limits of the node" beside="These are settings of its configuration.">
      <Facts facts={data.map((use) => [use.name, <Use key={use.name} use={use} />])} />
    </Section>
  )
}

function Use({ use: { max, refused, used } }: { readonly use: LimitUse }): VNode {
  const text = `${count(used)} of ${count(max)}`
  if (refused > 0) return <Badge tone="bad">{`${text}, ${count(refused)} refused`}</Badge>
  return used >= max ? <Badge tone="warning">{text}</Badge> : <span>{text}</span>
}
