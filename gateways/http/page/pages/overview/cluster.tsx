// The nodes of a cluster, each with its role. A single node has no such section.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { useLive } from '../../api/live.ts'
import { Badge } from '../../parts/badge.tsx'
import type { Column } from '../../parts/columns.ts'
import { bytes, duration } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

interface Member {
  readonly name: string
  readonly running: boolean
  readonly being_drained: boolean
  readonly cluster_role: string
  readonly cluster_groups?: readonly number[]
  readonly cluster_problem?: string
  readonly product_version?: string
  readonly mem_used?: number
  readonly uptime?: number
}

const columns: readonly Column<Member>[] = [
  { field: 'name', title: 'Name', width: 180, show: ({ name }) => name },
  { field: 'cluster_role', title: 'State', width: 240, show: (node) => <State node={node} /> },
  { field: 'product_version', title: 'Version', width: 90, show: (node) => node.product_version },
  {
    field: 'mem_used',
    title: 'Memory',
    width: 90,
    isNumber: true,
    show: (node) => node.mem_used && bytes(node.mem_used),
  },
  {
    field: 'uptime',
    title: 'Uptime',
    width: 110,
    isNumber: true,
    show: ({ uptime }) => uptime && duration(uptime),
  },
]

export function ClusterSection(): VNode | null {
  const { data = [] } = useLive<readonly Member[]>(may('monitoring') ? 'nodes' : undefined)
  if (data.length < 2) return null
  return (
    <Section title="Cluster">
      <Table label="Nodes" items={data} columns={columns} keyOf={({ name }) => name} />
    </Section>
  )
}

function State({ node }: { readonly node: Member }): VNode {
  const note = node.cluster_problem ?? (node.being_drained ? 'drained' : undefined)
  const tone = note === undefined ? 'good' : 'warning'
  const groups = node.cluster_groups ?? []
  const leads = groups.some((group) => group > 0) && `leads shard group ${groups.join(', ')}`
  return (
    <>
      <Badge tone={node.running ? tone : 'bad'}>{node.cluster_role}</Badge> {note ?? leads}
    </>
  )
}
