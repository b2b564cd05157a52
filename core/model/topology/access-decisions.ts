// What operators decide about users, vhosts and permissions.

import type { CommandOf, VhostPermissions } from '../../../shared/bus/commands.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { nodeLimit } from '../../../shared/limit-names.ts'
import type { UserPasswords } from '../../../shared/topology/passwords.ts'
import {
  hashPassword,
  isBase64,
  isHashingAlgorithm,
  passwordFieldsOf,
  passwordProblem,
  pbkdf2Algorithm,
  scryptAlgorithm,
  sha256Algorithm,
} from '../../../shared/topology/passwords.ts'
import {
  checkPermissionPatterns,
  checkTopicPatterns,
} from '../../../shared/topology/permissions.ts'
import { checkSameIds } from '../../../shared/topology/same-ids.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { decided, refused, unchanged } from './decision.ts'
import { tooMany } from './limits.ts'
import { generatedName } from './names.ts'
import { noSuch, preconditionFailed, protectedVhost } from './refusals.ts'
import { defaultsFor } from './vhost-defaults.ts'

/** A wrong password is hashed once for each. */
const additionalPasswordsMax = 8

/** Adds a vhost with its predeclared exchanges. A vhost that exists already only gets those that it lacks. */
export function addVhost(context: RegistryContext, op: CommandOf<'addVhost'>): Decision {
  if (op.name === '') return refused(preconditionFailed('a vhost needs a name'))
  const system = (context.settings.systemExchanges ?? [])
    .filter(({ vhost }) => vhost === op.name)
    .map(({ name }) => [name, 'topic', true] as const)
  const existing = context.topology.vhosts.get(op.name)
  if (existing !== undefined) {
    const missing = system.filter(([name]) => !existing.exchanges.has(name))
    return missing.length === 0 ? unchanged() : decided(predeclare(context, existing.id, missing))
  }
  const { vhostCountMax, vhostDefaults } = context.settings
  if (vhostCountMax !== undefined && context.topology.vhosts.size >= vhostCountMax) {
    const limit = `vhost limit of ${vhostCountMax} is reached`
    return refused(
      tooMany(nodeLimit('vhost_max', vhostCountMax), `cannot create vhost '${op.name}': ${limit}`),
    )
  }
  const id = context.nextId()
  const changes: TopologyChange[] = [
    {
      change: 'vhostAdded',
      id,
      name: op.name,
      description: op.description ?? '',
      tags: op.tags ?? [],
      defaultQueueType: op.defaultQueueType,
      isProtected: op.isProtected === true,
    },
  ]
  changes.push(...predeclare(context, id, [...predeclaredExchanges, ...system]))
  return decided([...changes, ...defaultsFor(vhostDefaults, id, op.name)])
}

function predeclare(
  context: RegistryContext,
  vhost: number,
  exchanges: typeof predeclaredExchanges,
): TopologyChange[] {
  return exchanges.map(([name, type, internal]) => ({
    change: 'exchangeDeclared',
    vhost,
    id: context.nextId(),
    name,
    type,
    durable: true,
    autoDelete: false,
    internal,
    arguments: [],
  }))
}

export function changeVhost(context: RegistryContext, op: CommandOf<'changeVhost'>): Decision {
  const vhost = context.topology.vhosts.get(op.name)
  if (vhost === undefined) return refused(noSuch('vhost', op.name))
  return decided([
    {
      change: 'vhostChanged',
      id: vhost.id,
      description: op.description ?? vhost.description,
      tags: op.tags ?? vhost.tags,
      defaultQueueType: op.defaultQueueType ?? vhost.defaultQueueType,
      isProtected: op.isProtected ?? vhost.isProtected,
    },
  ])
}

export function traceVhost(context: RegistryContext, op: CommandOf<'traceVhost'>): Decision {
  const vhost = context.topology.vhosts.get(op.name)
  if (vhost === undefined) return refused(noSuch('vhost', op.name))
  if (vhost.traced === op.traced) return unchanged()
  return decided([{ change: 'vhostTraced', id: vhost.id, traced: op.traced }])
}

