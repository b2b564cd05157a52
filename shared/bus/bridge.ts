// A bridge carries the links of one gateway over a socket, so that the gateway can be a process of its
// own. Neither the gateway nor the shards notice:
//
//   gateway's process                                core
//   session -> GatewayPort -> rings -> Bridge ==socket== Bridge -> rings -> shards
//
// The half in the core is to the shards what a gateway thread is; the half in the gateway's process
// has memory of its own and is to the GatewayPort what the shards are. Each half reads rings as far
// as the socket takes it, and the socket as far as rings and slabs take it.
//
// A cluster also uses bridges for the rings to shards on other nodes (core/cluster/node/remote-shards.ts).

import type { ArenaMemory } from './arena.ts'
import { Arena, spareSlabs } from './arena.ts'
import type { BridgeTarget } from './bridge-receiver.ts'
import { BridgeReceiver } from './bridge-receiver.ts'
import type { BridgeSocket, BridgeSource } from './bridge-sender.ts'
import { BridgeSender } from './bridge-sender.ts'
import type { BridgeMeta } from './bridge-wire.ts'
import { Doorbell } from './doorbell.ts'
import { GatewayLink } from './gateway-link.ts'
import { Lane } from './lane.ts'
import type { LinkMemory } from './link.ts'
import { Alarm, criticalMemoryBit, fewSlabsBit, NodeWord, severeDiskBit } from './link.ts'
import type { GatewayStart } from './mail.ts'
import { KeptEntries } from './repeated-entries.ts'
import { RingReader, RingWriter } from './ring.ts'
import { SlabReclaimer } from './slab-reclaimer.ts'
import { SlabWriter } from './slab-writer.ts'

/** The rings and slabs that one half of the bridge reads and writes, by shard. */
export interface BridgeEnds {
  readonly arena: Arena
  readonly bell: Doorbell
  readonly sources: readonly (BridgeSource | undefined)[]
  readonly targets: readonly (BridgeTarget | undefined)[]
  onSeal(source: number, slab: number): void
  /** Publishes what was written to the rings, and frees slabs. True while some slabs are still read. */
  flush(): boolean
  /** The node's words, whose alarms the other half must know. Undefined in the gateway's process. */
  readonly nodeWords: Int32Array | undefined
}

/** The shared memory that a gateway thread would get. */
export type CoreMemory = Pick<GatewayStart, 'arena' | 'nodeWords' | 'bell' | 'shardBells' | 'links'>

/**
 * Nobody rings when a slab is no longer read, so slabs are looked at again after so many
 * milliseconds.
 */
const retryMs = 20

/** One half of a bridge. It runs on the event loop of the thread that makes it. */
export class Bridge {
  private readonly socket: BridgeSocket
  private readonly ends: BridgeEnds
  private readonly sender: BridgeSender
  private readonly receiver: BridgeReceiver
  private paused: boolean
  private closed: boolean
  private alarms: number
  private retry: NodeJS.Timeout | undefined

  constructor(
    socket: BridgeSocket,
    ends: BridgeEnds,
    onMeta: (meta: BridgeMeta) => void,
    onStall: (stalled: boolean) => void = () => {},
  ) {
    this.socket = socket
    this.ends = ends
    this.sender = new BridgeSender(
      socket,
      ends.arena,
      ends.sources,
      (source, slab) => ends.onSeal(source, slab),
      (stalled) => {
        onStall(stalled)
        if (!stalled) this.turn()
      },
    )
    this.receiver = new BridgeReceiver(ends.arena, ends.targets, (meta) => {
      if (meta.meta === 'keepsEntries') this.sender.omitRepeatedEntries()
      else onMeta(meta)
    })
    this.paused = false
    this.closed = false
    this.alarms = 0
    this.retry = undefined
  }

  /** Makes the half beside the shards. */
  static forCore(
    socket: BridgeSocket,
    start: CoreMemory,
    onMeta: (meta: BridgeMeta) => void,
  ): Bridge {
    return new Bridge(socket, coreEnds(start), onMeta)
  }

  /**
   * Makes the half in the gateway's process, beside a `GatewayPort` that is made from the same `start`.
   * After `onStall(true)` the socket is full, and the port should refuse messages (`GatewayPort.pausePublishes`)
   * until `onStall(false)`.
   */
  static forGateway(
    socket: BridgeSocket,
    start: GatewayStart,
    onMeta: (meta: BridgeMeta) => void,
    onStall: (stalled: boolean) => void,
  ): Bridge {
    const { arena, bell, links, shardBells } = start
    const rings = links.map(({ id, toShard, toGateway, pins }) => ({
      id,
      toShard,
      fromShard: toGateway,
      pins,
    }))
    // In this process the bridge takes the place of all shards, so they have one bell.
    const shardBell = shardBells[0] as SharedArrayBuffer
    return new Bridge(socket, standInEnds({ arena, rings, shardBell, bell }), onMeta, onStall)
  }

  /** Starts to serve the rings. */
  start(): void {
    this.pump()
  }

  /** The socket is gone. */
  close(): void {
    this.closed = true
    clearTimeout(this.retry)
    // As long as it waits for the bell, the bridge keeps all of the shared memory alive.
    this.ends.bell.ring()
  }

  /** A chunk from the socket. */
  onBytes(chunk: Buffer): void {
    if (!this.receiver.push(chunk) && !this.paused) {
      this.paused = true
      this.socket.pause()
    }
    this.flush()
  }

