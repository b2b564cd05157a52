// Stands in for the shards of other leaders, in the thread of a broker. Bridges carry the rings that lead to them to
// the main thread (other-leaders.ts), so neither shards nor gateways know which of them are remote.

import type { Socket } from 'node:net'
import { Arena } from '../../../shared/bus/arena.ts'
import type { BridgeEnds } from '../../../shared/bus/bridge.ts'
import { Bridge, standInEnds, standInOwner } from '../../../shared/bus/bridge.ts'
import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import type { GatewayStart, ShardStart } from '../../../shared/bus/mail.ts'
import { groupOfShard } from '../../../shared/placement.ts'
import type { Supervisor } from '../../node/supervisor/supervisor.ts'
import type { RemoteShards } from '../../node/supervisor/supervisor-options.ts'
import { CounterMirror } from './counter-mirror.ts'

export interface RemoteShardParts {
  readonly group: number
  readonly groups: number
  /** The main thread is to connect for this gateway. */
  readonly onGateway: (start: GatewayStart) => void
  readonly leave: () => Promise<void>
}

/** Far above the numbers of links, whose slabs are marked with them. */
const firstPeerLink = 2 ** 28

export class ShardStandIns implements RemoteShards {
  readonly leave: () => Promise<void>
  private readonly parts: RemoteShardParts
  private readonly gateways: Map<number, { readonly start: GatewayStart; socket?: Socket }> =
    new Map()
  private mirror: CounterMirror | undefined

  constructor(parts: RemoteShardParts) {
    this.parts = parts
    this.leave = parts.leave
  }

  has(shard: number): boolean {
    return groupOfShard(shard, this.parts.groups) !== this.parts.group
  }

  connect(start: GatewayStart): () => void {
    this.gateways.set(start.gateway, { start })
    this.parts.onGateway(start)
    return () => {
      const socket = this.gateways.get(start.gateway)?.socket
      this.gateways.delete(start.gateway)
      if (socket === undefined) this.freeSlabs(start)
      else socket.once('close', () => this.freeSlabs(start)).destroy()
    }
  }

  servePeer(socket: Socket, supervisor: Supervisor, shard: number, peer: number): void {
    const { arena, bells, toShards, fromShards } = supervisor.shardStarts[shard] as ShardStart
    const ring = {
      id: firstPeerLink,
      toShard: toShards[peer] as SharedArrayBuffer,
      fromShard: fromShards[peer] as SharedArrayBuffer,
      // A shard copies a message before it releases its record.
      pins: new SharedArrayBuffer(new Arena(arena).slabCount * 4),
    }
    const ends = standInEnds({
      arena,
      rings: [ring],
      shardBell: bells[peer] as SharedArrayBuffer,
      bell: bells[shard] as SharedArrayBuffer,
      onSlabsFreed: () => supervisor.wakeAll(),
    })
    runBridge(socket, ends, () => {})
  }

  serveGateway(socket: Socket, supervisor: Supervisor, gateway: number): void {
    const known = this.gateways.get(gateway)
    if (known === undefined) throw new Error('the gateway has ended')
    const { arena, bell, links, shardBells, counters } = known.start
    known.socket = socket
    const ends = standInEnds({
      arena,
      rings: links.map((link, shard) =>
        this.has(shard) ? { ...link, fromShard: link.toGateway } : undefined,
      ),
      shardBell: shardBells.find((_, shard) => this.has(shard)) as SharedArrayBuffer,
      bell,
      onSlabsFreed: () => supervisor.wakeAll(),
    })
    if (counters === undefined) return void runBridge(socket, ends, () => {})
    this.mirror ??= new CounterMirror(counters, this.parts.groups)
    this.serveCounters(socket, ends, this.mirror)
  }

  /** The gateway that shows the counters rings the bell of its bridge when it wants the latest. */
  private serveCounters(socket: Socket, ends: BridgeEnds, mirror: CounterMirror): void {
    const questions = (): void => {
      for (const question of mirror.dueQuestions(performance.now())) bridge.send(question)
    }
    const flush = (): boolean => {
      queueMicrotask(questions)
      return ends.flush()
    }
    const bridge = runBridge(socket, { ...ends, flush }, (meta) => {
      if (meta.meta === 'counters') mirror.apply(meta)
    })
    const timer = setInterval(questions, CounterMirror.refreshMs / 2)
    socket.once('close', () => clearInterval(timer))
  }

  /** No shard knows of the slabs that a gateway has used for remote ones. */
  private freeSlabs({ arena: memory, links }: GatewayStart): void {
    const arena = new Arena(memory)
    const owners = links.flatMap(({ id }, shard) => (this.has(shard) ? [id, standInOwner(id)] : []))
    for (let slab = 0; slab < arena.slabCount; slab++)
      if (owners.includes(arena.owner(slab))) arena.free(slab)
  }
}

function runBridge(socket: Socket, ends: BridgeEnds, onMeta: (meta: BridgeMeta) => void): Bridge {
  const bridge = new Bridge(socket, ends, onMeta)
  socket.on('data', (chunk: Buffer) => bridge.onBytes(chunk)).once('close', () => bridge.close())
  bridge.start()
  return bridge
}
