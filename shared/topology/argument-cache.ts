// There may be a hundred thousand queues, but few different sets of arguments. Queues with the same ones
// share the table, and the settings that follow from it.

import type { FieldTable } from '../message/value.ts'
import type { QueueSettings, QueueTypeName } from '../queue-settings.ts'
import { queueSettings } from './effective-settings.ts'

export interface SharedArguments {
  readonly table: FieldTable
  /** Those of a queue to which no policy applies. */
  readonly settings: QueueSettings
}

const entriesMax = 16

export class ArgumentCache {
  /** The newest first. */
  readonly #entries: SharedArguments[] = []

  share(table: FieldTable, type: QueueTypeName): SharedArguments {
    for (const known of this.#entries) {
      if (known.settings.type === type && isIdentical(known.table, table)) return known
    }
    const made = { table, settings: queueSettings(table, type) }
    if (this.#entries.unshift(made) > entriesMax) this.#entries.pop()
    return made
  }
}

/** Order and integer widths count too, since clients can read the arguments back. */
function isIdentical(a: FieldTable, b: FieldTable): boolean {
  if (a.length !== b.length) return false
  return a.every((field, i) => {
    const other = b[i]
    return (
      other?.[0] === field[0] &&
      other[1].type === field[1].type &&
      other[1].value === field[1].value
    )
  })
}
