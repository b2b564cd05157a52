import { vi } from 'vitest'
import type { PeerLink } from '../../../../core/shard/state/peer-link.ts'
import type { PeerOp } from '../../../../core/shard/state/shard-requests.ts'
import { pack, unpack } from '../../../../shared/bus/control.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import type { SimNode } from '../../../support/sim-node.ts'

/** Gives shard 0 or 1 a request as the link to the other one does in a cluster, and returns the reply. */
export function askShard(node: SimNode, shard: number, op: PeerOp): PeerOp {
  const { requests, state } = node.shard(shard)
  const peer = state.peers[1 - shard] as PeerLink
  const control = vi.spyOn(peer.lane, 'control').mockReturnValue()
  requests.onPeer(peer, Record.control, 1, pack(op))
  const reply = unpack<PeerOp>(control.mock.lastCall?.[2] ?? pack({}))
  control.mockRestore()
  return reply
}
