// Stores a will from its CONNECT until it is published or cancelled, so that it outlives the gateway or the node of
// its client. Only the connection that has the client id may change the row.
//
//   mqtt.will   vhost id | 0 | session     the will, its user, and when it is due

import { Buffer } from 'node:buffer'
import { noBytes } from '../../../shared/bytes/empty.ts'
import type { AbsentName } from './absent-client.ts'
import type { KeyValueClient } from './key-value-client.ts'
import { readSessionUser } from './session-user.ts'
import type { Will } from './will.ts'
import { decodeWill, encodeWill } from './will.ts'

const table = 'mqtt.will'
const pageBytes = 64 * 1024

export interface WillKey {
  readonly vhostId: number
  readonly session: string
}

export interface StoredWill extends AbsentName, WillKey {
  readonly will: Will
  /** The name of the connection that has left it. */
  readonly connectionName: string
  /** Milliseconds since 1970. It is 0 until somebody has seen that connection end. */
  readonly dueAt: number
}

export class WillRows {
  private readonly store: KeyValueClient

  constructor(store: KeyValueClient) {
    this.store = store
  }

  load(key: WillKey, done: (stored: StoredWill | undefined) => void): void {
    this.store.get(table, keyOf(key), (value) => done(value && readWill(value)))
  }

  /** `author` is the number of the connection that has the client id. */
  save(stored: StoredWill, author: number, done: () => void = () => undefined): void {
    const value = Buffer.from(JSON.stringify({ ...stored, will: encodeWill(stored.will) }))
    this.store.write(table, keyOf(stored), value, done, author)
  }

  remove(key: WillKey, author: number): void {
    this.store.write(table, keyOf(key), null, () => undefined, author)
  }

  /** Reads a page of all wills. `next` says where the following page begins, null after the last one. */
  scan(
    after: Uint8Array | null,
    done: (wills: readonly StoredWill[], next: Uint8Array | null) => void,
  ): void {
    this.store.scan(table, noBytes, null, after, pageBytes, (rows, next) => {
      const wills = rows.flatMap(([, value]) => readWill(value) ?? [])
      done(wills, next)
    })
  }
}

function keyOf({ session, vhostId }: WillKey): Buffer {
  return Buffer.from(`${vhostId}\0${session}`)
}

function readWill(value: Uint8Array): StoredWill | undefined {
  const row = JSON.parse(Buffer.from(value).toString('utf8')) as Readonly<Record<string, unknown>>
  const { clientId, connectionName, dueAt, session, vhost, vhostId, will } = row
  if (will === undefined) return undefined
  return {
    ...readSessionUser(row),
    vhost: String(vhost),
    vhostId: Number(vhostId),
    clientId: String(clientId),
    session: String(session),
    will: decodeWill(will as Record<string, unknown>),
    connectionName: String(connectionName),
    dueAt: Number(dueAt),
  }
}
