// Plays inputs of the fuzzer against a node.

import { loadConfig } from '../../core/config/load.ts'
import type { Connection } from '../../gateways/host/connection.ts'
import type { Protocol } from '../../gateways/host/protocol.ts'
import { planServices } from '../../gateways/services.ts'
import { FuzzNode } from './fuzz-node.ts'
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

export class Player {
  private readonly node: FuzzNode
  private readonly protocols: readonly Protocol[]
  private readonly clients = new Map<number, Connection>()
  /** Clients whose sockets the broker has closed. */
  private readonly ended = new Set<number>()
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
    this.ended.clear()
    this.received = dialects.map(() => '')
    const steps = [...decodeSteps(input)]
    for (const [index, step] of steps.entries()) {
      this.take(step, steps[index + 1])
      if ((step.control & Flag.pipelined) === 0) this.node.settle()
      for (const client of this.ended) this.disconnect(client)
    }
    inspect(this.node)
    const complaints = [...this.node.complaints]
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
    const connection =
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
    else if (what === stall) this.node.stalled = low | (high << 8)
    else this.disconnect(what & 7)
  }

  private connect(client: number, login: readonly Buffer[]): Connection {
    const protocol = this.protocols[client] as Protocol
    const connection = this.node.gateway.accept(protocol, {
      write: (pieces) => {
        this.received[client] += Buffer.concat(pieces).toString('latin1')
      },
      end: () => void this.ended.add(client),
      destroyed: () => this.ended.has(client),
    })
    this.clients.set(client, connection)
    for (const frame of login) {
      send(connection, Buffer.from(frame))
      this.node.settle()
    }
    return connection
  }

  private disconnect(client: number): void {
    this.clients.get(client)?.onClose()
    this.clients.delete(client)
    this.ended.delete(client)
  }
}

function send(connection: Connection, chunk: Buffer): void {
  connection.onData(chunk)
  connection.onDataEnd()
  // A socket reads into the same memory again.
  chunk.fill(0x7e)
}
