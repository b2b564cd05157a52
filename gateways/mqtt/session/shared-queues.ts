// Deletes the queue of a shared subscription when its last member has left. Members that are
// connected consume the queue, and those that are away are found in the store (session-rows.ts).

import { mapKey } from '../../../shared/text-map.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import type { Clock } from '../../host/protocol.ts'
import { sharedQueue } from '../mapping/topic.ts'
import type { KeyValueClient } from './key-value-client.ts'
import { deleteQueue } from './queue-requests.ts'
import { inSequence } from './sequence.ts'
import { SessionRows, scanMembers } from './session-rows.ts'
import type { Subscription } from './subscription.ts'

type OnAnswer = (hasMember: boolean) => void

export class SharedQueues {
  private readonly store: KeyValueClient
  private readonly clock: Clock
  /** For each subscription whose members are being searched, who waits for the next search. */
  private readonly nextAskers: Map<string, OnAnswer[]> = new Map()

  constructor(store: KeyValueClient, clock: Clock) {
    this.store = store
    this.clock = clock
  }

  /** The session that has left these subscriptions must have no consumers for them, and no rows unless it has expired. */
  deleteAbandoned(bus: BusConnection, left: readonly Subscription[], done: () => void): void {
    const { vhostId } = bus
    const step = ({ name, shared }: Subscription, next: () => void): void => {
      if (shared === undefined) return next()
      const decide = (hasMember: boolean): void => {
        if (bus.closed) return
        bus.guard(hasMember ? next : () => deleteQueue(bus, sharedQueue(shared), true, next))
      }
      this.askForMember(vhostId, name, decide)
    }
    inSequence(left, step, done)
  }

  /**
   * Sessions that end together share a search, or each would go through all the others. One that has begun may have
   * found the asker itself, so it takes the next.
   */
  private askForMember(vhostId: number, name: string, done: OnAnswer): void {
    const key = mapKey(`${vhostId} ${name}`)
    const search = (askers: readonly OnAnswer[]): void => {
      const next: OnAnswer[] = []
      this.nextAskers.set(key, next)
      this.findMember(vhostId, name, null, (hasMember) => {
        if (next.length > 0) search(next)
        else this.nextAskers.delete(key)
        for (const each of askers) each(hasMember)
      })
    }
    const waiting = this.nextAskers.get(key)
    if (waiting === undefined) search([done])
    else waiting.push(done)
  }

  private findMember(
    vhostId: number,
    name: string,
    after: Uint8Array | null,
    done: OnAnswer,
  ): void {
    const { clock, store } = this
    scanMembers(store, vhostId, name, after, (sessions, more) => {
      const check = (session: string, next: () => void): void =>
        new SessionRows(store, vhostId, session).keeps(name, clock.wall(), (isKept) =>
          isKept ? done(true) : next(),
        )
      inSequence(sessions, check, () =>
        more === null ? done(false) : this.findMember(vhostId, name, more, done),
      )
    })
  }
}
