// The part of a migration that serves the clients of MQTT. It acts on the notes of their connections
// (gateways/mqtt/session/migration-notes.ts), and at the end copies the sessions of those that have not come.

import { sessionName } from '../../../../shared/message/mqtt-session-name.ts'
import type { TopologyChange } from '../../../../shared/topology/topology-change.ts'
import type { MqttState, SessionNote } from '../../../host/mqtt-state.ts'
import { bridgeClientPrefix, isOwnTopic, sharedParts } from '../../../mqtt/mapping/topic.ts'
import { BrokerError, deleteQueue } from '../../ends/broker-client.ts'
import { messageOf } from '../../runtime/attempt.ts'
import type { Transform } from '../../runtime/ends.ts'
import type { Control } from '../control.ts'
import type { Joint, Part } from '../joint.ts'
import { reconnectDelayMs } from '../legs.ts'
import { mqttQueue } from '../old/copied.ts'
import { isWarren, sessionNames } from '../old/mqtt-sessions.ts'
import { OldBrokerError } from '../old/old-broker.ts'
import { DirectQueues } from './direct-queues.ts'
import { Feed } from './feed.ts'
import { RabbitSessions, WarrenSessions } from './old-sessions.ts'
import { Retained } from './retained.ts'
import { SessionRefusal, Sessions } from './sessions.ts'
import { packForm } from './topics.ts'

const notesMs = 25
const presenceMs = 15_000
const sessionsAtOnce = 16

