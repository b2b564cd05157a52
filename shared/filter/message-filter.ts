// A filter for messages, in whichever language it was written.

import type { FilterValue } from './filter-value.ts'

/** What a filter can ask about a message. */
export interface FilteredMessage {
  /** The priority in the header, or the default of the standard. */
  readonly priority: number
  /** A field of the properties section, by its place in the list (3.2.4). */
  property(place: number): FilterValue
  /** An application property. The name is given in bytes, as in a FilterValue. */
  application(name: string): FilterValue
  hasApplication(name: string): boolean
  /** The time since 1970, in milliseconds. */
  wall(): number
}

export interface MessageFilter {
  matches(message: FilteredMessage): boolean
}

/** A filter for messages that pass all of `filters` (3.5.8). */
export function allOf(filters: readonly MessageFilter[]): MessageFilter {
  return { matches: (message) => filters.every((filter) => filter.matches(message)) }
}
