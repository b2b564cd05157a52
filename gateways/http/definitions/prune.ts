// What is declared and not in a definitions file, and the commands that delete it. Only kinds are looked at
// that the file has a list for: a file with queues alone deletes no users. What clients have declared
// for themselves stays: exchanges and queues that are transient, that delete themselves, or that the broker
// has named. So does what goes with something else: a vhost takes with it all that is in it, and a queue its bindings.

import type { OperatorCommand } from '../../../shared/bus/commands.ts'
import type { Declaration } from '../../../shared/definitions/declared-topology.ts'
import type {
  DefinitionKind,
  DefinitionOf,
  Definitions,
} from '../../../shared/definitions/definitions.ts'
import { definitionKinds } from '../../../shared/definitions/definitions.ts'
import type { ImportStep } from '../../../shared/definitions/import.ts'
import { declarationSteps } from '../../../shared/definitions/import.ts'
import { labelOf, referencesOf } from '../../../shared/definitions/labels.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { filterGradually, mapGradually } from '../../../shared/gradual.ts'
import { identityOf } from './differences.ts'

/** What `now` has and the file has not. `keepUser` stays in any case. */
export function* superfluousIn(
  now: Definitions,
  file: ReadDefinitions,
  keepUser: string,
): Gradual<Definitions> {
  const users = (yield* missing('users', 'users', now, file)).filter(
    ({ name }) => name !== keepUser,
  )
  const vhosts = yield* missing('vhosts', 'vhosts', now, file)
  const goneUsers = new Set(users.map(({ name }) => name))
  const goneVhosts = new Set(vhosts.map(({ name }) => name))
  const inVhost = ({ vhost }: { readonly vhost: string }): boolean => !goneVhosts.has(vhost)
  const ofUser = (record: { readonly vhost: string; readonly user: string }): boolean =>
    inVhost(record) && !goneUsers.has(record.user) && record.user !== keepUser
  const lasting = (record: LastingRecord): boolean => inVhost(record) && isLasting(record)
  const policies = [
    ...(yield* missing('policies', 'policies', now, file)).filter(({ operator }) => !operator),
    ...(yield* missing('policies', 'parameters', now, file)).filter(({ operator }) => operator),
  ]
  const exchanges = (yield* missing('exchanges', 'exchanges', now, file)).filter(lasting)
  const queues = (yield* missing('queues', 'queues', now, file)).filter(lasting)
  const staying = yield* endsThatStay(now, { exchanges, queues })
  // The broker's own exchanges are in no file, and are never deleted.
  const staysBound = (vhost: string, kind: 'queue' | 'exchange', name: string): boolean =>
    (kind === 'exchange' && name.startsWith('amq.')) || staying.has(endKey(vhost, kind, name))
  return {
    users,
    vhosts,
    permissions: (yield* missing('permissions', 'permissions', now, file)).filter(ofUser),
    topicPermissions: (yield* missing('topicPermissions', 'topic_permissions', now, file)).filter(
      ofUser,
    ),
    globalParameters: yield* missing('globalParameters', 'global_parameters', now, file),
    parameters: (yield* missing('parameters', 'parameters', now, file)).filter(inVhost),
    policies: policies.filter(inVhost),
    exchanges,
    queues,
    bindings: (yield* missing('bindings', 'bindings', now, file)).filter(
      (binding) =>
        inVhost(binding) &&
        staysBound(binding.vhost, 'exchange', binding.source) &&
        staysBound(binding.vhost, binding.destinationKind, binding.destination),
    ),
  }
}

/** The file, made to say that its users have no additional passwords and its vhosts no limits, unless it lists some. */
export function withoutUnlistedParts(
  { definitions, lists }: ReadDefinitions,
  keepUser: string,
): Definitions {
  const users = definitions.users.map((user) =>
    user.name !== keepUser
      ? { ...user, additionalPasswords: user.additionalPasswords ?? [] }
      : user,
  )
  const vhosts = definitions.vhosts.map((vhost) =>
    lists.has('parameters') ? { ...vhost, limits: vhost.limits ?? {} } : vhost,
  )
  return { ...definitions, users, vhosts }
}

