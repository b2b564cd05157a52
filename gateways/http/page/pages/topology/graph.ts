// What the picture shows of a virtual host: exchanges, queues, and lines between them. Of many queues with the
// same sources, only the busiest are shown one by one.

import type { Binding } from '../../api/types.ts'
import { grouped } from './grouped.ts'
import { lineKey } from './taken.ts'
import type { Topology } from './vhost-topology.ts'

export interface GraphNode {
  /** `e:NAME`, `q:NAME`, or `g:` for queues that are folded into one. */
  readonly id: string
  readonly kind: 'exchange' | 'queue' | 'group'
  readonly name: string
  /** Messages a second that come in. */
  readonly rate: number
  /** In queues. */
  readonly messages: number
  /** How many queues this stands for. */
  readonly size: number
}

export interface GraphEdge {
  readonly from: string
  readonly to: string
  /** Messages a second; those of a queue with several sources are not told apart. */
  readonly rate: number
  readonly bindings: readonly Binding[]
  /** To an exchange that gets what no binding of the first one takes. */
  readonly isAlternate?: boolean
}

/** From a queue to its dead-letter exchange, or to the queue that the default exchange gives its dead letters. */
export interface DeadLetterEdge {
  readonly from: string
  readonly to: string
}

export interface Graph {
  readonly nodes: readonly GraphNode[]
  readonly edges: readonly GraphEdge[]
  readonly deadLetters: readonly DeadLetterEdge[]
  /** How many exchanges are left out, since nothing leads from or to them. */
  readonly unused: number
  /** How many exchanges are left out, since others have more messages. */
  readonly further: number
}

export interface View {
  /** Part of a name; empty: everything. */
  readonly filter: string
  /** Ids of groups that somebody has opened. */
  readonly opened: ReadonlySet<string>
  /** Ids of nodes that are shown in any case. */
  readonly pinned: ReadonlySet<string>
}

const exchangesMax = 80
/** Of queues with the same sources, so many are shown. */
const queuesShown = 6
const queuesOpened = 300

export function graphOf(topology: Topology, view: View): Graph {
  const all = edgesOf(topology, view.pinned)
  const deadLetters = deadLettersOf(topology)
  const wanted = view.filter === '' ? undefined : connected(topology, all, deadLetters, view)
  const edges =
    wanted === undefined ? all : all.filter(({ from, to }) => wanted.has(from) && wanted.has(to))
  const linked = new Set<string>()
  for (const { from, to } of edges) linked.add(from).add(to)
  if (wanted === undefined) for (const { to } of deadLetters) linked.add(to)
  const used = [...topology.exchanges.values()]
    .map(({ message_stats: stats, name }) => ({
      id: `e:${name}`,
      kind: 'exchange' as const,
      name,
      rate: stats?.publish_in_details?.rate ?? 0,
      messages: 0,
      size: 1,
    }))
    .filter(({ id }) => view.pinned.has(id) || linked.has(id) || wanted?.has(id))
  const exchanges = used
    .sort(
      (one, other) =>
        Number(view.pinned.has(other.id)) - Number(view.pinned.has(one.id)) ||
        other.rate - one.rate,
    )
    .slice(0, exchangesMax)
    .sort(inSight(topology, view))
  const shown = new Set(exchanges.map(({ id }) => id))
  const kept = edges.filter(
    ({ from, to }) => shown.has(from) && (to.startsWith('q:') || shown.has(to)),
  )
  const folded = foldQueues(topology, kept, view)
  return {
    nodes: [...exchanges, ...folded.nodes],
    edges: folded.edges,
    deadLetters: foldDeadLetters(deadLetters, folded.groupOf),
    unused: topology.exchanges.size - used.length,
    further: used.length - exchanges.length,
  }
}

type Edge = Omit<GraphEdge, 'rate'>

/**
 * One for all bindings between the same two. Queues without any hang on the default exchange, and so does
 * the one that a message comes to from there.
 */
function edgesOf(
  { exchanges, links, queues }: Topology,
  pinned: ReadonlySet<string>,
): readonly Edge[] {
  const bound = new Set(links.map(({ to }) => to))
  const unbound = [...queues.keys()]
    .map((name) => `q:${name}`)
    .filter((id) => !bound.has(id) || (pinned.has('e:') && pinned.has(id)))
    .map((id) => ({ from: 'e:', to: id, bindings: [] }))
  const between = links.filter(({ to }) => to.startsWith('e:'))
  const otherwise = [...exchanges.values()]
    .filter(({ alternate_exchange: to }) => to !== undefined && exchanges.has(to))
    .map(({ alternate_exchange: to, name }) => ({
      from: `e:${name}`,
      to: `e:${to}`,
      bindings: [],
      isAlternate: true,
    }))
    .filter(({ from, to }) => !between.some((link) => link.from === from && link.to === to))
  return [...links, ...otherwise, ...unbound]
}

function deadLettersOf({ exchanges, queues }: Topology): readonly DeadLetterEdge[] {
  return [...queues.values()].flatMap((queue) => {
    const { dead_letter_exchange: exchange, dead_letter_routing_key: key, name } = queue
    if (exchange === undefined || !exchanges.has(exchange)) return []
    return [
      {
        from: `q:${name}`,
        to: exchange === '' && key !== undefined ? `q:${key}` : `e:${exchange}`,
      },
    ]
  })
}

