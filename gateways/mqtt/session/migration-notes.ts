// While a vhost is migrated, the old broker routes and has the sessions too. So connections tell the migration what
// they do with theirs, in rows that outlast a crash. It deletes each row when it has acted on it.
//
//   mqtt.note   vhost id | 0 | when, ms since 1970 (u64) | count (u32) | connection (u32)     a SessionNote

import { Buffer } from 'node:buffer'
import { pack } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { SessionEvent, SessionNote } from '../../host/mqtt-state.ts'
import type { Client } from './client.ts'
import type { KeyValueClient } from './key-value-client.ts'

export const noteTable = 'mqtt.note'
const lookMs = 25

export class MigrationNotes {
  private readonly store: KeyValueClient
  private count = 0

  constructor(store: KeyValueClient) {
    this.store = store
  }

  /** Sets `client.isMigrating`. The session of a bridge is only here. */
  find(client: Client, vhost: string, done: () => void = () => undefined): void {
    if (client.host.peer.bridgeVhost !== undefined) return done()
    client.bus.requestMeanwhile(registryShard, { op: 'isMigrating', vhost }, (reply) => {
      client.isMigrating = reply.error === undefined && reply.isMigrating
      done()
    })
  }

  /** Calls `done` when the old broker routes by what the client now has for these filters. */
  onChanged(client: Client, names: readonly string[], isResumed: boolean, done: () => void): void {
    if (!client.isMigrating) return done()
    const { byName } = client.subscriptions
    const added = names.flatMap((name) => byName.get(name) ?? [])
    const removed = names.filter((name) => !byName.has(name))
    const event = { kind: 'changes', added, removed, lasts: client.durable || isResumed } as const
    this.find(client, client.bus.vhost, () =>
      client.isMigrating ? this.ask(client, event, done) : done(),
    )
  }

  /** A session that ends with its connection was never on the old broker, unless it was resumed. */
  onLeft(client: Client, isResumed: boolean): void {
    if (!client.isMigrating || !(client.durable || isResumed)) return
    const { port, vhost } = client.bus
    // Nobody would delete a note after the end of the migration. The answer may outlast the connection.
    const onReply = (reply: Answer<'isMigrating'>): void => {
      if (reply.error === undefined && reply.isMigrating)
        this.tell(client, { kind: client.durable ? 'leaves' : 'ends' })
    }
    port.request<'isMigrating'>(registryShard, { op: 'isMigrating', vhost }, { onReply })
  }

  /** Returns the key of the row. */
  tell({ bus, host, session, settings }: Client, event: SessionEvent): Buffer {
    const at = host.wall()
    const order = Buffer.alloc(16)
    order.writeBigUInt64BE(BigInt(Math.floor(at)))
    order.writeUInt32BE(this.count++ >>> 0, 8)
    order.writeUInt32BE(bus.slot >>> 0, 12)
    const key = Buffer.concat([notePrefix(bus.vhostId), order])
    const note: SessionNote = { ...event, session, at, until: at + settings.loginTimeoutMs }
    this.store.write(noteTable, key, Buffer.from(pack(note)), () => undefined)
    return key
  }

  /** Tells, and waits until the migration has acted. It cannot while the old broker is down, so the wait has a limit. */
  ask(client: Client, event: SessionEvent, done: (isAnswered: boolean) => void): void {
    const { bus, host, settings } = client
    const key = this.tell(client, event)
    const giveUpAt = host.now() + settings.loginTimeoutMs
    const look = (): void =>
      this.store.get(noteTable, key, (value) => {
        if (bus.closed) return
        if (value === undefined || host.now() >= giveUpAt)
          return bus.guard(() => done(value === undefined))
        const at = host.now() + lookMs
        client.onResumed = () => {
          if (host.now() < at) return
          client.onResumed = undefined
          look()
        }
        host.wakeAt(at + 1)
      })
    look()
  }
}

export function notePrefix(vhostId: number): Buffer {
  return Buffer.from(`${vhostId}\0`)
}
