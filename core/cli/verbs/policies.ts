// Policies set arguments for many queues and exchanges at once. Operator policies limit what users can set.

import { path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import type { Argument, Options, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'
import { listVerb, sameNames } from './listing.ts'

interface Kind {
  /** The part after `set_` in the name of the verb. */
  readonly verb: string
  readonly plural: string
  readonly called: string
  /** The first part of the path in the HTTP API. */
  readonly folder: string
  readonly listing: string
}

const kinds: readonly Kind[] = [
  {
    verb: 'policy',
    plural: 'policies',
    called: 'policy',
    folder: 'policies',
    listing: 'Listing policies',
  },
  {
    verb: 'operator_policy',
    plural: 'operator_policies',
    called: 'operator policy',
    folder: 'operator-policies',
    listing: 'Listing operator policy overrides',
  },
]

const applyTo = ['all', 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges']
const name: Argument = { name: 'name' }

export const policyVerbs: readonly Verb[] = kinds.flatMap((kind) => [
  matchesVerb(kind),
  listVerb({
    name: `list_${kind.plural}`,
    about: `list ${kind.called.replace('policy', 'policies')} of a virtual host`,
    banner: ({ vhost }) => `${kind.listing} for vhost "${vhost}" ...`,
    path: ({ vhost }) => `/${kind.folder}${path`/${vhost}`}`,
    columns: {
      vhost: 'vhost',
      name: 'name',
      pattern: 'pattern',
      'apply-to': 'apply-to',
      definition: { reads: 'definition', shown: (value) => JSON.stringify(value) },
      priority: 'priority',
    },
  }),
  {
    name: `set_${kind.verb}`,
    about: `add a ${kind.called}, or change one`.replace('a operator', 'an operator'),
    arguments: [
      name,
      { name: 'pattern', about: 'names of the queues or exchanges, as an expression' },
      { name: 'definition', about: 'what holds for them, as JSON' },
    ],
    options: {
      priority: { value: 'number', about: 'the highest one that matches counts (0)' },
      'apply-to': { value: 'kind', about: `${applyTo.join(', ')} (all)` },
    },
    examples: [
      `set_${kind.verb} short-lived "^tmp\\." '{"expires": 60000}' --apply-to queues --priority 1`,
    ],
    banner: (call, given, pattern, definition) =>
      `Setting ${kind.verb === 'policy' ? 'policy' : 'operator policy override'} "${given}" for pattern "${pattern}" to "${definition}" with priority "${call.option('priority') ?? 0}" for vhost "${call.vhost}" ...`,
    run: async (call, given = '', pattern = '', definition = '') => {
      const priority = Number(call.option('priority') ?? 0)
      if (!Number.isInteger(priority)) throw usageError('--priority is a whole number')
      await call.api.put(`/${kind.folder}${path`/${call.vhost}/${given}`}`, {
        pattern,
        definition: parseJson(definition, 'the definition'),
        priority,
        'apply-to': call.option('apply-to') ?? 'all',
      })
      return undefined
    },
  },
  {
    name: `clear_${kind.verb}`,
    about: `delete a ${kind.called}`.replace('a operator', 'an operator'),
    arguments: [name],
    banner: ({ vhost }, given) => `Clearing ${kind.called} "${given}" on vhost "${vhost}" ...`,
    run: async ({ api, vhost }, given = '') => {
      await api.delete(`/${kind.folder}${path`/${vhost}/${given}`}`)
      return undefined
    },
  },
])

function matchesVerb({ called, verb }: Kind): Verb {
  const options: Options = {
    pattern: { value: 'expression', about: 'try this one; the policy need not exist then' },
    priority: { value: 'number', about: 'try this one' },
    'apply-to': { value: 'kind', about: 'try this one' },
    keys: { value: 'list', about: 'try a definition with these keys, as max-length,overflow' },
  }
  return listVerb({
    name: `list_${verb}_matches`,
    about: `list the queues and exchanges that match the ${called}, and whether they get it`,
    arguments: [name],
    options,
    examples: [`list_${verb}_matches short-lived --pattern "^tmp" --priority 1`],
    banner: (_, given) => `Listing what matches the ${called} "${given}" ...`,
    path: (call, given = '') => {
      const query = new URLSearchParams({ policy: given, operator: String(verb !== 'policy') })
      for (const option of Object.keys(options))
        if (call.has(option)) query.set(option, call.option(option) ?? '')
      return `${path`/policy-matches/${call.vhost}`}?${query}`
    },
    columns: sameNames('name', 'kind', 'type', 'applies', 'reason'),
  })
}
