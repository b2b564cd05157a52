// The flags that a publish has in a gateway's record, computed anew for a message that comes from a
// queue or from an exchange that has delayed it. They can't be taken from its row, because the log
// does not store all of them.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { PropertyScan, propertyFlags } from '../../../shared/message/properties.ts'
import type { MessageTable } from './message-table.ts'

const scan = new PropertyScan()
/** Flags that can't be computed from the properties, and that every row has. */
const rowFlags: number = EntryFlag.persistent | EntryFlag.died

/** The publish flags of the message in `row`. */
export function publishFlagsOf(messages: MessageTable, row: number): number {
  const bytes = messages.slabBytesOf(messages.slab[row] as number)
  const propsAt = messages.propsAt(row)
  scan.scan(bytes, propsAt, messages.propsSize[row] as number)
  return ((messages.flags[row] as number) & rowFlags) | (propertyFlags(scan) & ~rowFlags)
}
