// Gives a migration the notes of connections (session/migration-notes.ts).

import { Buffer } from 'node:buffer'
import { unpack } from '../../../shared/bus/control.ts'
import type { SessionNote, SessionNotes, VhostName } from '../../host/mqtt-state.ts'
import type { GatewayHost } from '../../host/protocol.ts'
import type { KeyValueClient, StoredRow } from '../session/key-value-client.ts'
import { notePrefix, noteTable } from '../session/migration-notes.ts'
import { ask } from './asking.ts'

const pageBytes = 16 * 1024

export class StoredNotes implements SessionNotes {
  private readonly host: GatewayHost
  private readonly store: KeyValueClient

  constructor(host: GatewayHost, store: KeyValueClient) {
    this.host = host
    this.store = store
  }

  async take(
    { id }: VhostName,
    act: (notes: readonly SessionNote[]) => Promise<void>,
  ): Promise<number> {
    const { host, store } = this
    const prefix = notePrefix(id)
    const rows = await ask<readonly StoredRow[]>(host, (done) =>
      store.scan(noteTable, prefix, null, null, pageBytes, done),
    )
    if (rows.length > 0) await act(rows.map(([, value]) => unpack<SessionNote>(value)))
    const keys = rows.map(([key]) => Buffer.concat([prefix, key]))
    await Promise.all(
      keys.map((key) => ask(host, (done) => store.write(noteTable, key, null, done))),
    )
    return rows.length
  }
}
