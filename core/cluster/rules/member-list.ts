// Which nodes a cluster has. The list changes by one node at a time, so any majority of it overlaps with any
// majority of the list before. A version is committed to the feed before any node uses it.

export interface NodeAddress {
  readonly name: string
  readonly host: string
  readonly port: number
}

export interface ListedNode extends NodeAddress {
  /** Its number in the feed (see member.ts). */
  readonly number: number
}

export interface MemberList {
  readonly version: number
  /** The first node of the first list, after which the cluster is named by default. */
  readonly founder: string
  readonly nodes: readonly ListedNode[]
  /** The names of the last nodes that have left. */
  readonly removed: readonly string[]
}

const removedMax = 8

/** All founders get the same list, in whichever order they know each other. */
export function firstList(founders: readonly NodeAddress[]): MemberList {
  const sorted = founders.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return {
    version: 0,
    founder: sorted[0]?.name ?? '',
    nodes: sorted.map((node, i) => ({ ...node, number: i + 1 })),
    removed: [],
  }
}

export function withNode(
  { founder, version, nodes, removed }: MemberList,
  node: NodeAddress,
): MemberList {
  let number = 1
  while (nodes.some((each) => each.number === number)) number++
  return {
    founder,
    version: version + 1,
    nodes: [...nodes, { ...node, number }],
    removed: removed.filter((name) => name !== node.name),
  }
}

export function withoutNode(
  { founder, version, nodes, removed }: MemberList,
  name: string,
): MemberList {
  return {
    founder,
    version: version + 1,
    nodes: nodes.filter((node) => node.name !== name),
    removed: [...removed, name].slice(-removedMax),
  }
}

export function findNode({ nodes }: MemberList, name: string): ListedNode | undefined {
  return nodes.find((node) => node.name === name)
}

export function namesOf({ nodes }: MemberList): string {
  return nodes.map(({ name }) => name).join(', ')
}
