// Moves the messages of the queues that both brokers have, towards the side on which they are consumed. Nothing
// goes round in circles: a message goes back only if there is a consumer there and none here.

import type { QueueUse } from '../../../shared/links/migration.ts'
import { migrationTag } from '../../../shared/links/migration.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { DemandListener, DemandWatch } from '../runtime/demand-watch.ts'
import { OnDemandSource } from '../runtime/on-demand-source.ts'
import { removeUserId } from '../runtime/transforms.ts'
import type { Control } from './control.ts'
import { kindHere } from './declarations.ts'
import type { Joint, Part } from './joint.ts'
import type { Leg } from './legs.ts'
import { packForm, restoreMqtt } from './mqtt/topics.ts'
import { restoreReplyTo } from './stand-ins.ts'
import { keepTimeLeft } from './time-left.ts'
import { openWayBack, restoreExchange } from './way-back.ts'

/** `demand`: as many as consumers here have room for. `backlog`: all. `back`: all, to the old broker. */
type Flow = 'demand' | 'backlog' | 'back'

const ackMode = 'on-confirm'
const prefetch: Readonly<Record<Flow, number>> = { demand: 200, backlog: 2000, back: 1000 }
const intervalMs = 100
/** A client that polls with `basic.get` counts as a consumer for so long. */
const pollMsMax = 5000
/** Messages go back only after this time without a consumer here, which may just be reconnecting. */
const absenceMs = 1000
const backlogsAtOnce = 8
const firstPatienceMs = 500
const patienceMsMax = 30_000
/** A forced step passes over a queue from which nothing has moved for so long. */
const stuckMs = 10_000

export class PairedQueues implements Part {
  private readonly joint: Joint
  private readonly control: Control
  private readonly topology: Topology
  private readonly demand: DemandWatch
  private readonly legs: Map<QueueRecord, { readonly flow: Flow; readonly leg: Leg }> = new Map()
  /** The queues that `fetchRest` or `giveBack` are at. */
  private readonly taken: Set<QueueRecord> = new Set()
  private readonly patience: WeakMap<QueueRecord, number> = new WeakMap()
  private polls: Map<number, { readonly count: number; readonly at: number }> = new Map()
  /** The queues that had messages and no consumer here at the last look. */
  private deserted: Set<QueueRecord> = new Set()

  constructor(joint: Joint, control: Control, topology: Topology, demand: DemandWatch) {
    this.joint = joint
    this.control = control
    this.topology = topology
    this.demand = demand
    joint.repeat(intervalMs, () => this.followConsumers())
    joint.repeat(absenceMs, () => this.followConsumersThere())
  }

  async fetchRest(): Promise<number> {
    const queues = [...this.joint.vhost.queues.values()].filter((queue) => this.isPaired(queue))
    if (this.joint.state().phase !== 'finishing') await this.stopAll()
    const found = await this.control.lookAtAll(queues.map(({ name }) => name))
    const counts = queues.map((queue, at) => [queue, found[at]?.messages ?? 0] as const)
    return this.moveAll(
      counts,
      'backlog',
      async ({ name }) => (await this.control.look(name))?.messages ?? 0,
    )
  }

  async giveBack(): Promise<number> {
    await this.stopAll()
    const counts = (await this.uses()).map(([queue, { ready }]) => [queue, ready] as const)
    const readyIn = async (queue: QueueRecord): Promise<number> =>
      (await this.uses()).find(([each]) => each === queue)?.[1].ready ?? 0
    return this.moveAll(counts, 'back', readyIn)
  }

  /** Moves at least as many as each queue had, or until it is empty, so it ends while more are coming too. */
  private async moveAll(
    counts: readonly (readonly [QueueRecord, number])[],
    flow: Flow,
    left: (queue: QueueRecord) => Promise<number>,
  ): Promise<number> {
    const { phase } = this.joint.state()
    const due = counts.filter(([, count]) => count > 0).values()
    const work = async (): Promise<void> => {
      for (const [queue, count] of due) {
        if (this.joint.state().phase !== phase) return
        this.taken.add(queue)
        const leg = await this.change(queue, flow)
        if (leg !== undefined) await this.untilMoved(queue, leg, count, left)
        await this.change(queue, undefined)
        this.taken.delete(queue)
      }
    }
    await Promise.all(Array.from({ length: backlogsAtOnce }, work))
    return counts.reduce((sum, [, count]) => sum + count, 0)
  }

  /**
   * A queue counts no message that is on its way to a consumer, and to give one back counts against its delivery
   * limit. So a leg waits a while for those that it misses, and twice as long if that was in vain.
   */
  private async untilMoved(
    queue: QueueRecord,
    leg: Leg,
    count: number,
    left: (queue: QueueRecord) => Promise<number>,
  ): Promise<void> {
    const { host, state } = this.joint
    const { phase } = state()
    const patienceMs = this.patience.get(queue) ?? firstPatienceMs
    let last = { moved: 0, at: host.now() }
    let busyAt = last.at
    while (leg.moved() < count && state().phase === phase && !queue.deleted) {
      await this.joint.pause(intervalMs / 5)
      if (leg.moved() > last.moved) last = { moved: leg.moved(), at: host.now() }
      if (!leg.isQuiet()) busyAt = host.now()
      if (state().isForced && host.now() - last.at > stuckMs) return
      if (host.now() - Math.max(last.at, busyAt) > patienceMs && (await left(queue)) === 0) {
        this.patience.set(queue, Math.min(2 * patienceMs, patienceMsMax))
        return
      }
    }
  }

