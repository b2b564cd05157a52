// RabbitMQ has a queue for a lasting session's messages of QoS 0 too. Those that wait in it go to the session's queue
// here. While the client is connected here, the feed brings it the later ones, so their copies are dropped.

import { migrationTag } from '../../../../shared/links/migration.ts'
import type { MqttSubscription } from '../../../host/mqtt-state.ts'
import { directQueue, sessionQueue } from '../../../mqtt/mapping/topic.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { Control } from '../control.ts'
import type { Joint } from '../joint.ts'
import type { Leg } from '../legs.ts'
import { isWarren } from '../old/mqtt-sessions.ts'
import { unpackForm } from './topics.ts'

const pauseMs = 20

export class DirectQueues {
  private readonly joint: Joint
  private readonly control: Control
  /** By the name of the session. */
  private readonly legs: Map<string, Leg> = new Map()
  /** The sessions that have such a queue. */
  private readonly sessions: Set<string> = new Set()

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
  }

  note(session: string, subscriptions: readonly MqttSubscription[]): void {
    const hasQueue =
      !isWarren(this.joint.state().product) && subscriptions.some(({ qos }) => qos === 0)
    if (hasQueue) this.sessions.add(session)
    else this.sessions.delete(session)
  }

  known(): string[] {
    return [...this.sessions]
  }

  followed(): string[] {
    return [...this.legs.keys()]
  }

  /** The client is connected here. `hasBacklog`: it has not got what waits now. */
  async follow(session: string, hasBacklog: boolean): Promise<void> {
    if (this.legs.has(session) || !this.sessions.has(session)) return
    const found = await this.control.look(directQueue(session))
    if (found !== undefined) await this.start(session, hasBacklog ? found.messages : 0).tried
  }

  async stop(session: string): Promise<void> {
    const leg = this.legs.get(session)
    this.legs.delete(session)
    await leg?.stop()
  }

  /** Fetches what waits for a client that is away. Resolves to how much that was. */
  async fetch(session: string): Promise<number> {
    const count = async (): Promise<number> =>
      (await this.control.look(directQueue(session)))?.messages ?? 0
    const waiting = this.legs.has(session) ? 0 : await count()
    if (waiting === 0 || !this.joint.vhost.queues.has(sessionQueue(session))) return 0
    const leg = this.start(session, Infinity)
    await leg.tried
    do await this.joint.pause(pauseMs)
    while (leg.moved() < waiting && !(leg.isQuiet() && (await count()) === 0))
    await this.stop(session)
    return waiting
  }

  private start(session: string, backlog: number): Leg {
    const leg: Leg = this.joint.legs.start(
      `queue '${directQueue(session)}'`,
      'fetched',
      (attempt) => this.open(attempt, session, () => backlog - leg.moved()),
    )
    this.legs.set(session, leg)
    return leg
  }

  private async open(attempt: Attempt, session: string, backlog: () => number): Promise<void> {
    const { joint } = this
    const target = joint.vhost.queues.get(sessionQueue(session))
    const here = await joint.connectHere(attempt, target?.id)
    const ackMode = 'on-confirm'
    const options = { tag: migrationTag, prefetch: 200, ackMode, arguments: [] } as const
    let left = target === undefined ? 0 : backlog()
    attempt.forward(
      await joint.sharedSources.open(attempt, { queue: directQueue(session), ...options }),
      await here.openDestination({ ackMode, queue: target?.name }),
      { ackMode, transforms: [() => left-- > 0, unpackForm] },
    )
  }
}
