// One link over its whole life: it is opened, and opened again after each failure, with exponential backoff.

import { isDeepStrictEqual } from 'node:util'
import { backoffMs } from '../../../shared/backoff.ts'
import type { MigrationStep } from '../../../shared/links/migration.ts'
import type { LinkKind, LinkStatus } from '../../../shared/links/status.ts'
import { inCategory } from '../../../shared/log.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { Traffic } from './attempt.ts'
import { Attempt, FinalError, messageOf } from './attempt.ts'
import { StartGate } from './start-gate.ts'

/** A link that is defined. Plans are made anew after each change of definitions, so they do no work. */
export interface LinkPlan {
  readonly kind: LinkKind
  readonly vhost: string | undefined
  readonly title: string
  /** The fields of its status that tell it from other links of its kind and vhost. */
  readonly identity: JsonObject
  /** JSON. When it changes, the link is replaced. */
  readonly definition: unknown
  /** Why this link does not run, nor the later ones of its kind and vhost, which have no plans. */
  readonly limitReached?: string
  /** Throws if the definition is wrong. */
  createTask(): LinkTask
}

/** What a kind of link does. */
export interface LinkTask {
  /** 0: a failure is final. */
  readonly reconnectDelayMs: number
  /** Opens the ends and calls `attempt.forward`. The link is running when this resolves. */
  open(attempt: Attempt): Promise<void>
  /** Further fields of the status. */
  describe(): JsonObject
  onStep?(step: MigrationStep): void
  /** An attempt has finished, and its ends are closed. */
  onFinished?(): void
  /** The link is no longer defined, and its ends are closed: deletes what brokers keep for it. */
  discard?(attempt: Attempt): Promise<void>
}

/** The delay doubles three times, but backoff does not make it longer than a minute. */
const doublingsMax = 3
const backoffMsMax = 60_000
/** A failure after this time of running counts as the first one again. */
const healthyMs = 10_000
/**
 * A quorum queue counts each broken connection against the messages on their way, and drops them after 20. A link
 * cannot ask for that limit, nor for a dead-letter exchange, so it stops after so many failures with worn messages.
 */
const wearingFailuresMax = 5

/** For all links of the thread. */
const gate = new StartGate()

export class Link {
  readonly id: string
  plan: LinkPlan
  private readonly host: LinkHost
  private readonly done: Promise<void>
  private task: LinkTask | undefined
  private attempt: Attempt | undefined
  private state: LinkStatus['state'] = 'starting'
  private since: number
  private reason: string | undefined
  /** When the next attempt begins or the present one began; undefined if none will. */
  private retryAt: number | undefined
  private failures = 0
  private wearingFailures = 0
  /** What earlier attempts have forwarded and rejected. */
  private forwarded = 0
  private rejected = 0
  private isStopped = false
  private endDelay: (() => void) | undefined

  /** It starts when `predecessor` resolves, so that the same link never runs twice. */
  constructor(host: LinkHost, id: string, plan: LinkPlan, predecessor: Promise<void> | undefined) {
    this.host =
      plan.kind === 'federation' ? { ...host, log: inCategory(host.log, plan.kind) } : host
    this.id = id
    this.plan = plan
    this.since = host.wall()
    this.publishEvent('status', 'starting')
    try {
      if (plan.limitReached === undefined) this.task = plan.createTask()
      else this.onFailure(plan.limitReached)
    } catch (error) {
      this.onFailure(`its definition is invalid: ${messageOf(error)}`)
    }
    this.done = this.run(predecessor)
  }

  /**
   * Takes over a newer plan, unless that needs a new link. Setting the same definition again leaves a link
   * alone, but one that has finished is to run once more.
   */
  adopt(plan: LinkPlan): boolean {
    const isSame = this.state === 'finished' ? Object.is : isDeepStrictEqual
    if (!isSame(plan.definition, this.plan.definition)) return false
    if (plan.limitReached !== this.plan.limitReached) return false
    this.plan = plan
    return true
  }

  /** Resolves when its ends are closed. */
  async stop(ending: 'stopped' | 'removed'): Promise<void> {
    this.isStopped = true
    this.attempt?.end(ending)
    this.endDelay?.()
    await this.done
    const { host, plan, task } = this
    if (ending === 'removed') this.publishEvent('removed')
    if (ending === 'removed' && task?.discard !== undefined) {
      await Attempt.once(host, `deleted ${plan.title}`, task.discard.bind(task))
    }
  }

  restart(): void {
    if (this.task === undefined || this.state === 'finished') return
    this.failures = 0
    this.enter('starting')
    this.attempt?.end('stopped')
    this.endDelay?.()
  }

  /** A link that waits to try again does so at once. */
  take(step: MigrationStep): void {
    this.task?.onStep?.(step)
    this.endDelay?.()
  }

