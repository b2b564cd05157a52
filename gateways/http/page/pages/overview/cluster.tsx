// The nodes of a cluster: which shard groups each leads and holds, and how full it is. A single node has no such section.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { useLive } from '../../api/live.ts'
import { Badge } from '../../parts/badge.tsx'
import type { Column } from '../../parts/columns.ts'
import { MeterBar } from '../../parts/meter.tsx'
import { Name } from '../../parts/name.tsx'
import { bytes, duration } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

interface Member {
  readonly name: string
  readonly running: boolean
  readonly being_drained: boolean
  readonly cluster_groups?: readonly number[]
  readonly cluster_replicas?: readonly number[]
  readonly cluster_replicas_in_sync?: readonly number[]
  readonly cluster_zone?: string
  readonly cluster_problem?: string
  readonly cluster_leaving?: boolean
  readonly cluster_favoured?: boolean
  readonly cluster_move?: { readonly text: string }
  readonly product_version?: string
  readonly mem_used?: number
  readonly mem_limit?: number
  readonly mem_alarm?: boolean
  readonly disk_free?: number
  readonly disk_total?: number
  readonly disk_free_alarm?: boolean
  readonly uptime?: number
}

/** The classes of the styles, and what they mean. */
const shares = { leads: 'leads', holds: 'holds', lags: 'holds, but is not in sync' } as const

export function ClusterSection(): VNode | null {
  const { data = [] } = useLive<readonly Member[]>(may('monitoring') ? 'nodes' : undefined)
  if (data.length < 2) return null
  // The API has the leader first, which would move the rows with each takeover.
  const nodes = data.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  const move = nodes.find((node) => node.cluster_move)?.cluster_move
  return (
    <Section title="Cluster" beside={`${nodes.length} nodes`}>
      {move && (
        <p class="replica-move">
          <Badge tone="quiet">replicas move</Badge> {move.text}
        </p>
      )}
      <Table label="Nodes" items={nodes} columns={columnsFor(nodes)} keyOf={({ name }) => name} />
      <p class="shard-group-legend">
        {Object.entries(shares).map(([share, text]) => (
          <span key={share}>
            <span class={`shard-group ${share}`}>n</span> {text}
          </span>
        ))}
      </p>
    </Section>
  )
}

function columnsFor(nodes: readonly Member[]): Column<Member>[] {
  const length = Math.max(0, ...nodes.flatMap((node) => node.cluster_replicas ?? [])) + 1
  const groups = Array.from({ length }, (_, group) => group)
  const columns: Column<Member>[] = [
    { field: 'name', title: 'Name', width: 180, show: ({ name }) => name },
    {
      field: 'cluster_zone',
      title: 'Zone',
      width: 90,
      show: (node) => node.cluster_zone && <Name text={node.cluster_zone} />,
    },
    { field: 'cluster_problem', title: 'State', width: 120, show: (node) => <State node={node} /> },
    {
      field: 'cluster_replicas',
      title: 'Shard groups',
      width: 24 * length,
      show: (node) => (
        <div class="shard-groups">
          {groups.map((group) => (
            <Group key={group} node={node} group={group} />
          ))}
        </div>
      ),
    },
    {
      field: 'disk_free',
      title: 'Disk',
      width: 100,
      show: ({ disk_free: free = 0, disk_total: total, disk_free_alarm: isBad = false }) =>
        total && <Use value={total - free} max={total} isBad={isBad} />,
    },
    {
      field: 'mem_used',
      title: 'Memory',
      width: 100,
      show: ({ mem_used: used = 0, mem_limit: limit, mem_alarm: isBad = false }) =>
        limit && <Use value={used} max={limit} isBad={isBad} />,
    },
    { field: 'product_version', title: 'Version', width: 90, show: (node) => node.product_version },
    {
      field: 'uptime',
      title: 'Uptime',
      width: 110,
      isNumber: true,
      show: ({ uptime }) => uptime && duration(uptime),
    },
  ]
  const hasZones = nodes.some((node) => node.cluster_zone)
  return columns.filter(({ field }) => hasZones || field !== 'cluster_zone')
}

/** The list of problems has the reason in full. */
function State({ node }: { readonly node: Member }): VNode {
  if (!node.running) return <Badge tone="bad">down</Badge>
  const notes = [
    node.cluster_problem && 'not in sync',
    node.cluster_leaving && 'leaving',
    node.being_drained && 'drained',
    node.cluster_favoured && 'favoured',
  ].filter(Boolean)
  return (
    <Badge tone={notes.length > 0 ? 'warning' : 'good'} title={node.cluster_problem}>
      {notes.join(', ') || 'in sync'}
    </Badge>
  )
}

function Group({ node, group }: { readonly node: Member; readonly group: number }): VNode {
  if (!node.cluster_replicas?.includes(group)) return <span class="shard-group" />
  const held = node.cluster_replicas_in_sync?.includes(group) ? 'holds' : 'lags'
  const share = node.cluster_groups?.includes(group) ? 'leads' : held
  const text = `shard group ${group}: ${shares[share]}`
  return (
    <span class={`shard-group ${share}`} role="img" aria-label={text} title={text}>
      {group}
    </span>
  )
}

function Use(props: Parameters<typeof MeterBar>[0]): VNode {
  const { value, max } = props
  return (
    <div class="use" title={`${bytes(value)} of ${bytes(max)}`}>
      <MeterBar {...props} />
      {Math.round((100 * value) / max)}%
    </div>
  )
}
