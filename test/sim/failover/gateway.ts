// The gateway of one node: real sessions behind a real bridge and journal. It follows the leaders as
// core/cluster/node/gateway-uplinks.ts does.

import type { GroupJournal } from '../../../core/cluster/failover/group-journal.ts'
import { SessionJournal } from '../../../core/cluster/failover/session-journal.ts'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { mqtt } from '../../../gateways/mqtt/index.ts'
import { Bridge } from '../../../shared/bus/bridge.ts'
import { createBridgedStart } from '../../../shared/bus/bridge-memory.ts'
import { createLog } from '../../../shared/log.ts'
import { SteppedGateway } from '../../support/stepped-gateway.ts'
import { check } from '../violation.ts'
import type { SimLeader } from './leader.ts'
import type { Task } from './scheduler.ts'
import { Process } from './scheduler.ts'
import { Wire } from './wire.ts'
import type { World } from './world.ts'
import { arenaBytes, runBridge } from './world.ts'

interface Uplink {
  readonly wire: Wire
  readonly leader: SimLeader
}

const replicaLagMs = 5

export class SimGateway extends Process {
  readonly name: string
  readonly uplinks: Map<number, Uplink> = new Map()
  readonly journal: SessionJournal
  readonly thread: SteppedGateway
  /** It has reached a leader, so it takes clients. */
  isInService = false
  /** The groups whose leader it cannot reach. */
  readonly unreachable: Set<number> = new Set()
  private isStopping = false
  private readonly world: World
  private readonly toThread: Wire

  constructor(world: World, name: string, leaders: readonly SimLeader[]) {
    super()
    const { config, groups, scheduler } = world
    const { shards } = config
    this.world = world
    this.name = name
    this.journal = new SessionJournal({ shards, groups }, () => {})
    this.toThread = new Wire(scheduler.random)
    const start = createBridgedStart({
      gateway: 1,
      name,
      protocols: [],
      settings: config,
      shards,
      arenaBytes,
    })
    const log = createLog((level, text, fields) => {
      check(fields?.['code'] !== 'internal_error', () => `${name}: ${fields?.['reason']}`)
      if (level !== 'info') scheduler.note(`${name}: ${text} ${fields?.['client_id'] ?? ''}`)
    })
    this.thread = new SteppedGateway(start, scheduler, log, world.disk)
    this.thread.startBackground(mqtt)
    const { other } = this.toThread
    runBridge(
      scheduler,
      this,
      Bridge.forGateway(
        other,
        start,
        () => {},
        () => {},
      ),
      other,
    )
    scheduler.repeat(this, () => this.thread.loop.retryWaiting())
    scheduler.repeat(this, () => this.thread.runDeferred((count) => scheduler.random.below(count)))
    scheduler.start(this, this.tick())
    scheduler.start(
      this,
      this.toThread.read((chunk) => {
        this.journal.fromGateway.push(chunk)
        this.flush()
      }),
    )
    for (let group = 0; group < groups; group++)
      scheduler.start(this, this.stayConnected(group, leaders))
    this.flush()
  }

  /** Returns the client's end of a new connection. */
  accept(protocol: Protocol): Wire {
    const wire = new Wire(this.world.scheduler.random)
    this.world.scheduler.start(this, this.serve(protocol, wire))
    this.atEnd.push(() => wire.cut())
    return wire.other
  }

  beginAbsence(group: number): void {
    if (!this.uplinks.has(group)) this.journal.groups.get(group)?.beginAbsence()
    this.flush()
  }

  /** Closes its clients in order. */
  *stop(): Task {
    const { scheduler } = this.world
    const { connections, loop } = this.thread
    this.isStopping = true
    this.isInService = false
    for (const connection of connections) connection.onShutdown('shutdown')
    loop.end()
    yield* scheduler.until(() => connections.size === 0, 3000)
    yield* scheduler.sleep(scheduler.random.below(30))
    this.end()
  }

  private *serve(protocol: Protocol, wire: Wire): Task {
    const connection = this.thread.accept(protocol, {
      write: (pieces) => wire.writeAll(pieces),
      end: () => wire.end(),
      destroyed: () => wire.isEnded,
      pause: () => wire.pause(),
      resume: () => wire.resume(),
    })
    yield* wire.read((chunk) => {
      connection.onData(chunk)
      connection.onDataEnd()
    })
    connection.onClose()
  }

  private *tick(): Task {
    for (; ; yield* this.world.scheduler.sleep(50)) {
      if (this.world.scheduler.random.chance(0.1))
        this.thread.hasInteractiveClient = !this.thread.hasInteractiveClient
      this.thread.tick()
      this.flush()
    }
  }

  private *stayConnected(group: number, leaders: readonly SimLeader[]): Task {
    const { scheduler } = this.world
    for (; !this.isStopping; yield) {
      const leader = leaders[group] as SimLeader
      if (!leader.isServing || this.unreachable.has(group)) continue
      const wire = leader.openGateway(this.name)
      const succession = leader.lostLinks.successionFor(this.name)
      scheduler.note(`${this.name} reaches leader ${succession.epoch} of group ${group}`)
      this.atEnd.push(() => wire.cut())
      this.isInService = true
      this.uplinks.set(group, { wire, leader })
      const reader = (this.journal.groups.get(group) as GroupJournal).attach(
        (path) => path,
        succession,
      )
      this.flush()
      yield* wire.read((chunk) => {
        // The link to a leader that has not handed over is closed when another one begins.
        if (leaders[group] === leader || leader.isHandingOver) reader.push(chunk)
        this.flush()
      })
      this.uplinks.delete(group)
      this.flush()
    }
  }

  private flush(): void {
    const { journal, uplinks, toThread } = this
    for (const [number, group] of journal.groups) {
      const uplink = uplinks.get(number)
      group.setServing(uplink?.leader.isHandingOver === false)
      // The time stands still, since no simulated leader has files to read in place of a replica.
      group.replica.onReplicaAt({ epoch: 0, number: this.world.scheduler.now() - replicaLagMs }, 0)
    }
    toThread.pause()
    for (const [number, group] of journal.groups) {
      const [uplink, pieces] = [uplinks.get(number), group.toLeader.take()]
      uplink?.wire.writeAll(pieces)
      if (uplink?.leader.isHandingOver && group.isSettled()) uplink.wire.end()
      if (group.isOpen || group.isAbsent || (uplink?.leader.isHandingOver && !uplink.wire.isEnded))
        toThread.resume()
    }
    toThread.writeAll(journal.toGateway.take())
  }
}
