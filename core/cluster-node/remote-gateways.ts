// The leader's ends of the bridges to the gateways of all nodes (node-gateway.ts). They arrive on a port on
// loopback, and a token keeps other users of the machine away from the bus.

import { timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import { Arena } from '../../shared/bus/arena.ts'
import { Bridge } from '../../shared/bus/bridge.ts'
import { createDoorbell } from '../../shared/bus/doorbell.ts'
import { createLink } from '../../shared/bus/link.ts'
import type { GatewayStart, ShardStart } from '../../shared/bus/mail.ts'
import { isRingEmpty } from '../../shared/bus/ring.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { until } from '../supervisor/until.ts'
import type { BrokerStart } from './broker-mail.ts'
import { readBytes, readFrame, writeFrame } from './frames.ts'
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
  private readonly server: Server
  /** What ends the bridge of each node. */
  private readonly bridges: Map<string, () => void> = new Map()
  /** Far above the numbers that the supervisor gives to its own links. */
  private lastLink = 1_000_000
  private isHandingOver = false

  constructor(supervisor: Supervisor, start: BrokerStart) {
    this.supervisor = supervisor
    this.start = start
    this.server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
      socket.on('error', () => {})
      this.accept(socket).catch(() => socket.destroy())
    })
  }

  /** Returns the port. */
  async listen(): Promise<number> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
    return (this.server.address() as AddressInfo).port
  }

  async close(): Promise<void> {
    this.isHandingOver = true
    this.server.close()
    await until(() => this.bridges.size === 0, handOverMs)
    for (const end of this.bridges.values()) end()
  }

  private async accept(socket: Socket): Promise<void> {
    const { supervisor, bridges } = this
    const { token, replica } = this.start
    const applied = new SharedPosition(this.start.applied)
    if (!timingSafeEqual(await readBytes(socket, token.length), token))
      throw new Error('wrong token')
    const node = await readFrame<string>(socket)
    // The node has given up its earlier bridge, whose consumers must be gone before they come again.
    bridges.get(node)?.()
    // Its failure shows as the end of the socket.
    writeFrame(socket, {
      shards: supervisor.shardStarts.length,
      replica,
    } satisfies BridgeGreeting).catch(() => {})
    const start = this.attach(node)
    const bridge = Bridge.forCore(socket, start, ({ meta }) => {
      if (meta === 'askPosition') bridge.send({ meta: 'position', ...applied.read() })
    })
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

  /** Tells the shards of a new gateway. */
  private attach(name: string): GatewayStart {
    const { supervisor } = this
    const {
      arena,
      nodeWords,
      bells: shardBells,
      settings,
    } = supervisor.shardStarts[0] as ShardStart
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