export function deleteVhost(context: RegistryContext, op: CommandOf<'deleteVhost'>): Decision {
  const vhost = context.topology.vhosts.get(op.name)
  if (vhost === undefined) return refused(noSuch('vhost', op.name))
  if (vhost.isProtected) return refused(protectedVhost(op.name))
  const replaced = checkSameIds(op, vhost)
  if (replaced !== undefined) return refused(replaced)
  return decided([{ change: 'vhostDeleted', id: vhost.id }])
}

/** Adds a user, or replaces the password and tags of an existing one, whose other permissions stay. */
export function addUser(context: RegistryContext, op: CommandOf<'addUser'>): Decision {
  const user = setLogin(context, op)
  if (user.kind !== 'decided') return user
  const changes = [...user.changes]
  for (const permissions of op.permissions ?? []) {
    const granted = grant(context, op.name, permissions)
    if (granted.kind !== 'decided') return granted
    changes.push(...granted.changes)
  }
  return decided(changes)
}

function setLogin(context: RegistryContext, op: CommandOf<'addUser'>): Decision {
  if (op.name === '') return refused(preconditionFailed('a user needs a name'))
  if (op.password === '') return refused(preconditionFailed('a password may not be blank'))
  const algorithm = algorithmFor(context, op)
  if (!isHashingAlgorithm(algorithm)) {
    return refused(preconditionFailed(`unknown hashing algorithm '${algorithm}'`))
  }
  const unreadable = hashProblem(op)
  if (unreadable !== undefined) return refused(preconditionFailed(unreadable))
  const problem =
    op.password === undefined || op.isValidated
      ? undefined
      : plainPasswordProblem(context, op.password, algorithm)
  if (problem !== undefined) return refused(preconditionFailed(`user '${op.name}': ${problem}`))
  const passwordHash =
    op.password === undefined
      ? (op.passwordHash ?? '')
      : hashPassword(op.password, algorithm, context.settings.randomBytes)
  const old = context.topology.users.get(op.name)
  const keepsExpiry = op.expiresAt === undefined && old?.passwordHash === passwordHash
  return setUser(context, op, {
    passwordHash,
    hashingAlgorithm: algorithm,
    expiresAt: keepsExpiry ? old.expiresAt : (op.expiresAt ?? undefined),
    additionalPasswords: op.additionalPasswords ?? old?.additionalPasswords,
  })
}

/**
 * PBKDF2 would hold up the shard for each plain password of an import, which its file gives away anyway. Those of the
 * configuration are hashed before clients come.
 */
function algorithmFor({ settings }: RegistryContext, op: CommandOf<'addUser'>): string {
  const algorithm = op.hashingAlgorithm ?? settings.hashingAlgorithm
  const isImported = op.password !== undefined && op.isValidated !== true
  return isImported && algorithm === pbkdf2Algorithm ? sha256Algorithm : algorithm
}

/** No password would ever match such a hash. */
function hashProblem({
  passwordHash = '',
  additionalPasswords = [],
}: CommandOf<'addUser'>): string | undefined {
  if (!isBase64(passwordHash))
    return 'password_hash is not base64: `warren hash_password` makes one'
  for (const { name, hashingAlgorithm, passwordHash: hash } of additionalPasswords) {
    if (!isBase64(hash))
      return `the password_hash of the additional password '${name}' is not base64`
    if (!isHashingAlgorithm(hashingAlgorithm))
      return `unknown hashing algorithm '${hashingAlgorithm}'`
  }
  return undefined
}

function plainPasswordProblem(
  { settings }: RegistryContext,
  password: string,
  algorithm: string,
): string | undefined {
  if (algorithm === scryptAlgorithm)
    return 'scrypt needs a password_hash, which `warren hash_password` makes'
  return settings.passwordRules && passwordProblem(password, settings.passwordRules)
}

export function setAdditionalPassword(
  context: RegistryContext,
  { name, password, user: userName }: CommandOf<'setAdditionalPassword'>,
): Decision {
  const user = context.topology.users.get(userName)
  if (user === undefined) return refused(noSuch('user', userName))
  const additionalPasswords = user.additionalPasswords?.filter((each) => each.name !== name) ?? []
  if (password !== undefined) additionalPasswords.push({ name, ...passwordFieldsOf(password) })
  return setUser(context, user, { ...user, additionalPasswords })
}

