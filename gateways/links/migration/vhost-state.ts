// What a migration knows of one vhost over all its attempts.

import type { VhostCounts } from '../../../shared/links/migration.ts'
import { outboxName } from '../../../shared/links/migration.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { DemandWatch } from '../runtime/demand-watch.ts'
import { StoredRow } from '../runtime/stored-row.ts'
import type { Conducted } from './conductor.ts'
import type { Ledger } from './declarations.ts'
import { noteUnbinding } from './declarations.ts'
import type { JointParts } from './joint.ts'
import { Joint } from './joint.ts'
import { Legs } from './legs.ts'
import type { OldQueue } from './old/old-broker.ts'
import { isEmptied } from './old/old-broker.ts'
import { Outbox } from './outbox.ts'
import { VhostMove } from './vhost-move.ts'

interface Row {
  readonly fetched: number
  readonly sent: number
  readonly made: readonly string[]
}

interface OpenParts extends Omit<JointParts, 'vhost' | 'legs'> {
  readonly topology: Topology
  readonly demand: DemandWatch
}

const countMs = 1000

export class VhostState {
  readonly name: string
  private readonly row: StoredRow<Row>
  private readonly ledger: Ledger = { known: new Set(), unbound: new Map(), made: new Set() }
  /** What the row has, as JSON. Undefined until it was read. */
  private stored: string | undefined
  private earlier: Omit<Row, 'made'> = { fetched: 0, sent: 0 }
  private held: Pick<VhostCounts, 'there' | 'here' | 'waiting'> = {
    there: undefined,
    here: 0,
    waiting: 0,
  }
  private joint: Joint | undefined
  private move: VhostMove | undefined

  constructor(host: LinkHost, name: string) {
    this.name = name
    this.row = new StoredRow(host, 'migration.vhosts', name)
  }

  /** Undefined if an operator has deleted the vhost here, and has then given up the migration. */
  async open({ demand, topology, ...parts }: OpenParts): Promise<Conducted | undefined> {
    const { attempt, state } = parts
    const vhost = topology.vhosts.get(this.name)
    if (vhost === undefined) {
      if (state().isAbandoned === true) return undefined
      throw new Error(
        `vhost '${this.name}' was deleted here: add it again, or abandon the migration`,
      )
    }
    await this.read()
    const legs = new Legs(attempt.host, this.name, this.moved())
    const joint = new Joint({ ...parts, vhost, legs })
    this.joint = joint
    this.move = undefined
    attempt.defer(() => legs.close().then(() => this.store()))
    const here = await joint.connectHere(attempt)
    const outbox = new Outbox(joint, here)
    if (['joined', 'finishing'].includes(state().phase)) await outbox.declare()
    joint.repeatAsking(countMs, () => this.count(this.move !== undefined))
    let joined: Promise<VhostMove> | undefined
    const join = async (): Promise<VhostMove> => {
      const move = await VhostMove.connect({
        joint,
        here,
        outbox,
        ledger: this.ledger,
        topology,
        demand,
      })
      this.move = move
      await move.join()
      return move
    }
    return { joint, outbox, move: () => (joined ??= join()) }
  }

  onChange(change: TopologyChange, { exchanges, queues }: VhostRecord): void {
    if (change.change === 'bound' || change.change === 'unbound') {
      const to = (change.destinationKind === 'queue' ? queues : exchanges).get(change.destination)
      if (to !== undefined) noteUnbinding(this.ledger, change, to)
    }
    if (this.joint?.attempt.ending === undefined) this.move?.onChange(change)
  }

  counts(): VhostCounts {
    return { vhost: this.name, ...this.moved(), ...this.held }
  }

  problems(): string[] {
    const { apiProblem = [], legs } = this.joint ?? {}
    return [apiProblem, legs?.problems() ?? []].flat()
  }

  /** Finds out how many messages each side has. */
  async count(asksThere: boolean): Promise<void> {
    const { joint } = this
    if (joint === undefined) return
    const outbox = joint.vhost.queues.get(outboxName)?.id
    const held = { here: 0, waiting: 0 }
    for (const use of (await joint.uses()).uses)
      held[use.id === outbox ? 'waiting' : 'here'] += use.ready + use.held
    this.held = { ...this.held, ...held }
    await this.store()
    let queues: readonly OldQueue[] | undefined
    try {
      if (asksThere) queues = await joint.old.queues(this.name)
    } finally {
      const there = queues?.filter(isEmptied).reduce((sum, { messages = 0 }) => sum + messages, 0)
      this.held = { ...this.held, there }
    }
  }

  forget(): Promise<unknown> {
    return this.row.write(undefined)
  }

  private moved(): Omit<Row, 'made'> {
    const legs = this.joint?.legs
    return legs === undefined
      ? this.earlier
      : { fetched: legs.count('fetched'), sent: legs.count('sent') }
  }

  private async read(): Promise<void> {
    if (this.stored !== undefined) return
    const { made = [], ...earlier } = (await this.row.read()) ?? { ...this.earlier, made: [] }
    this.earlier = earlier
    for (const key of made) this.ledger.made.add(key)
    this.stored = ''
  }

  private async store(): Promise<void> {
    const row = { ...this.moved(), made: [...this.ledger.made] }
    const text = JSON.stringify(row)
    if (text === this.stored) return
    this.stored = text
    await this.row.write(row)
  }
}
