// Runtime parameters: settings that the broker stores with its definitions.

import { path } from '../client/api.ts'
import type { Argument, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'
import type { Column } from './listing.ts'
import { listVerb } from './listing.ts'

const component: Argument = { name: 'component', about: 'such as shovel or federation-upstream' }
const name: Argument = { name: 'name' }
const value: Argument = { name: 'value', about: 'as JSON' }
const valueColumn: Column = { reads: 'value', shown: (given) => JSON.stringify(given) }

export const parameterVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_parameters',
    about: 'list the runtime parameters of a virtual host',
    banner: ({ vhost }) => `Listing runtime parameters for vhost "${vhost}" ...`,
    path: () => '/parameters',
    keep: (item, { vhost }) => item['vhost'] === vhost,
    columns: { component: 'component', name: 'name', value: valueColumn },
  }),
  {
    name: 'set_parameter',
    about: 'set a runtime parameter',
    arguments: [component, name, value],
    examples: [`set_parameter federation-upstream north '{"uri": "amqp://north.example"}'`],
    // The value is not printed, since it may have passwords.
    banner: ({ vhost }, of, given) =>
      `Setting runtime parameter "${given}" for component "${of}" in vhost "${vhost}" ...`,
    run: async ({ api, vhost }, of = '', given = '', text = '') => {
      const body = { vhost, component: of, name: given, value: parseJson(text, 'the value') }
      await api.put(path`/parameters/${of}/${vhost}/${given}`, body)
      return undefined
    },
  },
  {
    name: 'clear_parameter',
    about: 'delete a runtime parameter',
    arguments: [component, name],
    banner: ({ vhost }, of, given) =>
      `Clearing runtime parameter "${given}" for component "${of}" on vhost "${vhost}" ...`,
    run: async ({ api, vhost }, of = '', given = '') => {
      await api.delete(path`/parameters/${of}/${vhost}/${given}`)
      return undefined
    },
  },
  listVerb({
    name: 'list_global_parameters',
    about: 'list runtime parameters that belong to no virtual host',
    banner: () => 'Listing global runtime parameters ...',
    path: () => '/global-parameters',
    columns: { name: 'name', value: valueColumn },
  }),
  {
    name: 'set_global_parameter',
    about: 'set a runtime parameter that belongs to no virtual host',
    arguments: [name, value],
    banner: (_, given, text) => `Setting global runtime parameter "${given}" to "${text}" ...`,
    run: async ({ api }, given = '', text = '') => {
      const body = { name: given, value: parseJson(text, 'the value') }
      await api.put(path`/global-parameters/${given}`, body)
      return undefined
    },
  },
  {
    name: 'clear_global_parameter',
    about: 'delete a runtime parameter that belongs to no virtual host',
    arguments: [name],
    banner: (_, given) => `Clearing global runtime parameter "${given}" ...`,
    run: async ({ api }, given = '') => {
      await api.delete(path`/global-parameters/${given}`)
      return undefined
    },
  },
]
