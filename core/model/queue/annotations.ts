// Headers that consumers have added to a message when they gave it back (AMQP 1.0: the annotations
// of the outcome `modified`). The message is copied with these headers. They are also logged by
// position, so that it gets them again when it is read back from disk.

import { Reader } from '../../../shared/bytes/reader.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { readTable, writeTable } from '../../../shared/message/field-table.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Log, QueueLog } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'

/**
 * Limit for the added headers of one message, in bytes. Further ones are left out, so that every
 * client can still read the message.
 */
export const annotationBytesMax: number = 16 * 1024

export interface AnnotationContext {
  readonly messages: MessageTable
  readonly log: Log
  /**
   * Copies a message with these headers. The new row has one holder; -1: there is no room for a
   * copy.
   */
  readonly copyWithHeaders?: (row: number, headers: FieldTable) => number
}

export class Annotations {
  /** The added headers by position, encoded as the log has them. */
  readonly tables: Map<number, Uint8Array>
  private readonly context: AnnotationContext
  private readonly logOf: (position: number) => QueueLog | undefined

  constructor(context: AnnotationContext, logOf: (position: number) => QueueLog | undefined) {
    this.tables = new Map()
    this.context = context
    this.logOf = logOf
  }

  /**
   * Adds headers to the message at `position`, in place of those with the same names. Returns the
   * row to use from now on; `row` may have been released.
   */
  add(row: number, position: number, headers: FieldTable): number {
    const old = this.tables.get(position)
    const before = old === undefined ? [] : decode(old)
    const names = new Set(headers.map(([name]) => name))
    const writer = new Writer(256)
    writeTable(writer, [...before.filter(([name]) => !names.has(name)), ...headers])
    const table = writer.finish()
    if (table.length > annotationBytesMax) return row
    this.tables.set(position, table)
    const log = this.logOf(position)
    if (log !== undefined) this.context.log.annotate(log, position, table)
    return this.replace(row, headers)
  }

  /**
   * Adds the headers again to a message that was read from disk. Returns the row to use from now
   * on.
   */
  apply(row: number, position: number): number {
    const table = this.tables.get(position)
    return table === undefined ? row : this.replace(row, decode(table))
  }

  // If there is no room for a copy the message stays as it was: better without headers than lost.
  private replace(row: number, headers: FieldTable): number {
    const { messages, copyWithHeaders } = this.context
    const copy = copyWithHeaders?.(row, headers) ?? -1
    if (copy < 0) return row
    messages.release(row)
    return copy
  }
}

function decode(table: Uint8Array): FieldTable {
  return readTable(new Reader(table, 0, table.length, ReplyCode.INTERNAL_ERROR))
}
