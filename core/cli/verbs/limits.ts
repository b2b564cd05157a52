// Limits of users and virtual hosts.

import { isItem } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import { isListing } from '../output/result.ts'
import type { Call, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'
import type { ListVerb } from './listing.ts'
import { listVerb } from './listing.ts'

export const listLimits: Verb = listVerb({
  name: 'list_limits',
  about: 'list the limits of the node, virtual hosts and users, with their use',
  banner: () => 'Listing limits ...',
  path: () => '/limits',
  columns: {
    scope: 'scope',
    owner: 'owner',
    name: 'name',
    used: 'used',
    max: 'max',
    refused: 'refused',
  },
})

/** Makes a verb that prints a table, or only the limits as JSON unless `isForAll`. */
export function limitsVerb(
  list: Omit<ListVerb, 'columns'>,
  owner: string,
  isForAll: (call: Call) => boolean,
): Verb {
  const shown = (value: unknown): string => JSON.stringify(value)
  const verb = listVerb({ ...list, columns: { [owner]: owner, limits: { reads: 'value', shown } } })
  return {
    ...verb,
    run: async (call) => {
      const result = await verb.run(call)
      if (isForAll(call) || !isListing(result)) return result
      const text = String(result.rows[0]?.['limits'] ?? '{}')
      return { text, value: JSON.parse(text) }
    },
  }
}

/** Parses limits such as `{"max-connections": 10}`. */
export function parseLimits(text: string): [name: string, value: unknown][] {
  const limits = parseJson(text, 'what limits are to be set')
  if (isItem(limits)) return Object.entries(limits)
  throw new CliError(`limits are a JSON object such as {"max-connections": 10}`, exitCodes.data)
}