  status(): LinkStatus {
    const { id, plan, reason, since, state } = this
    const warning = state === 'running' ? this.attempt?.warning : undefined
    const flows = this.attempt?.forwarders.map((each) => each.flow())
    return {
      kind: plan.kind,
      id,
      vhost: plan.vhost,
      title: plan.title,
      state,
      since: warning?.since ?? since,
      reason: reason ?? warning?.text,
      retryInMs: state === 'failed' ? this.retryInMs() : undefined,
      flow: flows?.find((flow) => flow !== 'running') ?? 'running',
      forwarded: this.forwarded + this.sum((each) => each.forwarded),
      rejected: this.rejected + this.sum((each) => each.rejected),
      pending: this.sum((each) => each.pending()),
      unconfirmed: this.sum((each) => each.unconfirmed()),
      fields: { ...plan.identity, ...this.task?.describe() },
    }
  }

  private retryInMs(): number | undefined {
    return this.retryAt === undefined ? undefined : Math.max(0, this.retryAt - this.host.wall())
  }

  private async run(predecessor: Promise<void> | undefined): Promise<void> {
    await predecessor
    const { task } = this
    while (task !== undefined && !this.isStopped) {
      const attempt = new Attempt(this.host, this.plan.title)
      await this.runAttempt(task, attempt)
      if (this.isStopped) return
      if (attempt.ending === 'finished') {
        this.enter('finished')
        this.host.log.info(`${this.plan.title} has finished`, { forwarded: this.forwarded })
        task.onFinished?.()
        return
      }
      if (this.state === 'failed') await this.delay()
    }
  }

  private async runAttempt(task: LinkTask, attempt: Attempt): Promise<void> {
    this.attempt = attempt
    const onOpen = (): void => {
      if (attempt.ending !== undefined) return
      this.enter('running')
      this.host.log.info(`${this.plan.title} is running`)
    }
    const open = async (): Promise<void> => {
      if (attempt.ending === undefined) await task.open(attempt)
    }
    gate.pass(open).then(onOpen, (error: unknown) => attempt.fail(error))
    await attempt.ended
    if (attempt.ending === 'failed') {
      this.spareWornMessages(attempt)
      this.onFailure(attempt.reason)
      this.planRetry(attempt.isFinal ? 0 : task.reconnectDelayMs)
    }
    await attempt.close()
    this.forwarded += this.sum((each) => each.forwarded)
    this.rejected += this.sum((each) => each.rejected)
    this.attempt = undefined
  }

  private spareWornMessages(attempt: Attempt): void {
    if (!attempt.forwarders.some((each) => each.holdsWornMessage?.())) {
      if (this.sum((each) => each.forwarded) > 0) this.wearingFailures = 0
    } else if (++this.wearingFailures >= wearingFailuresMax && !attempt.isFinal) {
      const risk =
        'Its source has delivered messages so often that a delivery-limit may soon drop them'
      attempt.explain(new FinalError(`${attempt.reason}. ${risk}`))
    }
  }

  private onFailure(reason: string): void {
    const hasLasted = this.state === 'running' && this.host.wall() - this.since >= healthyMs
    if (hasLasted || this.sum((each) => each.forwarded) > 0) this.failures = 0
    this.failures++
    // A link that fails all night for one reason logs it once.
    if (reason !== this.reason) this.host.log.warn(`${this.plan.title} has failed: ${reason}`)
    this.enter('failed')
    this.reason = reason
  }

  private planRetry(baseMs: number): void {
    const doublings = Math.min(this.failures - 1, doublingsMax)
    // Jitter keeps links that have failed together from connecting together.
    const ms =
      Math.max(baseMs, backoffMs(baseMs, doublings, backoffMsMax)) * (1 + Math.random() / 5)
    this.retryAt = baseMs === 0 ? undefined : this.host.wall() + ms
  }

  private delay(): Promise<void> {
    const ms = this.retryInMs()
    return new Promise((resolve) => {
      const timer = ms === undefined ? undefined : setTimeout(resolve, ms)
      this.endDelay = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  private enter(state: LinkStatus['state']): void {
    if (state !== this.state) {
      this.since = this.host.wall()
      this.publishEvent('status', state === 'failed' || state === 'finished' ? 'terminated' : state)
    }
    this.state = state
    this.reason = undefined
  }

  /** It has neither a URI nor the reason of a failure, which are not for everybody who may read events. */
  private publishEvent(what: 'status' | 'removed', status?: string): void {
    const { host, plan } = this
    const isShovel = plan.kind === 'shovel'
    if (!host.settings['event_exchange.enabled'] || !(isShovel || plan.kind === 'federation'))
      return
    const key = `${isShovel ? 'shovel.worker' : 'federation.link'}.${what}`
    const named = !isShovel && status === 'terminated' ? 'error' : status
    const facts = { ...plan.identity, vhost: plan.vhost, status: named }
    host.port.notify(registryShard, { op: 'publishEvent', key, facts })
    host.flushSoon()
  }

  private sum(countOf: (forwarder: Traffic) => number): number {
    return this.attempt?.forwarders.reduce((sum, each) => sum + countOf(each), 0) ?? 0
  }
}
