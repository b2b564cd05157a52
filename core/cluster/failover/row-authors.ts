// A connection that a journal closes has lost its MQTT client id, so its client may already use the session through
// another node. Its rows would undo that: a retained will, for example, would replace what the client has published
// since. So they are left out, as if its node had died.

import type { OpOf } from '../../../shared/bus/control.ts'
import type { OpenConnection } from './open-sessions.ts'

type Write = OpOf<'keyValueWrite'>

export class RowAuthors {
  /** A write can outlast a connection, whose number may then belong to another one. */
  private readonly byRow: WeakMap<Write['rows'][number], OpenConnection> = new WeakMap()
  private readonly cutOff: WeakSet<OpenConnection> = new WeakSet()
  private readonly connections: ReadonlyMap<number, OpenConnection>

  constructor(connections: ReadonlyMap<number, OpenConnection>) {
    this.connections = connections
  }

  /** The journal is about to close this connection. */
  onCutOff(slot: number): void {
    const connection = this.connections.get(slot)
    if (connection !== undefined) this.cutOff.add(connection)
  }

  /** What is sent of a write that has come from the gateway. */
  toSend({ authors, ...op }: Write): Write {
    const rows = op.rows.filter((row, index) => {
      const slot = authors?.[index] ?? 0
      const author = this.connections.get(slot)
      if (author !== undefined) this.byRow.set(row, author)
      return slot === 0 || author !== undefined
    })
    return { ...op, rows }
  }

  /** What is repeated of it to the next leader. */
  toRepeat(op: Write): Write {
    const rows = op.rows.filter((row) => {
      const author = this.byRow.get(row)
      return author === undefined || !this.cutOff.has(author)
    })
    return { ...op, rows, isRepeated: true }
  }
}
