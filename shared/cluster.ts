// What the main thread of a cluster node and the gateways tell each other (see core/cluster/README.md).

/** One node, as the leader sees it. */
export interface ClusterMember {
  readonly name: string
  readonly role: 'leader' | 'follower' | 'down'
  readonly drained: boolean
  /** Its listeners take clients. */
  readonly inService: boolean
  /** Why the node could not take over now. */
  readonly problem: string | undefined
  /** How many blocks of the replication log the node is behind; undefined if that is not known. */
  readonly lag: number | undefined
  /** Undefined for a node that is down. */
  readonly process: ProcessFacts | undefined
}

export interface ProcessFacts {
  readonly version: string
  readonly pid: number
  readonly uptimeMs: number
  readonly memoryUsed: number
  /** What lets the command line in on the machine of that node (see gateways/http/local-token.ts). */
  readonly localToken: { readonly file: string; readonly token: string }
}

/** Gateway -> main thread. */
export type ClusterReport =
  /** Connections for `protocol` are to be forwarded to this port on loopback. */
  | ({ readonly about: 'listener'; readonly protocol: string } & ForwardTarget)
  | { readonly about: 'drain'; readonly node: string; readonly drained: boolean }

/** A port on loopback where a gateway takes forwarded connections, and the key that they begin with. */
export interface ForwardTarget {
  readonly port: number
  readonly key: string
}

/** Where a forwarded connection comes from. The fields of a socket have the same names. */
export interface ClientOrigin {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localAddress: string
  readonly localPort: number
  /** The node that has accepted the connection. */
  readonly clusterNode: string
}

/** The key is followed by the JSON of the origin, padded with spaces to this size. */
export const originBytes = 640
