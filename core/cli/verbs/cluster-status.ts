// The table of `warren cluster status`.

import type { Item } from '../client/api.ts'
import { isItem } from '../client/api.ts'
import type { Listing } from '../output/result.ts'
import { numberAt, sizeText } from './overview.ts'

const columns = [
  'name',
  'role',
  'groups',
  'holds',
  'zone',
  'disk',
  'drained',
  'lag',
  'pid',
  'problem',
  'note',
]
/** These are left out if they say nothing about any node. */
const rareColumns = ['groups', 'holds', 'zone', 'note']

export function statusOf(nodes: readonly Item[]): Listing {
  const move = moveAmong(nodes)
  const members = nodes.map(
    (node): Item => ({
      name: node['name'],
      role: node['cluster_role'] ?? 'single node',
      groups: groupsIn(node, 'cluster_groups').join(','),
      holds: groupsIn(node, 'cluster_replicas').join(','),
      zone: node['cluster_zone'],
      disk: diskText(node),
      drained: node['being_drained'],
      lag: node['replication_lag'],
      pid: node['os_pid'],
      problem: node['cluster_problem'],
      note: notesOn(node, move),
    }),
  )
  const waiting = nodes.flatMap((node) => node['cluster_waiting_nodes'] ?? [])
  return {
    columns: columns.filter(
      (name) => !rareColumns.includes(name) || members.some((row) => row[name]),
    ),
    rows: [...members, ...waiting.map((name) => ({ name, role: 'waits to join' }))],
  }
}

export function groupsIn(node: Item, field: string): readonly number[] {
  return (node[field] as readonly number[] | undefined) ?? []
}

/** Undefined when all replicas are where they belong. */
export function moveAmong(nodes: readonly Item[]): Item | undefined {
  return nodes.map((node) => node['cluster_move']).find(isItem)
}

function diskText(node: Item): string | undefined {
  const total = numberAt(node, 'disk_total')
  if (total === 0) return undefined
  return `${Math.round(100 * (1 - numberAt(node, 'disk_free') / total))}% of ${sizeText(total)}`
}

/** A move is noted at the node that gets the replica, else at the one that loses it, else at the leader. */
function notesOn(node: Item, move: Item | undefined): string {
  const concerned = move?.['to'] ?? move?.['from']
  const isConcerned = concerned === undefined ? 'cluster_move' in node : concerned === node['name']
  const notes = [
    node['cluster_leaving'] && 'it is leaving',
    node['cluster_favoured'] &&
      'it keeps its leads until its restart or `warren cluster rebalance`',
    isConcerned && move?.['text'],
  ]
  return notes.filter(Boolean).join('; ')
}
