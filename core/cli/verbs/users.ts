// Users: names, passwords, tags and limits.

import { randomBytes } from 'node:crypto'
import { basicAuthDisabled } from '../../../shared/basic-auth.ts'
import { userLimitNames } from '../../../shared/topology/limit-names.ts'
import { hashPassword, isHashingAlgorithm } from '../../../shared/topology/passwords.ts'
import type { Answer, Api, Item } from '../client/api.ts'
import { isItem, path, RefusedError } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Argument, Verb } from '../verb.ts'
import { limitsVerb, parseLimits } from './limits.ts'
import { listVerb } from './listing.ts'

export const userArgument: Argument = { name: 'user', choices: 'users' }
const password: Argument = {
  name: 'password',
  optional: true,
  about: 'without it, the first line of the standard input',
}
const algorithmNames = 'sha256, sha512, md5 or pbkdf2_sha256'
const expires = { value: 'time', about: 'when the password expires, such as 2030-01-31T12:00Z' }
/** Somebody else may add the user while the password is typed. */
const onlyNew = { 'if-none-match': '*' }
const tags = ['administrator', 'monitoring', 'policymaker', 'management']

export const userVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_users',
    about: 'list users and their tags',
    banner: () => 'Listing users ...',
    path: () => '/users',
    columns: { user: 'name', tags: 'tags' },
  }),
  {
    name: 'add_user',
    about: 'add a user, who may do nothing yet',
    arguments: [{ name: 'user' }, password],
    options: {
      'pre-hashed-password': { about: 'the password is a hash of hash_password' },
      expires,
    },
    examples: ['add_user app s3cret', 'set_permissions app ".*" ".*" ".*"'],
    banner: (_, name) => `Adding user "${name}" ...`,
    run: async (call, name = '', given) => {
      if ((await find(call.api, name)) !== undefined)
        throw new CliError(`User "${name}" already exists`, exitCodes.software)
      const secret = given ?? (await readPassword())
      const hashed = call.has('pre-hashed-password')
      await call.api.put(
        path`/users/${name}`,
        {
          [hashed ? 'password_hash' : 'password']: secret,
          password_expires_at: call.option('expires'),
          tags: '',
        },
        onlyNew,
      )
      return `Done. Give the user permissions to a virtual host next: see '${call.tool} help set_permissions'.`
    },
  },
  {
    name: 'change_password',
    about: 'give a user another password',
    arguments: [userArgument, password],
    options: { expires },
    banner: (_, name) => `Changing password for user "${name}" ...`,
    run: async (call, name = '', given) => {
      const { api } = call
      if (given === undefined) await existing(api, name)
      const secret = given ?? (await readPassword())
      // The user may have been deleted, or have lost tags, while the prompt was open.
      const { tags: its } = await existing(api, name)
      await api.put(path`/users/${name}`, {
        password: secret,
        password_expires_at: call.option('expires'),
        tags: its,
      })
      return undefined
    },
  },
  {
    name: 'clear_password',
    about: 'delete the main password of a user',
    arguments: [userArgument],
    banner: (_, name) => `Clearing password for user "${name}" ...`,
    run: async ({ api }, name = '') => {
      const { tags: its } = await existing(api, name)
      await api.put(path`/users/${name}`, { password_hash: '', tags: its })
      return undefined
    },
  },
  {
    name: 'add_password',
    about: 'give a user an additional password, which is valid beside the others',
    arguments: [userArgument, { name: 'label' }, password],
    options: { generate: { about: 'make a random one, and print it' }, expires },
    examples: ['add_password app spring --generate --expires 2030-06-30'],
    banner: (_, name, label) => `Adding password "${label}" for user "${name}" ...`,
    run: async (call, name = '', label = '', given) => {
      await existing(call.api, name)
      const answer = await call.api.put(path`/users/${name}/passwords/${label}`, {
        password: given ?? (call.has('generate') ? undefined : await readPassword()),
        expires_at: call.option('expires'),
      })
      return isItem(answer) ? String(answer['password']) : undefined
    },
  },
  listVerb({
    name: 'list_passwords',
    about: 'list the additional passwords of a user, and when they expire',
    arguments: [userArgument],
    banner: (_, name) => `Listing additional passwords of user "${name}" ...`,
    path: (_, name = '') => path`/users/${name}/passwords`,
    columns: { label: 'name', expires: 'expires_at' },
  }),
  {
    name: 'delete_password',
    about: 'delete an additional password of a user',
    arguments: [userArgument, { name: 'label' }],
    banner: (_, name, label) => `Deleting password "${label}" of user "${name}" ...`,
    run: async ({ api }, name = '', label = '') => {
      await api.delete(path`/users/${name}/passwords/${label}`)
      return undefined
    },
  },
  {
    name: 'delete_user',
    about: 'delete a user',
    arguments: [userArgument],
    banner: (_, name) => `Deleting user "${name}" ...`,
    run: ({ api }, name = '') => api.deleteIfThere(path`/users/${name}`),
  },
  {
    name: 'set_user_tags',
    about: 'say what a user may do with the HTTP API and this program; no tags take it away',
    arguments: [userArgument, { name: 'tag', optional: true, many: true, choices: tags }],
    examples: ['set_user_tags alice administrator'],
    banner: (_, name, ...its) => `Setting tags for user "${name}" to [${its.join(', ')}] ...`,
    run: async ({ api }, name = '', ...its) => {
      const { has_password, password_hash, hashing_algorithm } = await existing(api, name)
      // RabbitMQ 4.4 hides the hash, and a PUT without it would clear the password.
      if (has_password === true && password_hash === undefined)
        throw new CliError(
          'this broker changes tags only with its own tools',
          exitCodes.unavailable,
        )
      await api.put(path`/users/${name}`, {
        password_hash,
        hashing_algorithm,
        tags: its.flatMap((each) => each.split(',')).join(','),
      })
      return undefined
    },
  },
  {
    name: 'authenticate_user',
    about: 'try a password',
    arguments: [userArgument, password],
    banner: (_, name) => `Authenticating user "${name}" ...`,
    run: async ({ api }, name = '', given) => {
      const secret = given ?? (await readPassword())
      const basic = Buffer.from(`${name}:${secret}`).toString('base64')
      const answer = await api.send('GET', '/whoami', undefined, {
        authorization: `Basic ${basic}`,
      })
      if (isItem(answer.body) && answer.body['reason'] === basicAuthDisabled) {
        const text = 'no password can be checked, since management.disable_basic_auth is set'
        throw new CliError(text, exitCodes.data)
      }
      if (isKnown(answer)) return 'Success'
      const why = answer.status === 503 ? ': an authentication backend has failed, see the log' : ''
      throw new CliError(`failed to authenticate user "${name}"${why}`, exitCodes.data)
    },
  },
  {
    name: 'hash_password',
    about: 'print the hash of a password, as definitions have it',
    arguments: [password],
    options: {
      'hashing-algorithm': {
        value: 'name',
        about: `${algorithmNames}, in place of the broker's; then no broker is asked`,
      },
    },
    banner: () => 'Will hash the password',
    run: async (call, given) => {
      const secret = given ?? (await readPassword())
      const name = call.option('hashing-algorithm')
      if (name !== undefined) return hashLocally(secret, name)
      const { ok } = (await call.api.post('/auth/hash_password', { password: secret })) as Item
      return String(ok)
    },
  },
  limitsVerb(
    {
      name: 'list_user_limits',
      about: 'list the limits of all users, or of one',
      options: {
        user: { value: 'name', about: 'only this user' },
        global: { about: 'all users, which is the default' },
      },
      banner: (call) => {
        const user = call.option('user')
        return `Listing limits for ${user === undefined ? 'all users' : `user "${user}"`} ...`
      },
      path: () => '/user-limits',
      keep: ({ user }, call) => !call.has('user') || user === call.option('user'),
    },
    'user',
    (call) => !call.has('user'),
  ),
  {
    name: 'set_user_limits',
    about: 'limit the connections and channels of a user',
    arguments: [userArgument, { name: 'limits', about: 'as JSON' }],
    examples: [`set_user_limits app '{"max-connections": 100}'`],
    banner: (_, name, limits) => `Setting user limits to "${limits}" for user "${name}" ...`,
    run: async ({ api }, name = '', limits = '') => {
      for (const [limit, value] of parseLimits(limits))
        await api.put(path`/user-limits/${name}/${limit}`, { value })
      return undefined
    },
  },
  {
    name: 'clear_user_limits',
    about: 'take limits away from a user',
    arguments: [userArgument, { name: 'limit', choices: ['all', ...userLimitNames] }],
    banner: (_, name, limit) => `Clearing "${limit}" limit for user "${name}" ...`,
    run: async ({ api }, name = '', limit = '') => {
      const limits = limit === 'all' ? userLimitNames : [limit]
      for (const each of limits) await api.delete(path`/user-limits/${name}/${each}`)
      return undefined
    },
  },
]