export class MqttMove implements Part {
  private readonly joint: Joint
  private readonly control: Control
  private readonly state: MqttState
  private readonly feed: Feed
  private readonly direct: DirectQueues
  private readonly sessions: Sessions
  private readonly retained: Retained
  /** The sessions of the old broker that were copied for the end. */
  private readonly brought: Set<string> = new Set()
  private started: Promise<void> = Promise.resolve()
  private turn: Promise<unknown> = Promise.resolve()
  /** Before, the start is itself among the preparations. */
  private isFollowing = false
  private isClosed = false

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
    this.state = joint.host.mqttState()
    this.feed = new Feed(joint, control)
    this.direct = new DirectQueues(joint, control)
    const there = new (this.isWarren() ? WarrenSessions : RabbitSessions)(joint, control)
    this.sessions = new Sessions(joint, this.state.sessions, there, this.direct)
    this.retained = new Retained(joint, this.state.retained)
  }

  /** For what clients publish here. */
  readonly onPublish: Transform = (message) => {
    this.retained.onPublish(message)
    return packForm(message)
  }

  start(hasOutbox: boolean): void {
    this.isClosed = !hasOutbox || ['releasing', 'switching'].includes(this.joint.state().phase)
    this.started = this.resume()
    this.joint.prepare(this.started)
    this.inBackground(this.started.then(() => this.followNotes()))
  }

  onChange(change: TopologyChange): void {
    // Only Warren has shared subscriptions, and so ends them by itself.
    if (change.change !== 'queueDeleted' || !change.name.startsWith('mqtt-shared-')) return
    if (!this.isWarren() && !this.isClosed)
      this.joint.prepare(this.control.inTurn((client) => deleteQueue(client, change.name)))
  }

  /** Pairs the queues of all sessions whose messages are to move at this step. */
  async pairAll(): Promise<void> {
    const { brought, joint } = this
    await this.started
    if (this.isClosed || joint.state().phase === 'undoing') return
    const all = await this.namesThere()
    const due = all.filter((name) => !brought.has(name) && sessionName(name) === name)
    await this.forEach(due, async (name) => {
      await this.sessions.bring(name)
      brought.add(name)
    })
  }

  /** Whether this is a queue of MQTT that nobody need wait for. */
  staysThere(name: string): boolean {
    const { paired, vhost } = this.joint
    const queue = vhost.queues.get(name)
    return mqttQueue.test(name) && !(queue !== undefined && paired.has(queue))
  }

  async fetchRest(): Promise<number> {
    let count = await this.feed.left()
    await this.forEach(this.direct.known(), async (name) => {
      const fetched = await this.direct.fetch(name)
      count += fetched
    })
    return count
  }

  async giveBack(): Promise<number> {
    const notes = await this.inTurn(() => this.takeNotes())
    await this.retained.giveBack()
    return notes
  }

  async onClosed(): Promise<void> {
    if (!this.isClosed && this.joint.state().phase === 'closing') await this.retained.fetchRest()
    this.isClosed = true
    await Promise.all(this.direct.followed().map((name) => this.direct.stop(name)))
    await this.feed.close()
  }

  async leave(): Promise<void> {
    await this.inTurn(() => this.takeNotes())
    await this.retained.forget()
  }

  /** Catches up with what clients have done here while the brokers were apart, or before the start. */
  private async resume(): Promise<void> {
    const { joint, sessions } = this
    const here = (await Array.fromAsync(this.state.sessions.list(joint.vhost)))
      .flat()
      .filter(({ name }) => !name.startsWith(bridgeClientPrefix))
    const names = here.map(({ name }) => name)
    const pairAll = (): void => {
      for (const name of names) sessions.pair(name)
    }
    if (this.isClosed) return pairAll()
    await this.inTurn(() => this.feed.follow())
    await this.inTurn(() => this.takeNotes())
    const there = new Set(names.length === 0 ? [] : await this.namesThere())
    const send = (name: string): Promise<void> => sessions.send(name, false)
    await this.forEach(
      names.filter((name) => !there.has(name)),
      send,
    )
    // A clean start may have come meanwhile.
    await this.inTurn(() => this.takeNotes())
    pairAll()
    const online = here.filter(({ leftAt, name }) => leftAt === 0 && there.has(name))
    this.inBackground(
      this.forEach(
        online.map(({ name }) => name),
        send,
      ),
    )
    this.retained.follow()
    joint.repeat(presenceMs, () => this.checkPresence())
  }

  private namesThere(): Promise<string[]> {
    const { old, state, vhost } = this.joint
    return this.inTurn(() => sessionNames(old, vhost.name, state().product))
  }

  private inBackground(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.joint.attempt.fail(error))
  }

  private async followNotes(): Promise<void> {
    this.isFollowing = true
    for (;;) if ((await this.inTurn(() => this.takeNotes())) === 0) await this.joint.pause(notesMs)
  }

  /** A client that is refused, or whose gateway dies, leaves no note. */
  private async checkPresence(): Promise<void> {
    await this.forEach(this.direct.followed(), async (name) => {
      const state = await this.state.sessions.stateOf(this.joint.vhost, name)
      const leftMs = state === undefined ? Infinity : this.joint.host.wall() - state.leftAt
      // One that is just arriving counts as having left a moment ago.
      if (state?.leftAt !== 0 && leftMs > presenceMs) await this.direct.stop(name)
    })
  }

  /** Resolves to their number. */
  private async takeNotes(): Promise<number> {
    const { joint } = this
    const since = joint.state().startedAt
    for (let count = 0; ;) {
      const taken = await this.state.notes.take(joint.vhost, (notes) =>
        this.onNotes(this.isClosed ? [] : notes.filter(({ at }) => at >= since)),
      )
      count += taken
      if (taken < sessionsAtOnce) return count
    }
  }

  private async onNotes(notes: readonly SessionNote[]): Promise<void> {
    const { feed, retained, sessions } = this
    const fed: string[] = []
    const subscribed: string[] = []
    const bySession = Map.groupBy(notes, ({ session }) => session)
    await this.inParallel([...bySession.keys()], async (session) => {
      for (const note of bySession.get(session) ?? []) {
        const isLocal = note.kind === 'changes' && !note.lasts
        for (const { name, qos } of await sessions.onNote(note)) {
          if (sharedParts(name) !== undefined || isOwnTopic(name)) continue
          if (qos === 0 || isLocal) fed.push(name)
          if (note.kind === 'changes') subscribed.push(name)
        }
      }
    })
    await feed.want(fed)
    await retained.fetch(subscribed)
    // The queue of a shared subscription is declared there like any other.
    if (this.isFollowing) await Promise.all(this.joint.preparations)
  }

  /** Clients wait for their notes, so those come before each few sessions. */
  private async forEach(names: string[], work: (name: string) => Promise<void>): Promise<void> {
    for (let at = 0; at < names.length; at += sessionsAtOnce) {
      await this.inTurn(async () => {
        await this.takeNotes()
        await this.inParallel(names.slice(at, at + sessionsAtOnce), work)
      })
    }
  }

  /** A session that either broker refuses holds up no other, and stays as it is there. */
  private async inParallel(names: string[], work: (name: string) => Promise<void>): Promise<void> {
    const due = names.values()
    const loop = async (): Promise<void> => {
      for (const name of due) {
        await work(name).catch((error: unknown) => {
          if (!isRefusal(error)) throw error
          this.joint.attempt.warn(`the MQTT session '${name}' cannot move: ${messageOf(error)}`)
        })
      }
    }
    await Promise.all(Array.from({ length: sessionsAtOnce }, loop))
  }

  /** Messages move without the HTTP API, so work that finds it down waits for it. */
  private inTurn<T>(work: () => Promise<T>): Promise<T> {
    const tryIt = (): Promise<T> =>
      work().catch(async (error: unknown) => {
        if (!(error instanceof OldBrokerError)) throw error
        this.joint.apiProblem = error.message
        await this.joint.pause(reconnectDelayMs)
        return tryIt()
      })
    const done = this.turn.then(tryIt)
    this.turn = done
    return done
  }

  private isWarren(): boolean {
    return isWarren(this.joint.state().product)
  }
}

function isRefusal(error: unknown): boolean {
  if (error instanceof OldBrokerError) return error.status === 400 || error.status === 405
  return error instanceof BrokerError || error instanceof SessionRefusal
}