function setUser(
  { settings, topology }: RegistryContext,
  { name, tags }: { readonly name: string; readonly tags: readonly string[] },
  passwords: UserPasswords,
): Decision {
  if ((passwords.additionalPasswords?.length ?? 0) > additionalPasswordsMax) {
    return refused(
      preconditionFailed(`a user can have at most ${additionalPasswordsMax} additional passwords`),
    )
  }
  const incarnation =
    topology.users.get(name)?.incarnation ?? generatedName('user', settings.randomBytes)
  return decided([{ change: 'userSet', name, incarnation, ...passwordFieldsOf(passwords), tags }])
}

export function changePassword(
  context: RegistryContext,
  op: CommandOf<'changePassword'>,
): Decision {
  const user = context.topology.users.get(op.name)
  if (user === undefined) return refused(noSuch('user', op.name))
  return addUser(context, {
    op: 'addUser',
    name: user.name,
    password: op.password,
    tags: user.tags,
  })
}

export function setUserTags(context: RegistryContext, op: CommandOf<'setUserTags'>): Decision {
  const user = context.topology.users.get(op.name)
  if (user === undefined) return refused(noSuch('user', op.name))
  return setUser(context, op, user)
}

export function deleteUser(context: RegistryContext, op: CommandOf<'deleteUser'>): Decision {
  if (!context.topology.users.has(op.name)) return refused(noSuch('user', op.name))
  return decided([{ change: 'userDeleted', name: op.name }])
}

export function setPermissions(
  context: RegistryContext,
  op: CommandOf<'setPermissions'>,
): Decision {
  if (!context.topology.users.has(op.user)) return refused(noSuch('user', op.user))
  return grant(context, op.user, op)
}

function grant(context: RegistryContext, user: string, permissions: VhostPermissions): Decision {
  const { vhost, configure, write, read } = permissions
  if (!context.topology.vhosts.has(vhost)) return refused(noSuch('vhost', vhost))
  const problem = checkPermissionPatterns(permissions)
  if (problem !== undefined) return refused(preconditionFailed(problem))
  return decided([{ change: 'permissionsSet', user, vhost, configure, write, read }])
}

export function clearPermissions(
  context: RegistryContext,
  op: CommandOf<'clearPermissions'>,
): Decision {
  const missing = checkUserAndVhost(context, op)
  if (missing !== undefined) return refused(missing)
  return decided([{ change: 'permissionsCleared', user: op.user, vhost: op.vhost }])
}

export function setTopicPermissions(
  context: RegistryContext,
  op: CommandOf<'setTopicPermissions'>,
): Decision {
  const missing = checkUserAndVhost(context, op)
  if (missing !== undefined) return refused(missing)
  const problem = checkTopicPatterns(op.user, op.vhost, op)
  if (problem !== undefined) return refused(preconditionFailed(problem))
  const { user, vhost, exchange, write, read } = op
  return decided([{ change: 'topicPermissionsSet', user, vhost, exchange, write, read }])
}

export function clearTopicPermissions(
  context: RegistryContext,
  op: CommandOf<'clearTopicPermissions'>,
): Decision {
  const missing = checkUserAndVhost(context, op)
  if (missing !== undefined) return refused(missing)
  const { user, vhost, exchange } = op
  return decided([{ change: 'topicPermissionsCleared', user, vhost, exchange }])
}

const predeclaredExchanges: readonly (readonly [name: string, type: string, internal: boolean])[] =
  [
    ['amq.direct', 'direct', false],
    ['amq.fanout', 'fanout', false],
    ['amq.topic', 'topic', false],
    ['amq.headers', 'headers', false],
    ['amq.match', 'headers', false],
    ['amq.rabbitmq.trace', 'topic', true],
  ]

function checkUserAndVhost(
  context: RegistryContext,
  op: { readonly user: string; readonly vhost: string },
): Refusal | undefined {
  if (!context.topology.users.has(op.user)) return noSuch('user', op.user)
  return context.topology.vhosts.has(op.vhost) ? undefined : noSuch('vhost', op.vhost)
}