async function find(api: Api, name: string): Promise<Item | undefined> {
  try {
    return await api.item(path`/users/${name}`)
  } catch (error) {
    if (error instanceof RefusedError && error.status === 404) return undefined
    throw error
  }
}

async function existing(api: Api, name: string): Promise<Item> {
  const user = await find(api, name)
  if (user !== undefined) return user
  throw new CliError(`User "${name}" does not exist`, exitCodes.noUser)
}

/** The API also refuses users without a tag, but with another error than for a wrong password. */
function isKnown({ status, body }: Answer): boolean {
  return status === 200 || (isItem(body) && body['error'] === 'not_authorised')
}

async function readPassword(): Promise<string> {
  if (process.stdin.isTTY) process.stderr.write('Password: ')
  const { readLine } = await import('../input.ts')
  const line = await readLine()
  if (line !== undefined) return line
  throw new CliError('Password is not provided via argument or stdin', exitCodes.data)
}

function hashLocally(secret: string, name: string): string {
  const short = name.toLowerCase().replace('sha-', 'sha').replace('-', '_')
  const algorithm = `rabbit_password_hashing_${short}`
  if (!isHashingAlgorithm(algorithm))
    throw new CliError(`the hashing algorithm must be ${algorithmNames}`, exitCodes.usage)
  if (secret === '') throw new CliError('the password may not be empty', exitCodes.usage)
  return hashPassword(secret, algorithm, randomBytes)
}
