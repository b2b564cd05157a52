// Contexts: brokers stored under a name, so that host and password need not be typed each time.

import { contextsFile, readContexts, writeContexts } from '../client/contexts.ts'
import { urlOf, withDefaults } from '../client/target.ts'
import { usageError } from '../errors.ts'
import type { Argument, Verb } from '../verb.ts'

const name: Argument = { name: 'name', choices: 'contexts' }

export const contextVerbs: readonly Verb[] = [
  {
    name: 'context add',
    about: 'store a broker under a name, and use it from now on',
    arguments: [{ name: 'name' }],
    examples: ['context add shop --host broker.shop.example --user alice --password s3cret --tls'],
    run: ({ given }, named = '') => {
      const { contexts } = readContexts(process.env)
      writeContexts(process.env, { current: named, contexts: { ...contexts, [named]: given } })
      const url = urlOf(withDefaults(given))
      return `${named} is ${url}, and in use from now on (stored in ${contextsFile(process.env)})`
    },
  },
  {
    name: 'context use',
    about: 'speak to this broker from now on; without a name, to the one on this machine',
    arguments: [{ ...name, optional: true }],
    run: (_, given) => {
      const { contexts } = readContexts(process.env)
      if (given !== undefined) requireContext(contexts, given)
      writeContexts(process.env, { current: given, contexts })
      return given === undefined ? 'no context is in use' : `${given} is in use`
    },
  },
  {
    name: 'context list',
    about: 'list the brokers that are stored',
    run: () => {
      const { current, contexts } = readContexts(process.env)
      const rows = Object.entries(contexts).map(([each, saved]) => ({
        name: each,
        'in use': each === current ? 'yes' : '',
        url: urlOf(withDefaults(saved)),
        user: saved.user ?? 'guest',
        vhost: saved.vhost ?? '/',
      }))
      return { columns: ['name', 'in use', 'url', 'user', 'vhost'], rows }
    },
  },
  {
    name: 'context remove',
    about: 'forget a broker',
    arguments: [name],
    run: (_, given = '') => {
      const { current, contexts } = readContexts(process.env)
      requireContext(contexts, given)
      const { [given]: _removed, ...others } = contexts
      writeContexts(process.env, {
        current: current === given ? undefined : current,
        contexts: others,
      })
      return `${given} is forgotten`
    },
  },
]

function requireContext(contexts: object, name: string): void {
  if (!(name in contexts)) throw usageError(`there is no context '${name}'`)
}
