// What clients say about themselves is kept for as long as they are connected, and hardly ever read. So
// it is kept as text, which takes a tenth of the memory that its objects would.

import { pack, unpack } from '../../shared/bus/control.ts'
import type { FieldTable } from '../../shared/message/value.ts'
import { fieldOf, textOf } from '../../shared/message/value.ts'

/** A packed table, one character for each byte; empty for an empty table. */
export type KeptTable = string

export function keepTable(table: FieldTable): KeptTable {
  return table.length === 0 ? '' : Buffer.from(pack(table)).toString('latin1')
}

export function readTable(kept: KeptTable): FieldTable {
  return kept === '' ? [] : unpack(Buffer.from(kept, 'latin1'))
}

/** What a client calls its connection, by the properties that it has sent. */
export function givenNameIn(properties: KeptTable): string | undefined {
  return textOf(fieldOf(readTable(properties), 'connection_name'))
}