/** What of a kind is there and not in the file, if that has such a list. */
function* missing<K extends DefinitionKind>(
  kind: K,
  list: string,
  now: Definitions,
  file: ReadDefinitions,
): Gradual<readonly DefinitionOf<K>[]> {
  if (!file.lists.has(list)) return []
  const records: readonly DefinitionOf<K>[] = file.definitions[kind]
  const wanted = new Set(yield* mapGradually(records, (record) => identityOf(kind, record)))
  const there: readonly DefinitionOf<K>[] = now[kind]
  return yield* filterGradually(there, (record) => !wanted.has(identityOf(kind, record)))
}

/**
 * Links go before the bindings that they publish by, and so do vhosts, whose links may publish to other vhosts.
 * Permissions go before the topic permissions that narrow them.
 */
export function* deletionSteps(superfluous: Definitions): Generator<ImportStep> {
  yield* steps('parameters', superfluous, ({ vhost, component, name }) => {
    return { op: 'clearParameter', vhost, component, name }
  })
  yield* steps('permissions', superfluous, ({ user, vhost }) => {
    return { op: 'clearPermissions', user, vhost }
  })
  yield* steps('topicPermissions', superfluous, ({ user, vhost, exchange }) => {
    return { op: 'clearTopicPermissions', user, vhost, exchange }
  })
  yield* steps('vhosts', superfluous, ({ name }) => ({ op: 'deleteVhost', name }))
  const declarations: Declaration[] = [
    ...superfluous.bindings.map((binding) => ({ binding })),
    ...superfluous.queues.map((queue) => ({ queue })),
    ...superfluous.exchanges.map((exchange) => ({ exchange })),
  ]
  yield* declarationSteps('deleteDeclared', declarations)
  yield* steps('policies', superfluous, ({ vhost, name, operator }) => {
    return { op: 'clearPolicy', vhost, name, operator }
  })
  yield* steps('globalParameters', superfluous, ({ name }) => ({
    op: 'clearGlobalParameter',
    name,
  }))
  yield* steps('users', superfluous, ({ name }) => ({ op: 'deleteUser', name }))
}

interface LastingRecord {
  readonly vhost: string
  readonly name: string
  readonly durable: boolean
  readonly autoDelete: boolean
}

/** Whether a queue or an exchange is of the kind that files keep. */
export function isLasting({ name, durable, autoDelete }: LastingRecord): boolean {
  return durable && !autoDelete && !name.startsWith('amq.')
}

/** A fault for each entry of the file that needs something which would be deleted. */
export function* orphansIn(wanted: Definitions, superfluous: Definitions): Gradual<string[]> {
  const gone = new Set<string>()
  for (const kind of ['users', 'vhosts', 'exchanges', 'queues'] as const) {
    for (const record of superfluous[kind]) {
      gone.add(labelOf(kind, record))
      yield
    }
  }
  const faults: string[] = []
  for (const kind of gone.size === 0 ? [] : definitionKinds) {
    for (const record of wanted[kind]) {
      const needed = referencesOf(record).find((label) => gone.has(label))
      if (needed !== undefined)
        faults.push(`${labelOf(kind, record)}: ${needed} is not in the file, and would be deleted`)
      yield
    }
  }
  return faults
}

/** The durable queues and exchanges that are not deleted, and that a file can have. */
function* endsThatStay(
  now: Definitions,
  deleted: Pick<Definitions, 'exchanges' | 'queues'>,
): Gradual<ReadonlySet<string>> {
  const ends = new Set<string>()
  for (const [kind, there, gone] of [
    ['exchange', now.exchanges, deleted.exchanges],
    ['queue', now.queues, deleted.queues],
  ] as const) {
    for (const { vhost, name, durable } of there) {
      if (durable && !name.startsWith('amq.')) ends.add(endKey(vhost, kind, name))
      yield
    }
    for (const { vhost, name } of gone) {
      ends.delete(endKey(vhost, kind, name))
      yield
    }
  }
  return ends
}

function endKey(vhost: string, kind: 'queue' | 'exchange', name: string): string {
  return JSON.stringify([vhost, kind, name])
}

function* steps<K extends DefinitionKind>(
  kind: K,
  superfluous: Definitions,
  commandFor: (record: DefinitionOf<K>) => OperatorCommand,
): Generator<ImportStep> {
  const records: readonly DefinitionOf<K>[] = superfluous[kind]
  for (const record of records) {
    yield { command: commandFor(record), labels: [labelOf(kind, record)], count: 1 }
  }
}
