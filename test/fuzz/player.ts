// Plays inputs of the fuzzer against a node.

import { loadConfig } from '../../core/node/config/load.ts'
import type { Connection } from '../../gateways/host/connection.ts'
import type { Protocol } from '../../gateways/host/protocol.ts'
import { planServices } from '../../gateways/services.ts'
import { FuzzNode } from './fuzz-node.ts'
import { FuzzSocket } from './fuzz-socket.ts'
import type { Dialect, Step } from './input.ts'
import { clock, decodeSteps, Flag, hangUp, operator, stall } from './input.ts'
import { listClients, operate } from './operator.ts'
import { dialects } from './seeds.ts'

export interface Outcome {
  /** What the broker has sent, by client. */
  readonly received: readonly string[]
  readonly complaints: readonly string[]
}

/** A session has thrown an exception, and the node has survived it. */
export class SessionFault extends Error {}

interface Peer {
  readonly connection: Connection
  readonly socket: FuzzSocket
  isHalfClosed: boolean
}

/** Limits of rates and wrong logins hold up a client on purpose, but not for longer than this. */
const pausedSecondsMax = 300

export class Player {
  private readonly node: FuzzNode
  private readonly protocols: readonly Protocol[]
  private readonly clients = new Map<number, Peer>()
  private readonly unsent: Buffer[] = []
  private received: string[] = []

  private constructor(node: FuzzNode, protocols: readonly Protocol[]) {
    this.node = node
    this.protocols = protocols
    for (const protocol of protocols) this.node.gateway.startBackground(protocol)
  }

  static async create(shards = 1): Promise<Player> {
    const set = [`shards=${shards}`, 'deprecated_features.permit.amqp_address_v1=true']
    const { config } = loadConfig({ env: {}, set })
    const names = dialects.map(({ service }) => service)
    return new Player(
      new FuzzNode(config),
      await Promise.all(planServices(names, config).map(({ load }) => load())),
    )
  }

  /** Throws if the node crashes, hangs or leaks. The player cannot be used after that. */
  play(input: Buffer, inspect: (node: FuzzNode) => unknown = listClients): Outcome {
    this.clients.clear()
    this.received = dialects.map(() => '')
    const steps = [...decodeSteps(input)]
    for (const [index, step] of steps.entries()) {
      this.take(step, steps[index + 1])
      if ((step.control & Flag.pipelined) === 0) this.node.settle()
      this.disconnectEnded()
    }
    inspect(this.node)
    const complaints = [...this.node.complaints]
    this.checkProgress()
    this.node.reset()
    const [fault] = this.node.faults.splice(0)
    if (fault !== undefined) throw new SessionFault(fault)
    return { received: this.received, complaints }
  }

  close(): void {
    this.node.close()
  }

  private take({ control, bytes }: Step, next: Step | undefined): void {
    const client = control & 7
    if (client === clock) return this.node.pass(2 ** ((bytes[0] ?? 0) % 22))
    if (client === hangUp) return this.interrupt(bytes)
    const { repair, login } = dialects[client] as Dialect
    if (this.clients.get(client)?.isHalfClosed) this.disconnect(client)
    const { connection } =
      this.clients.get(client) ?? this.connect(client, control & Flag.noLogin ? [] : login)
    const frame = control & Flag.raw ? bytes : repair(bytes, this.received[client] ?? '')
    const isJoined =
      (control & Flag.joined) !== 0 && next !== undefined && (next.control & 7) === client
    const chunk = Buffer.concat([...this.unsent.splice(0), frame])
    if (isJoined) return void this.unsent.push(chunk)
    const size = control & Flag.split ? 7 : chunk.length
    for (let at = 0; at < chunk.length; at += size) send(connection, chunk.subarray(at, at + size))
  }

  private interrupt(bytes: Buffer): void {
    const [what = 0, low = 0, high = 0] = bytes
    if (what === operator) operate(this.node, bytes.subarray(1))
    else if (what === stall) this.node.stall(low | (high << 8))
    else if (low === 1) this.closeHalf(what & 7)
    else this.disconnect(what & 7)
  }

  /** When nothing stands still any more, the broker has to get through all that its clients have sent. */
  private checkProgress(): void {
    this.node.stall(0)
    this.node.settle()
    for (const queue of this.node.queueNames())
      this.node.begin({ op: 'resumeQueue', vhost: '/', queue })
    this.node.settle()
    const isHeldUp = ({ connection, socket }: Peer): boolean =>
      !socket.isEnded && (socket.isPaused || connection['session'].blocked)
    for (let seconds = 0; [...this.clients.values()].some(isHeldUp); seconds++) {
      if (seconds === pausedSecondsMax) throw new Error('a client is never read again')
      this.node.pass(1000)
    }
  }

  private connect(client: number, login: readonly Buffer[]): Peer {
    const protocol = this.protocols[client] as Protocol
    const socket = new FuzzSocket((bytes) => {
      this.received[client] += bytes.toString('latin1')
    })
    const connection = this.node.gateway.accept(protocol, socket)
    const peer = { connection, socket, isHalfClosed: false }
    this.clients.set(client, peer)
    this.node.sockets.add(socket)
    for (const frame of login) {
      send(connection, Buffer.from(frame))
      this.node.settle()
    }
    return peer
  }

  private closeHalf(client: number): void {
    const peer = this.clients.get(client)
    if (peer === undefined || peer.isHalfClosed) return
    peer.isHalfClosed = true
    peer.connection.onEnd()
  }

  private disconnectEnded(): void {
    for (const [client, { socket }] of this.clients) if (socket.isEnded) this.disconnect(client)
  }

  private disconnect(client: number): void {
    const peer = this.clients.get(client)
    if (peer === undefined) return
    this.clients.delete(client)
    this.node.sockets.delete(peer.socket)
    peer.socket.end()
    peer.connection.onClose()
  }
}

function send(connection: Connection, chunk: Buffer): void {
  connection.onData(chunk)
  connection.onDataEnd()
  // A socket reads into the same memory again.
  chunk.fill(0x7e)
}
