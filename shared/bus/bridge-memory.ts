// The memory of a gateway that is a process of its own. It has the same parts as that of a gateway
// thread, but only the bridge is on the other side.

import { Arena, createArena } from './arena.ts'
import type { BridgeStart } from './bridge-wire.ts'
import { createDoorbell } from './doorbell.ts'
import { createLink, createNodeWords } from './link.ts'
import type { GatewayStart } from './mail.ts'

/** Makes the memory that the process needs for its `GatewayPort` and its half of the bridge. */
export function createBridgedStart(start: BridgeStart): GatewayStart {
  const arena = createArena(start.arenaBytes)
  const slabCount = new Arena(arena).slabCount
  const shards = Array.from({ length: start.shards }, (_, index) => index)
  // The bridge takes the place of all shards, so they have one bell.
  const bridgeBell = createDoorbell()
  return {
    gateway: start.gateway,
    name: start.name,
    protocols: start.protocols,
    arena,
    nodeWords: createNodeWords(),
    bell: createDoorbell(),
    shardBells: shards.map(() => bridgeBell),
    links: shards.map((shard) => createLink(shard + 1, slabCount)),
    isBridged: true,
    settings: start.settings,
  }
}
