// Keeps the sessions that outlive their connections alike on both brokers. The old broker's is the one that counts:
// it is copied when its client comes, and gets each change that the client makes here before that is acknowledged.
// The queues of the two are then a pair like any other.

import type {
  MqttSessions,
  MqttSubscription,
  SessionClaim,
  SessionNote,
  SessionState,
} from '../../../host/mqtt-state.ts'
import { sessionQueue } from '../../../mqtt/mapping/topic.ts'
import type { Joint } from '../joint.ts'
import type { DirectQueues } from './direct-queues.ts'
import type { OldSessions } from './old-sessions.ts'

type Change = Extract<SessionNote, { kind: 'changes' }>

export class Sessions {
  private readonly joint: Joint
  private readonly here: MqttSessions
  private readonly there: OldSessions
  private readonly direct: DirectQueues

  constructor(joint: Joint, here: MqttSessions, there: OldSessions, direct: DirectQueues) {
    this.joint = joint
    this.here = here
    this.there = there
    this.direct = direct
  }

  /** Resolves to the subscriptions that are about to take effect. */
  async onNote(note: SessionNote): Promise<readonly MqttSubscription[]> {
    const { session } = note
    const isAwaited = this.joint.host.wall() < note.until
    if (note.kind === 'changes') {
      if (note.lasts) await this.send(session, isAwaited, note)
      return note.added
    }
    if (note.kind === 'arrives' && isAwaited) return this.onArrival(session)
    if (note.kind !== 'arrives') await this.direct.stop(session)
    if (note.kind === 'ends') await this.there.end(session)
    else await this.send(session, false)
    return []
  }

  /** Copies the session of a client that is not connected here. */
  async bring(session: string): Promise<void> {
    const state = await this.copy(session, 'ifFree')
    if (state === undefined) return
    this.pair(session)
    this.direct.note(session, state.subscriptions)
  }

  /** Gives the old broker what it lacks of the session here, and the times of that. */
  async send(session: string, hasArrived: boolean, change?: Change): Promise<void> {
    const [here, there] = await this.read(session)
    if (here === undefined) return
    const isOnline = here.leftAt === 0
    const { added = [], removed = [] } = change ?? {}
    // The client may have changed its subscriptions there since it has left.
    const changed = [...(isOnline || there === undefined ? here.subscriptions : []), ...added]
    const keys = new Set([...changed.map(({ name }) => name), ...removed].map(this.there.keyOf))
    const isChanged = ({ name }: MqttSubscription): boolean => keys.has(this.there.keyOf(name))
    const own = [...here.subscriptions.filter(({ name }) => !removed.includes(name)), ...added]
    const subscriptions = [
      ...(there?.subscriptions.filter((each) => !isChanged(each)) ?? []),
      ...new Map(own.filter(isChanged).map((each) => [each.name, each])).values(),
    ]
    const latest = there !== undefined && !isOnline && there.leftAt > here.leftAt ? there : here
    const hasQueue = this.joint.vhost.queues.has(sessionQueue(session))
    await this.there.write(session, { ...latest, hasQueue, subscriptions }, hasArrived)
    this.pair(session)
    this.direct.note(session, subscriptions)
    if (isOnline) await this.direct.follow(session, false)
  }

  /** From now on its messages move. Before, they could be those of an earlier session. */
  pair(session: string): void {
    const queue = this.joint.vhost.queues.get(sessionQueue(session))
    if (queue !== undefined && queue.owner === undefined) this.joint.paired.add(queue)
  }

  private async onArrival(session: string): Promise<readonly MqttSubscription[]> {
    const state =
      (await this.copy(session, 'held')) ?? (await this.here.stateOf(this.joint.vhost, session))
    if (state === undefined) return []
    const hasQueue = this.joint.vhost.queues.has(sessionQueue(session))
    await this.there.write(session, { ...state, hasQueue, leftAt: 0 }, true)
    this.pair(session)
    this.direct.note(session, state.subscriptions)
    await this.direct.follow(session, true)
    return state.subscriptions
  }

  private async copy(session: string, claim: SessionClaim): Promise<SessionState | undefined> {
    const { host, vhost } = this.joint
    const [here, there] = await this.read(session)
    if (there === undefined) return undefined
    const state = {
      ...there,
      leftAt: there.leftAt || host.wall(),
      subscriptions: this.there.complete(there.subscriptions, here?.subscriptions ?? []),
    }
    const outcome = await this.here.put(vhost, session, state, claim)
    if (typeof outcome !== 'string') throw new SessionRefusal(outcome.text)
    return outcome === 'stored' ? state : undefined
  }

  private read(session: string): Promise<[SessionState | undefined, SessionState | undefined]> {
    return Promise.all([this.here.stateOf(this.joint.vhost, session), this.there.read(session)])
  }
}

/** This node does not take a session, as for a limit. */
export class SessionRefusal extends Error {}
