// A leader's ends of the bridges to the gateways of all nodes (gateway-uplinks.ts).

import type { Socket } from 'node:net'
import { Arena } from '../../shared/bus/arena.ts'
import { Bridge } from '../../shared/bus/bridge.ts'
import { createDoorbell } from '../../shared/bus/doorbell.ts'
import { createLink } from '../../shared/bus/link.ts'
import type { GatewayStart, ShardStart } from '../../shared/bus/mail.ts'
import { isRingEmpty } from '../../shared/bus/ring.ts'
import { shardsOfGroup } from '../../shared/placement.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { until } from '../supervisor/until.ts'
import type { BrokerStart } from './broker-mail.ts'
import { CounterSource } from './counter-mirror.ts'
import { writeFrame } from './frames.ts'
import { SharedPosition } from './shared-position.ts'

/** The first frame from the leader. `replica` is the path of its replica. */
export interface BridgeGreeting {
  readonly shards: number
  readonly replica: string
}

/** How long a leader that hands over waits for the gateways to have all their answers. */
const handOverMs = 2000
/** How long the shards may take for the records that a gateway has sent last. */
const lastRecordsMs = 200
/** The supervisor wakes only its own gateways when an alarm changes. */
const alarmLookMs = 100

export class RemoteGateways {
  private readonly supervisor: Supervisor
  private readonly start: BrokerStart
  /** What ends the bridge of each gateway, by its name. That of a node's gateway is the name of the node. */
  private readonly bridges: Map<string, () => void> = new Map()
  /** Far above the numbers that the supervisor gives to its own links. */
  private lastLink = 1_000_000
  private isHandingOver = false

  constructor(supervisor: Supervisor, start: BrokerStart) {
    this.supervisor = supervisor
    this.start = start
  }

  async close(): Promise<void> {
    this.isHandingOver = true
    await until(() => this.bridges.size === 0, handOverMs)
    for (const end of this.bridges.values()) end()
  }

  /** Throws if the leader is handing over. */
  accept(socket: Socket, node: string): void {
    const { supervisor, bridges } = this
    const { replica } = this.start
    if (this.isHandingOver) throw new Error('the leader hands over')
    // The node has given up its earlier bridge, whose consumers must be gone before they come again.
    bridges.get(node)?.()
    // Its failure shows as the end of the socket.
    writeFrame(socket, {
      shards: supervisor.shardStarts.length,
      replica,
    } satisfies BridgeGreeting).catch(() => {})
    const start = this.attach(node)
    const bridge = this.createBridge(socket, start)
    const timer = setInterval(() => bridge.turn(), alarmLookMs)
    const end = (): void => {
      if (bridges.get(node) !== end) return
      bridges.delete(node)
      clearInterval(timer)
      bridge.close()
      socket.removeAllListeners('data').destroySoon()
      for (const [shard, { id }] of start.links.entries()) {
        supervisor.tellShard(shard, { mail: 'gatewayLost', link: id, isMoving: this.isHandingOver })
      }
    }
    bridges.set(node, end)
    socket.on('data', (chunk: Buffer) => bridge.onBytes(chunk))
    // The shards have to take the last acknowledgements, or those messages would be delivered again.
    const isTaken = (): boolean => start.links.every(({ toShard }) => isRingEmpty(toShard))
    socket.once('end', () => void until(isTaken, lastRecordsMs).then(end)).once('close', end)
    bridge.start()
  }

  private createBridge(socket: Socket, start: GatewayStart): Bridge {
    const applied = new SharedPosition(this.start.applied)
    let counters: CounterSource | undefined
    const bridge = Bridge.forCore(socket, start, (meta) => {
      if (meta.meta === 'askPosition') bridge.send({ meta: 'position', ...applied.read() })
      if (meta.meta !== 'askCounters') return
      counters ??= new CounterSource(this.ownShards())
      const about = { meta: 'counters', told: meta.told, epoch: applied.read().epoch } as const
      void counters.take().then((update) => bridge.send({ ...about, ...update }))
    })
    return bridge
  }

  private ownShards(): ShardStart[] {
    const { shardStarts } = this.supervisor
    const { group, loaded } = this.start
    const shards = shardsOfGroup(group, loaded.config['cluster.leaders'], shardStarts.length)
    return shards.map((shard) => shardStarts[shard] as ShardStart)
  }

  /** Tells the shards of a new gateway. Its links to those of other groups stay unused. */
  private attach(name: string): GatewayStart {
    const { supervisor } = this
    const { arena, nodeWords, bells: shardBells, settings } = this.ownShards()[0] as ShardStart
    const bell = createDoorbell()
    const links = shardBells.map(() => createLink(++this.lastLink, new Arena(arena).slabCount))
    for (const [shard, link] of links.entries()) {
      supervisor.tellShard(shard, { mail: 'gateway', link, bell, name })
    }
    return {
      gateway: this.lastLink,
      name,
      protocols: [],
      arena,
      nodeWords,
      bell,
      shardBells,
      links,
      settings,
    }
  }
}