  private async followConsumers(): Promise<void> {
    const uses = await this.uses()
    this.notePolls(uses.map(([, use]) => use))
    const { phase } = this.joint.state()
    if (phase !== 'joined' && phase !== 'finishing') return
    const wanted = new Set(uses.filter(([, use]) => this.isWanted(use)).map(([queue]) => queue))
    const unwanted = [...this.legs].filter(
      ([queue, { flow }]) => flow === 'demand' && !wanted.has(queue),
    )
    for (const [queue] of unwanted) this.changeIfFree(queue, undefined)
    for (const queue of wanted) this.changeIfFree(queue, 'demand')
  }

  private async followConsumersThere(): Promise<void> {
    const isJoined = (): boolean => this.joint.state().phase === 'joined'
    const waiting = isJoined() ? await this.uses() : []
    const deserted = waiting.filter(([, use]) => use.ready > 0 && !this.isWanted(use))
    const due = deserted.map(([queue]) => queue).filter((queue) => this.deserted.has(queue))
    this.deserted = new Set(deserted.map(([queue]) => queue))
    const found = await this.control.lookAtAll(due.map(({ name }) => name))
    const back = new Set(due.filter((_, at) => isJoined() && (found[at]?.consumers ?? 0) > 0))
    for (const [queue, { flow }] of this.legs)
      if (flow === 'back' && !back.has(queue)) this.changeIfFree(queue, undefined)
    for (const queue of back) if (!this.legs.has(queue)) this.changeIfFree(queue, 'back')
  }

  private async uses(): Promise<(readonly [QueueRecord, QueueUse])[]> {
    return (await this.joint.uses()).uses.flatMap((use) => {
      const queue = this.topology.queuesById.get(use.id)
      return queue !== undefined && this.isPaired(queue) ? [[queue, use] as const] : []
    })
  }

  private notePolls(uses: readonly QueueUse[]): void {
    const now = this.joint.host.now()
    const polled = uses.filter(({ gotEmpty }) => gotEmpty > 0)
    this.polls = new Map(
      polled.map(({ gotEmpty: count, id }) => {
        const before = this.polls.get(id)
        return [id, before?.count === count ? before : { count, at: now }]
      }),
    )
  }

  private isPolled(id: number): boolean {
    return this.joint.host.now() - (this.polls.get(id)?.at ?? -Infinity) < pollMsMax
  }

  private isWanted({ id, isConsumed }: QueueUse): boolean {
    return isConsumed || this.isPolled(id)
  }

  private async stopAll(): Promise<void> {
    await Promise.all([...this.legs.keys()].map((queue) => this.change(queue, undefined)))
  }

  private changeIfFree(queue: QueueRecord, flow: Flow | undefined): void {
    if (this.taken.has(queue) || this.legs.get(queue)?.flow === flow) return
    this.change(queue, flow).catch((error: unknown) => this.joint.attempt.fail(error))
  }

  /** The next leg of a queue opens only when the last one is closed, or their messages would pass each other. */
  private async change(queue: QueueRecord, flow: Flow | undefined): Promise<Leg | undefined> {
    const last = this.legs.get(queue)
    const stopped = last?.leg.stop()
    if (flow === undefined) {
      await stopped
      if (this.legs.get(queue) === last) this.legs.delete(queue)
      return undefined
    }
    const leg = this.joint.legs.start(
      `queue '${queue.name}'`,
      flow === 'back' ? 'sent' : 'fetched',
      async (attempt) => {
        await stopped
        await (flow === 'back'
          ? this.openBack(attempt, queue)
          : this.openFetch(attempt, queue, flow))
      },
    )
    this.legs.set(queue, { flow, leg })
    return leg
  }

  private async openFetch(attempt: Attempt, queue: QueueRecord, flow: Flow): Promise<void> {
    const { demand, joint } = this
    const options = {
      queue: queue.name,
      tag: migrationTag,
      prefetch: prefetch[flow],
      ackMode,
    } as const
    const here = await joint.connectHere(attempt, queue.id)
    const destination = await here.openDestination({ ackMode, queue: queue.name })
    const consumer = { ...options, arguments: [] }
    const source =
      flow === 'demand' && joint.paired.has(queue)
        ? await joint.sharedSources.open(attempt, consumer)
        : await (await joint.connectThere(attempt)).openSource(consumer)
    const transforms = [restoreExchange, restoreReplyTo, restoreMqtt(queue, joint.host.wall)]
    if (flow === 'backlog') {
      transforms.push(keepTimeLeft(queue, joint.host.wall))
      return attempt.forward(source, destination, { ackMode, transforms })
    }
    const onDemand = new OnDemandSource(attempt, queue, source, prefetch.demand)
    const listener: DemandListener = {
      queue,
      onDemand: (asked) => onDemand.onDemand(asked === 0 && this.isPolled(queue.id) ? 1 : asked),
    }
    demand.add(listener)
    attempt.defer(() => demand.remove(listener))
    attempt.forward(onDemand, destination, {
      ackMode,
      transforms,
      onProgress: () => demand.onProgress(listener),
    })
  }

  private async openBack(attempt: Attempt, queue: QueueRecord): Promise<void> {
    const { joint } = this
    const destination = await openWayBack(joint, attempt, queue.name)
    const here = await joint.connectHere(attempt)
    const options = {
      queue: queue.name,
      tag: migrationTag,
      prefetch: prefetch.back,
      ackMode,
    } as const
    const transforms = [packForm, keepTimeLeft(queue, joint.host.wall)]
    if (!joint.state().isImpersonator) transforms.push(removeUserId)
    attempt.forward(await here.openSource({ ...options, arguments: [] }), destination, {
      ackMode,
      transforms,
    })
  }

  private isPaired(queue: QueueRecord): boolean {
    return kindHere(queue) === 'paired' || this.joint.paired.has(queue)
  }
}
