// A migration as a link: it holds the state, which it alone changes, and opens the parts for each vhost.

import type {
  Migration,
  MigrationPhase,
  MigrationProgress,
  MigrationStep,
  VhostCounts,
} from '../../../shared/links/migration.ts'
import { migrationParameter, phaseAfter } from '../../../shared/links/migration.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { DemandWatch } from '../runtime/demand-watch.ts'
import type { LinkTask } from '../runtime/link.ts'
import type { StoredRow } from '../runtime/stored-row.ts'
import { Conductor } from './conductor.ts'
import { reconnectDelayMs } from './legs.ts'
import { OldBroker, passwordRowOf } from './old/old-broker.ts'
import { VhostState } from './vhost-state.ts'

export class Move implements LinkTask {
  readonly reconnectDelayMs: number = reconnectDelayMs
  private readonly host: LinkHost
  private readonly topology: Topology
  private readonly demand: DemandWatch
  private readonly password: StoredRow<{ readonly password: string }>
  private readonly vhosts: readonly VhostState[]
  private state: Migration
  private saved: Promise<void> = Promise.resolve()
  private waitsFor: readonly string[] = []
  private attempt: Attempt | undefined

  constructor(host: LinkHost, topology: Topology, state: Migration) {
    this.host = host
    this.topology = topology
    this.state = state
    this.demand = new DemandWatch(host)
    this.password = passwordRowOf(host)
    this.vhosts = state.vhosts.map((name) => new VhostState(host, name))
  }

  describe(): JsonObject {
    const progress: MigrationProgress = {
      phase: this.state.phase,
      counts: this.counts(),
      waitsFor: this.waitsFor,
      problems: [...new Set(this.vhosts.flatMap((each) => each.problems()))],
    }
    return { ...progress }
  }

  async open(attempt: Attempt): Promise<void> {
    const { demand, topology } = this
    this.attempt = attempt
    const { password = '' } = (await this.password.read()) ?? {}
    const old = new OldBroker(this.state, password, this.host.settings)
    const state = (): Migration => this.state
    const opened = await Promise.all(
      this.vhosts.map((each) => each.open({ attempt, old, state, topology, demand })),
    )
    const vhosts = opened.filter((each) => each !== undefined)
    const conductor = new Conductor(
      {
        state,
        saved: () => this.saved,
        advance: (from, to) => this.advance(from, to),
        waitFor: (reasons) => {
          this.waitsFor = reasons
        },
      },
      vhosts,
    )
    // What has waited here is released whether the old broker can be reached or not.
    if (!['releasing', 'switching'].includes(this.state.phase))
      await Promise.all(vhosts.map((each) => each.move()))
    conductor.run().catch((error: unknown) => attempt.fail(error))
  }

  onStep({ isForced, step }: MigrationStep): void {
    const phase = phaseAfter(this.state.phase, step)
    if (phase === undefined) return
    this.waitsFor = []
    this.save({ phase, isForced, isAbandoned: step === 'abandon' })
    // It may be waiting for the old broker.
    if (step === 'abandon') this.attempt?.end('stopped')
  }

  onChange(change: TopologyChange): void {
    if (!('vhost' in change) || typeof change.vhost !== 'number') return
    const vhost = this.topology.vhostsById.get(change.vhost)
    if (vhost !== undefined)
      this.vhosts.find(({ name }) => name === vhost.name)?.onChange(change, vhost)
  }

  /** Nothing of a migration that has ended stays stored but its result. */
  async discard(): Promise<void> {
    await Promise.all(this.vhosts.map((each) => each.forget()))
  }

  private async advance(from: MigrationPhase, phase: MigrationPhase): Promise<void> {
    const hasEnded = phase === 'finished' || phase === 'undone'
    if (hasEnded)
      await Promise.all(this.vhosts.map((each) => each.count(this.state.isAbandoned !== true)))
    if (this.state.phase !== from) return
    this.waitsFor = []
    if (!hasEnded) return this.save({ phase })
    this.save({ phase, endedAt: this.host.wall(), counts: this.counts() })
    await this.saved
    await this.password.write(undefined)
  }

  private counts(): VhostCounts[] {
    return this.vhosts.map((each) => each.counts())
  }

  private save(changes: Partial<Migration>): void {
    const { host } = this
    const before = this.state.phase
    this.state = { ...this.state, ...changes }
    const { phase, url } = this.state
    if (phase !== before) host.log.info(`the migration from ${new URL(url).origin} is ${phase}`)
    const value = JSON.parse(JSON.stringify(this.state))
    this.saved = new Promise((resolve) => {
      host.port.command(
        { op: 'setGlobalParameter', name: migrationParameter, value },
        ({ error }) => {
          if (error === undefined) return resolve()
          // The disk is full. Nothing may rely on a phase that a restart would forget.
          this.waitsFor = [`the state cannot be stored: ${error.text}`]
          setTimeout(() => {
            this.save({})
            resolve(this.saved)
          }, reconnectDelayMs).unref()
        },
      )
      host.flushSoon()
    })
  }
}
