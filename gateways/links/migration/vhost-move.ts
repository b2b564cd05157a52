// The parts of a migration in one vhost, joined to the old broker.

import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { noDefinitions } from '../../../shared/definitions/definitions.ts'
import { importSteps } from '../../../shared/definitions/import.ts'
import { migrationTag, routesThere } from '../../../shared/links/migration.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { BrokerClient } from '../ends/broker-client.ts'
import type { DemandWatch } from '../runtime/demand-watch.ts'
import { Control } from './control.ts'
import type { Ledger } from './declarations.ts'
import { Declarations } from './declarations.ts'
import type { Joint, Part } from './joint.ts'
import { MqttMove } from './mqtt/mqtt-move.ts'
import type { OldQueue } from './old/old-broker.ts'
import { isEmptied, pathOf } from './old/old-broker.ts'
import type { Outbox } from './outbox.ts'
import { PairedQueues } from './paired-queues.ts'
import { StandIns } from './stand-ins.ts'
import { Streams } from './streams/streams.ts'

export interface VhostMoveParts {
  readonly joint: Joint
  readonly here: BrokerClient
  readonly outbox: Outbox
  readonly ledger: Ledger
  readonly topology: Topology
  readonly demand: DemandWatch
}

const compareMs = 5000

export class VhostMove {
  private readonly joint: Joint
  private readonly control: Control
  private readonly declarations: Declarations
  private readonly parts: Part[]
  private readonly outbox: Outbox
  private readonly mqtt: MqttMove
  private comparing: Promise<unknown> = Promise.resolve()

  private constructor(given: VhostMoveParts, control: Control) {
    const { demand, here, joint, ledger, topology } = given
    this.joint = joint
    this.control = control
    this.outbox = given.outbox
    this.declarations = new Declarations(joint, control, here, ledger)
    this.mqtt = new MqttMove(joint, control)
    const queues = new PairedQueues(joint, control, topology, demand)
    this.parts = [queues, new Streams(joint, control), this.mqtt]
  }

  static async connect(given: VhostMoveParts): Promise<VhostMove> {
    const { joint } = given
    return new VhostMove(given, new Control(await joint.connectThere(joint.attempt)))
  }

  /** Makes the old broker route for the clients here, unless that is over. */
  async join(): Promise<void> {
    const { declarations, joint } = this
    this.mqtt.start(this.outbox.exists())
    if (!this.outbox.exists()) return
    await this.compare()
    const standIns = new StandIns(joint, declarations)
    this.parts.push(standIns)
    if (!routesThere(joint.state().phase)) return
    this.outbox.send(declarations, standIns, this.mqtt.onPublish)
    joint.repeatAsking(compareMs, async () => {
      if (routesThere(joint.state().phase)) await this.compare()
    })
  }

  onChange(change: TopologyChange): void {
    if (routesThere(this.joint.state().phase)) this.declarations.onChange(change)
    for (const part of this.parts) part.onChange?.(change)
  }

  /** The old broker gets nothing more: no publishes from here, and none from its shovels and upstreams. */
  async cutOff(): Promise<void> {
    const { old, vhost } = this.joint
    const { parameters } = await this.compare()
    const missing = parameters.filter(
      ({ component, name }) => !vhost.parameters.get(component)?.has(name),
    )
    // A set of upstreams may name only those that are there.
    for (const isSet of [false, true]) {
      const some = missing.filter(({ component }) => component.endsWith('-set') === isSet)
      await this.joint.run(importSteps({ ...noDefinitions, parameters: some }))
    }
    for (const { component, name } of parameters)
      await old.delete(pathOf('parameters', component, vhost.name, name))
    await this.outbox.stop()
  }

  async fetchRest(): Promise<number> {
    await this.mqtt.pairAll()
    return sumOf(this.parts.map((part) => part.fetchRest()))
  }

  async giveBack(): Promise<number> {
    await this.mqtt.pairAll()
    return sumOf(this.parts.map((part) => part.giveBack()))
  }

  async onClosed(): Promise<void> {
    await Promise.all(this.parts.map((part) => part.onClosed?.()))
  }

  /** The queues of the old broker that still have messages which are to move, by its own statistics. */
  async leftThere(): Promise<OldQueue[]> {
    const queues = await this.joint.old.queues(this.joint.vhost.name)
    return queues.filter(
      (queue) => (queue.messages ?? 0) > 0 && isEmptied(queue) && !this.mqtt.staysThere(queue.name),
    )
  }

  /** A queue that is deleted with its last consumer has had none yet, and waits here for it from now on. */
  async adopt(left: readonly OldQueue[]): Promise<void> {
    const { old, vhost } = this.joint
    const names = left.map(({ name }) => name).filter((name) => !vhost.queues.has(name))
    if (names.length === 0) return
    const { bindings, queues } = (await old.definitions(vhost.name)).definitions
    const adopted: Partial<Definitions> = {
      queues: queues.filter(({ name }) => names.includes(name)),
      bindings: bindings.filter(
        (each) => each.destinationKind === 'queue' && names.includes(each.destination),
      ),
    }
    await this.joint.run(importSteps({ ...noDefinitions, ...adopted }))
  }

  /** Removes what the migration has made on the old broker. After `undo`, what was declared for clients stays. */
  async leave(keepsDeclarations: boolean): Promise<void> {
    const { old, vhost } = this.joint
    await this.onClosed()
    for (const part of this.parts) await part.leave?.()
    if (!keepsDeclarations) await this.declarations.leave()
    const { exchanges } = (await old.definitions(vhost.name)).definitions
    for (const { name: exchange } of exchanges.filter(({ name }) => name.startsWith(migrationTag)))
      await this.control.declare({ op: 'exchangeDelete', exchange, ifUnused: false })
  }

  /** Two comparisons at a time would take each other's changes for those of clients. */
  private compare(): Promise<Definitions> {
    const compared = this.comparing.then(() => this.declarations.compare())
    this.comparing = compared.catch(() => undefined)
    return compared
  }
}

export async function sumOf(counts: readonly Promise<number>[]): Promise<number> {
  return (await Promise.all(counts)).reduce((sum, each) => sum + each, 0)
}
