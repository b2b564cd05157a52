// The contract between a service that answers HTTP requests and the gateway that it runs in.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Audit } from '../../../shared/audit.ts'
import type { NodeFacts, ShardCounters } from '../../../shared/bus/mail.ts'
import type { ClusterMember, NodeAction } from '../../../shared/cluster.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { AskNode } from '../../../shared/node-control.ts'
import type { GatewayHost } from '../protocol.ts'

/** What such a service is given. */
export interface HttpHost extends GatewayHost {
  /** By shard. */
  readonly counters: readonly ShardCounters[]
  readonly node: NodeFacts
  /** Where the node listens; it becomes longer while the node starts. */
  readonly listening: readonly ListeningAddress[]
  /** The nodes of the cluster as they are now; empty on a single node. */
  readonly members: readonly ClusterMember[]
  /** Begins an action of a node of the cluster. `members` shows when it is done. */
  act(action: NodeAction, node: string): void
  readonly askNode: AskNode
  /** Handles what has come from the shards until now. */
  catchUp(): void
  /** Makes all listeners of the node read their certificate files again. Throws if those are unusable. */
  reloadTls(): void
  readonly audit: Audit
  /**
   * Calls `proceed` whenever something has come from the shards or `members` has changed, and about
   * twice a second, until it returns false.
   */
  whenMoved(proceed: () => boolean): void
  /** A request on this socket of TCP or TLS has had valid credentials, or a valid signature. */
  onRequestAuthenticated(socket: Socket): void
}

export interface HttpApp {
  /** Answers a request that has come to a listener of `protocol` (see serviceListeners). */
  handle(protocol: string, request: IncomingMessage, response: ServerResponse): void
  /** The broker stops. */
  close(): void
}

/** The socket of an HTTP request, with the user that a verified client certificate names. */
export interface CertifiedSocket {
  certificateUser?: string | undefined
}
