// A simulated cluster, for tests that need a takeover at a certain moment. Each call runs the simulation until its
// answer is there.

import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { onTestFinished } from 'vitest'
import { loadConfig } from '../../../core/node/config/load.ts'
import { amqp091 } from '../../../gateways/amqp091/index.ts'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { stream } from '../../../gateways/stream/index.ts'
import { PROTOCOL_HEADER } from '../../support/amqp-wire.ts'
import { RawClient } from '../../support/raw-client.ts'
import { Command, plain, StreamPeer, text, u32 } from '../../support/stream-peer.ts'
import { Random } from '../random.ts'
import { SimCluster } from './cluster.ts'
import { Scheduler } from './scheduler.ts'
import type { Wire } from './wire.ts'

export class Scenario {
  readonly cluster: SimCluster

  /** Each leader has one shard. */
  constructor(leaders = 1) {
    const { config } = loadConfig({ env: {}, set: [`shards=${leaders}`] })
    this.cluster = new SimCluster(new Scheduler(new Random(1)), config, leaders)
    onTestFinished(() => this.cluster.end())
    this.until(() => this.cluster.isWhole)
  }

  until(condition: () => boolean): void {
    const { scheduler } = this.cluster
    scheduler.run(scheduler.until(condition, 9000))
    assert.ok(condition(), `this has not come true: ${condition}`)
  }

  letTimePass(): void {
    const { scheduler } = this.cluster
    scheduler.run(scheduler.sleep(500))
  }

  handOver(): void {
    const { cluster } = this
    const [leader] = cluster.leaders
    assert.ok(leader)
    cluster.scheduler.start(leader, leader.handOver())
    this.until(() => cluster.leaders[0] !== leader && cluster.isWhole)
    this.letTimePass()
  }

  connect(gateway: number, protocol: Protocol): Socket {
    const { cluster } = this
    const wire = cluster.gateways[gateway]?.accept(protocol) as Wire
    const socket = Object.assign(new EventEmitter(), {
      write: (bytes: Buffer) => wire.write(bytes),
      destroy: () => wire.cut(),
    })
    cluster.scheduler.start(
      cluster,
      wire.read((bytes) => socket.emit('data', bytes)),
    )
    return socket as unknown as Socket
  }
}

export class StreamCaller {
  readonly peer: StreamPeer
  private readonly scenario: Scenario

  constructor(scenario: Scenario, gateway: number) {
    this.scenario = scenario
    this.peer = new StreamPeer(scenario.connect(gateway, stream))
    this.call(Command.peerProperties, u32(0))
    this.call(Command.saslHandshake)
    this.call(Command.authenticate, plain('guest', 'guest'))
    this.next()
    this.peer.send(Command.tune | 0x8000, u32(1_048_576), u32(0))
    this.call(Command.open, text('/'))
  }

  call(command: number, ...fields: Buffer[]): Buffer {
    this.peer.send(command, u32(1), ...fields)
    return this.next()
  }

  next(): Buffer {
    this.scenario.until(() => this.peer.frames.length > 0)
    return this.peer.frames.shift()?.body as Buffer
  }
}

type Method = ReturnType<RawClient['takeAll']>[number]

export class AmqpCaller {
  readonly raw: RawClient
  private readonly scenario: Scenario
  private readonly received: Method[] = []

  constructor(scenario: Scenario, gateway: number) {
    this.scenario = scenario
    this.raw = new RawClient(scenario.connect(gateway, amqp091))
    this.raw.write(PROTOCOL_HEADER)
    this.next()
    this.raw.startOk()
    this.raw.tuneOk(this.next())
    this.call('connection.open', { virtualHost: '/' })
    this.call('channel.open')
  }

  call(name: string, fields: Method['fields'] = {}): void {
    this.raw.send(name.startsWith('connection') ? 0 : 1, name, fields)
    assert.equal(this.next().name, `${name}-ok`)
  }

  next(): Method {
    this.scenario.until(() => this.received.push(...this.raw.takeAll()) > 0)
    return this.received.shift() as Method
  }
}
