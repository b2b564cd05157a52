// What the code for a standby at another site (core/cluster/node/standby/) and a node of a cluster need of each other.

import type { Socket } from 'node:net'
import type { LinkedNode, StandbyLink } from '../../node/supervisor/standby-link.ts'
import type { BlockId, FeedBlock } from '../../store/format/feed-record.ts'
import type { ClusterFacts } from '../rules/membership.ts'

export interface LinkedMember extends LinkedNode {
  facts(): ClusterFacts | undefined
  /** Connects to the leader of a group, which may be this node. Throws with the reason if there is none. */
  openToLeader(group: number, purpose: 'standby' | 'snapshot'): Promise<Socket>
  /** A block of the group behind which nothing is confirmed. Throws unless this node is sure that it leads. */
  head(group: number): BlockId
}

export interface ClusterStandbyLink extends StandbyLink<LinkedMember> {
  /** A replica of this node has applied `block`, which follows the block `before`. */
  onBlock(group: number, before: BlockId, block: FeedBlock): void
  /** Serves a link with the purpose `standby`. False if this node has no `standby.listen`. */
  serve(socket: Socket): boolean
}