/** One line stands for all queues of a group. */
function foldDeadLetters(
  edges: readonly DeadLetterEdge[],
  groupOf: ReadonlyMap<string, string>,
): readonly DeadLetterEdge[] {
  const folded = edges.map(({ from, to }) => ({
    from: groupOf.get(from) ?? from,
    to: groupOf.get(to) ?? to,
  }))
  return [...new Map(folded.map((edge) => [lineKey(edge.from, edge.to), edge])).values()]
}

function withRate({ exchanges, queues }: Topology, edge: Edge): GraphEdge {
  const to = edge.to.slice(2)
  const into = edge.to.startsWith('q:')
    ? queues.get(to)?.message_stats?.publish_details?.rate
    : exchanges.get(to)?.message_stats?.publish_in_details?.rate
  const out = exchanges.get(edge.from.slice(2))?.message_stats?.publish_out_details?.rate
  return { ...edge, rate: Math.min(out ?? 0, into ?? 0) }
}

/** What has the filter's text in its name, with all that leads there and all that follows. */
function connected(
  { exchanges, queues }: Topology,
  edges: readonly Edge[],
  deadLetters: readonly DeadLetterEdge[],
  { filter, pinned }: View,
): ReadonlySet<string> {
  const text = filter.toLowerCase()
  const ids = [
    ...[...exchanges.keys()].map((name) => `e:${name}`),
    ...[...queues.keys()].map((name) => `q:${name}`),
  ]
  const seeds = ids.filter((id) => id.slice(2).toLowerCase().includes(text) || pinned.has(id))
  const sources = grouped(edges, ({ to }) => to)
  const targets = grouped(edges, ({ from }) => from)
  const onward = grouped([...edges, ...deadLetters], ({ from }) => from)
  const before = reachable(seeds, (id) => sources.get(id)?.map(({ from }) => from))
  // Dead letters that keep their keys would lead through the default exchange to all queues.
  const behind = reachable(seeds, (id) =>
    onward
      .get(id)
      ?.map(({ to }) => to)
      .filter((to) => to !== 'e:'),
  )
  // A queue is drawn with the exchange that it hangs on.
  const hangsOnDefault = targets.get('e:')?.some(({ to }) => behind.has(to))
  return new Set([...before, ...behind, ...(hangsOnDefault ? ['e:'] : [])])
}

function reachable(
  seeds: readonly string[],
  nextOf: (id: string) => readonly string[] | undefined,
): ReadonlySet<string> {
  const found = new Set(seeds)
  // A set goes on with what is added while one walks through it.
  for (const id of found) for (const next of nextOf(id) ?? []) found.add(next)
  return found
}

interface Part extends Pick<Graph, 'nodes' | 'edges'> {
  /** The id of the group that a queue is folded into, by its own. */
  readonly groupOf: ReadonlyMap<string, string>
}

function foldQueues(topology: Topology, edges: readonly Edge[], view: View): Part {
  const inbound = grouped(
    edges.filter(({ to }) => to.startsWith('q:')),
    ({ to }) => to,
  )
  const queues = [...inbound.keys()].map((id): GraphNode => {
    const name = id.slice(2)
    const { message_stats: stats, messages = 0 } = topology.queues.get(name) ?? {}
    return { id, kind: 'queue', name, rate: stats?.publish_details?.rate ?? 0, messages, size: 1 }
  })
  const groups = grouped(queues, ({ id }) => {
    const sources = (inbound.get(id) ?? []).map(({ from }) => from)
    return `g:${sources.sort().join(' ')}`
  })
  const nodes: GraphNode[] = []
  const groupOf = new Map<string, string>()
  const rated = (edge: Edge): GraphEdge => withRate(topology, edge)
  const kept = edges.filter(({ to }) => to.startsWith('e:')).map(rated)
  for (const [key, members] of groups) {
    members.sort(
      (one, other) =>
        Number(view.pinned.has(other.id)) - Number(view.pinned.has(one.id)) ||
        other.rate - one.rate ||
        other.messages - one.messages ||
        (one.name < other.name ? -1 : 1),
    )
    const pinned = members.filter(({ id }) => view.pinned.has(id)).length
    const most = Math.max(pinned, view.opened.has(key) ? queuesOpened : queuesShown)
    // A group of one would take as much room as the queue.
    const shown = members.length <= most + 1 ? members : members.slice(0, most)
    const rest = members.slice(shown.length)
    // By name, so that they keep their places while their rates change.
    nodes.push(...[...shown].sort(byName))
    for (const { id } of shown) kept.push(...(inbound.get(id) ?? []).map(rated))
    if (rest.length === 0) continue
    for (const { id } of rest) groupOf.set(id, key)
    const sum = (read: (node: GraphNode) => number): number =>
      rest.reduce((total, node) => total + read(node), 0)
    const rate = sum((node) => node.rate)
    const messages = sum((node) => node.messages)
    nodes.push({ id: key, kind: 'group', name: '', rate, messages, size: rest.length })
    const sources = inbound.get(rest[0]?.id ?? '') ?? []
    kept.push(...sources.map(({ from }) => ({ from, to: key, rate, bindings: [] })))
  }
  return { nodes, edges: kept, groupOf }
}

function byName(one: GraphNode, other: GraphNode): number {
  return one.name < other.name ? -1 : 1
}

/**
 * First what a tried message comes through, then exchanges that have had messages. Their rates would make
 * them change places all the time.
 */
function inSight(
  { exchanges }: Topology,
  { pinned }: View,
): (one: GraphNode, other: GraphNode) => number {
  const rank = ({ id, name }: GraphNode): number => {
    if (pinned.has(id)) return 0
    return exchanges.get(name)?.message_stats?.publish_in === undefined ? 2 : 1
  }
  return (one, other) => rank(one) - rank(other) || byName(one, other)
}
