// A leader's ends of the bridges to the gateways of all nodes (gateway-uplinks.ts). They are in the main thread,
// which has the sockets, so a message passes no further thread on its way to a shard.

import { Arena } from '../../../shared/bus/arena.ts'
import type { CoreMemory } from '../../../shared/bus/bridge.ts'
import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import { createDoorbell } from '../../../shared/bus/doorbell.ts'
import { createLink } from '../../../shared/bus/link.ts'
import type { ShardMail } from '../../../shared/bus/mail.ts'
import { until } from '../../node/supervisor/until.ts'
import { replicaFiles, shardFolder, streamFolder } from '../../store/files/layout.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import type { LostLinks, Succession } from '../failover/succession.ts'
import { BatchReader } from './batch-reader.ts'
import type { ShardMemory } from './broker-mail.ts'
import { CounterSource } from './counter-mirror.ts'
import { frameOf } from './frames.ts'
import { ShardStream } from './shard-stream.ts'

/** The first frame from the leader. `replica` is the path of its replica. */
export interface BridgeGreeting {
  readonly shards: number
  readonly replica: string
  readonly succession: Succession
}

export interface RemoteGatewayParts {
  readonly replica: string
  /** The shards of the leader's group. */
  readonly shards: readonly ShardMemory[]
  readonly tellShard: (shard: number, mail: ShardMail) => void
  /** How much of the feed the leader has applied. */
  readonly applied: () => BlockId
}

/** How long a leader that hands over waits for the gateways to have all their answers. */
const handOverMs = 2000
/** How long it waits in the end for them to take the last deliveries. */
const lastDeliveriesMs = 200
/** One for all leaders of this process. */
const batches = new BatchReader()

export class RemoteGateways {
  private readonly parts: RemoteGatewayParts
  /** By the name of the gateway. That of a node's gateway is the name of the node. */
  private readonly streams: Map<string, ShardStream> = new Map()
  /** Far above the numbers that the supervisor gives to its own links. */
  private lastLink = 1_000_000
  private isHandingOver = false

  constructor(parts: RemoteGatewayParts) {
    this.parts = parts
  }

  pauseTimers(): void {
    const { shards, tellShard } = this.parts
    for (const shard of (shards[0] as ShardMemory).bells.keys())
      tellShard(shard, { mail: 'consumersLeave' })
  }

  /**
   * Waits until the gateways have all their answers and send no more. They go on getting deliveries, since nobody
   * would repeat those that need no acknowledgement. Returns the names of the gateways that were cut off instead.
   */
  async beginHandOver(): Promise<string[]> {
    const { streams } = this
    const sending = () => [...streams.keys()].filter((name) => !streams.get(name)?.writableFinished)
    this.isHandingOver = true
    await until(() => sending().length === 0, handOverMs)
    const late = sending()
    for (const name of late) streams.get(name)?.detach()
    return late
  }

  /** To be called when the shards have stopped. */
  passOnLastDeliveries(): Promise<void> {
    return until(() => this.streams.values().every(({ isRead }) => isRead), lastDeliveriesMs)
  }

  /** Throws if the leader is handing over. */
  open(name: string, lostLinks: LostLinks): ShardStream {
    const { streams } = this
    const { replica, shards, applied, tellShard } = this.parts
    if (this.isHandingOver) throw new Error('the leader hands over')
    // The node has given up its earlier bridge, whose consumers must be gone before they come again.
    streams.get(name)?.detach()
    const memory = this.attach(name)
    const greeting = frameOf({
      shards: memory.links.length,
      replica,
      succession: lostLinks.successionFor(name),
    } satisfies BridgeGreeting)
    let counters: CounterSource | undefined
    const onMeta = (meta: BridgeMeta): void => {
      if (meta.meta === 'askPosition') stream.bridge.send({ meta: 'position', ...applied() })
      if (meta.meta === 'askBatch') {
        const { shard, request, question } = meta
        const folder = streamFolder(shardFolder(replicaFiles(replica), shard), question.stream)
        batches.read({ folder, question }, (reply) =>
          stream.bridge.send({ meta: 'batch', shard, request, reply }),
        )
      }
      if (meta.meta !== 'askCounters') return
      counters ??= new CounterSource(shards)
      const about = { meta: 'counters', told: meta.told, epoch: applied().epoch } as const
      void counters.take().then((update) => stream.bridge.send({ ...about, ...update }))
    }
    const onDetached = (): void => {
      streams.delete(name)
      if (!this.isHandingOver) lostLinks.add(name)
      for (const [shard, { id }] of memory.links.entries())
        tellShard(shard, { mail: 'gatewayLost', link: id, isMoving: this.isHandingOver })
    }
    const onWriterEnded = (): void => {
      if (!this.isHandingOver) return stream.detach()
      for (const [shard, { id }] of memory.links.entries())
        tellShard(shard, { mail: 'gatewayLeaves', link: id })
    }
    const stream = new ShardStream(memory, greeting, { onMeta, onWriterEnded, onDetached })
    streams.set(name, stream)
    return stream
  }

  /** Tells the shards of a new gateway. Its links to those of other groups stay unused. */
  private attach(name: string): CoreMemory {
    const { shards, tellShard } = this.parts
    const { arena, nodeWords, bells: shardBells } = shards[0] as ShardMemory
    const bell = createDoorbell()
    const links = shardBells.map(() => ({
      ...createLink(++this.lastLink, new Arena(arena).slabCount),
      isRemote: true,
    }))
    for (const [shard, link] of links.entries())
      tellShard(shard, { mail: 'gateway', link, bell, name })
    return { arena, nodeWords, bell, shardBells, links }
  }
}
