// Keeps a standby connected to its primary, and knows its lag.

import { setTimeout as delay } from 'node:timers/promises'
import { backoffMs } from '../../../../shared/backoff.ts'
import type { Config } from '../../../../shared/config/schema.ts'
import type { Log } from '../../../../shared/log.ts'
import type { Primary } from './connection.ts'
import { primaryDialer } from './connection.ts'
import type { Round } from './session.ts'
import { Session } from './session.ts'
import type { CopyTime } from './standby-folder.ts'
import { readState, updateState } from './standby-folder.ts'
import { StandbyStore } from './standby-store.ts'
import type { Welcome } from './wire.ts'

export interface FollowerStatus {
  readonly isConnected: boolean
  readonly isCopying: boolean
  /** Undefined until the first copy is complete. */
  readonly lagMs: number | undefined
  /** What it does, in words. */
  readonly activity: string
}

const retryMs = 1000
/** A copy burdens the primary, so the pauses between those that fail grow up to this. */
const copyRetryMaxMs = 60_000
const saveMs = 1000

export class Follower {
  private readonly dataDir: string
  private readonly log: Log
  private readonly dial: ReturnType<typeof primaryDialer>
  private readonly onBroken: (error: unknown) => void
  private followed: Welcome | undefined
  private store: StandbyStore | undefined
  private applied: Round | undefined
  private savedAt = Number.NEGATIVE_INFINITY
  private link: { readonly primary: Primary; readonly session: Session } | undefined
  private problem = 'it has not reached its primary yet'
  private readonly stopping: AbortController = new AbortController()
  private stopped: Promise<void> = Promise.resolve()

  constructor(config: Config, dataDir: string, log: Log, onBroken: (error: unknown) => void) {
    const { primary, copy } = readState(dataDir) ?? {}
    this.dataDir = dataDir
    this.log = log
    this.dial = primaryDialer(config)
    this.onBroken = onBroken
    this.followed = primary
    if (copy === undefined) return
    const ageMs = Math.max(0, Date.now() - copy.ownClock)
    this.applied = { beganAt: performance.now() - ageMs, primaryClock: copy.primaryClock }
  }

  start(): void {
    this.stopped = this.follow()
  }

  /** Connects once more. It throws if the primary cannot be reached, or has other data. */
  connect(): Promise<Primary> {
    return this.dial(this.followed?.dataId)
  }

  status(): FollowerStatus {
    const { link, applied } = this
    const lagMs = applied && performance.now() - applied.beganAt
    const isCopying = link?.session.isCopying === true
    if (link === undefined) return { isConnected: false, isCopying, lagMs, activity: this.problem }
    const verb = isCopying ? 'copies the data from' : 'follows'
    return { isConnected: true, isCopying, lagMs, activity: `it ${verb} ${link.primary.address}` }
  }

  /** Leaves the files complete and closed. It may be called again if the disk refuses that. */
  async stop(): Promise<void> {
    this.stopping.abort()
    this.link?.primary.channels.close()
    await this.stopped
    const store = await this.recoveredStore()
    store?.close()
    this.save()
  }

  private async recoveredStore(): Promise<StandbyStore | undefined> {
    if (this.followed === undefined) return undefined
    this.store ??= new StandbyStore(this.dataDir, this.followed.groups, this.onBroken)
    await this.store.recover()
    return this.store
  }

  private async follow(): Promise<void> {
    const { signal } = this.stopping
    const ended = new Promise<undefined>((resolve) => {
      signal.onabort = () => resolve(undefined)
    })
    for (let failedCopies = 0; !signal.aborted;) {
      const connecting = this.connect()
      try {
        const primary = await Promise.race([connecting, ended])
        if (primary !== undefined) await this.followOn(primary)
      } catch (error) {
        if (!signal.aborted) this.onProblem((error as Error).message)
      }
      connecting.then(({ channels }) => channels.close(), ignore)
      failedCopies = this.link?.session.isCopying ? failedCopies + 1 : 0
      this.link = undefined
      await delay(backoffMs(retryMs, failedCopies, copyRetryMaxMs), 0, { signal }).catch(ignore)
    }
  }

  private async followOn(primary: Primary): Promise<void> {
    const { dataDir, log } = this
    const { dataId, groups, channels, address } = primary
    if (this.followed === undefined) updateState(dataDir, { primary: { dataId, groups } })
    this.followed = { dataId, groups }
    const store = (await this.recoveredStore()) as StandbyStore
    if (this.stopping.signal.aborted) return
    const session = new Session({
      channels,
      store,
      dataDir,
      log,
      lagMs: () => this.status().lagMs,
      onApplied: (round) => {
        if (this.problem !== '') log.info(`this standby follows ${address}`)
        this.problem = ''
        this.applied = round
        if (performance.now() - this.savedAt >= saveMs) this.save()
      },
    })
    this.link = { primary, session }
    await session.run()
  }

  private onProblem(reason: string): void {
    const problem = `it cannot follow its primary: ${reason}`
    if (problem !== this.problem)
      this.log.warn('this standby cannot follow its primary', { reason })
    this.problem = problem
  }

  private save(): void {
    if (this.applied === undefined) return
    const { beganAt, primaryClock } = this.applied
    const copy: CopyTime = { ownClock: Date.now() - (performance.now() - beganAt), primaryClock }
    updateState(this.dataDir, { copy })
    this.savedAt = performance.now()
  }
}

function ignore(): void {}