  /** Tells the other half something. */
  send(meta: BridgeMeta): void {
    this.sender.meta(meta)
  }

  /** Goes on with what waited for room in the rings, the slabs or the socket. */
  turn(): void {
    if (this.closed) return
    if (this.paused && this.receiver.proceed()) {
      this.paused = false
      this.socket.resume()
    }
    this.sendAlarms()
    this.sender.pump()
    this.flush()
  }

  private flush(): void {
    if (!this.ends.flush() && !this.paused) return
    this.retry ??= setTimeout(() => {
      this.retry = undefined
      this.turn()
    }, retryMs)
  }

  private sendAlarms(): void {
    const { arena, nodeWords } = this.ends
    if (nodeWords === undefined) return
    let alarms = Atomics.load(nodeWords, NodeWord.alarms)
    if ((alarms & Alarm.memory) !== 0) {
      if (isNearlyFull(arena)) alarms |= fewSlabsBit
      if (Atomics.load(nodeWords, NodeWord.criticalMemory) !== 0) alarms |= criticalMemoryBit
    }
    if ((alarms & Alarm.disk) !== 0 && Atomics.load(nodeWords, NodeWord.severeDisk) !== 0)
      alarms |= severeDiskBit
    if (alarms === this.alarms) return
    this.alarms = alarms
    this.sender.meta({ meta: 'alarms', alarms })
  }

  private readonly pump = (): void => {
    if (this.closed) return
    const seen = this.ends.bell.seen()
    this.turn()
    // The bell was rung meanwhile. The socket has its turn before the rings are read again.
    if (this.ends.bell.sleepAsync(seen, this.pump)) setImmediate(this.pump)
  }
}

/**
 * Each connection may publish once during an alarm. A message that found no slab here would hold up all behind it in the
 * socket, also the consumers that could make room. So the gateway has to stop while there is room for what is under way.
 */
function isNearlyFull(arena: Arena): boolean {
  return arena.left() < Math.min(slabsForUnderWay, arena.usable() / 2)
}

const slabsForUnderWay = 192

function coreEnds(start: CoreMemory): BridgeEnds {
  const arena = new Arena(start.arena)
  const bells = start.shardBells.map((memory) => new Doorbell(memory))
  const links = start.links.map(
    (memory, shard) => new GatewayLink(shard, memory, arena, bells[shard] as Doorbell),
  )
  return {
    arena,
    bell: new Doorbell(start.bell),
    sources: links.map((link, shard) => ({ reader: link.in, bell: bells[shard] as Doorbell })),
    targets: links.map((link) => ({ lane: link.out, slabs: link.slabs, onReference: () => {} })),
    // The slabs that are named here belong to shards, which free them.
    onSeal: () => {},
    flush: () => {
      for (const link of links) {
        link.show()
        link.out.wake()
      }
      return false
    },
    nodeWords: new Int32Array(start.nodeWords),
  }
}

/** A thread that talks to shards which are beyond the socket. */
export interface StandIn {
  readonly arena: ArenaMemory
  /** Its rings by shard, with the fields of LinkMemory. Undefined for a shard that the bridge does not stand in for. */
  readonly rings: readonly (
    | (Pick<LinkMemory, 'id' | 'toShard' | 'pins'> & { readonly fromShard: SharedArrayBuffer })
    | undefined
  )[]
  /** What the thread rings for those shards, and its own bell. */
  readonly shardBell: SharedArrayBuffer
  readonly bell: SharedArrayBuffer
  /** If the arena has other users too: wakes all who may wait for a slab. */
  readonly onSlabsFreed?: () => void
}

/** Slabs that a gateway writes to have the id of its link. Those that a bridge writes to for it have this one. */
export function standInOwner(link: number): number {
  return 2 ** 29 + link
}

/** The ends of a half that takes the place of shards. */
export function standInEnds(standIn: StandIn): BridgeEnds {
  const arena = new Arena(standIn.arena)
  const bell = new Doorbell(standIn.bell)
  const { onSlabsFreed = () => bell.ring() } = standIn
  const spare = standIn.onSlabsFreed === undefined ? 0 : spareSlabs
  const sides = standIn.rings.map((memory) => {
    if (memory === undefined) return undefined
    const reclaimer = new SlabReclaimer(arena)
    const ring = new RingWriter(memory.fromShard)
    const last = reclaimer.watch(memory.id, ring, new Int32Array(memory.pins))
    const target: BridgeTarget = {
      lane: new Lane(ring, bell),
      slabs: new SlabWriter(arena, standInOwner(memory.id), spare, (slab) => reclaimer.seal(slab)),
      kept: new KeptEntries(reclaimer),
      onReference: (slab) => {
        last[slab] = ring.total
      },
    }
    return { reclaimer, target, source: { reader: new RingReader(memory.toShard), bell } }
  })
  return {
    arena,
    bell: new Doorbell(standIn.shardBell),
    sources: sides.map((side) => side?.source),
    targets: sides.map((side) => side?.target),
    onSeal: (source, slab) => sides[source]?.reclaimer.seal(slab),
    flush: () => {
      let waiting = 0
      for (const side of sides) {
        side?.target.lane.flush()
        waiting += side?.reclaimer.sweep() ?? 0
      }
      if (arena.takeWaiting()) onSlabsFreed()
      return waiting > 0
    },
    nodeWords: undefined,
  }
}
