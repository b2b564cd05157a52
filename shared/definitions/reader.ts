// Definitions files as RabbitMQ 3.8 to 4.x write them, and as people write them by hand. What older
// versions had and nobody needs any more is left out with a warning. Only the form of a file is checked here:
// what it may declare is up to the registry (trial.ts).

import type { ApplyTo, Limits } from '../bus/commands.ts'
import { hasLoneSurrogate } from '../bytes/utf8.ts'
import { checkFieldNames } from '../json-limits.ts'
import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject } from '../message/json-table.ts'
import type { FieldTable } from '../message/value.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import { bindingKeyBytesMax } from '../topology/name-lengths.ts'
import type { NamedPassword } from '../topology/passwords.ts'
import { isLikeSha256, sha256Algorithm } from '../topology/passwords.ts'
import type { SystemExchange } from '../topology/system-exchanges.ts'
import type { DeclaredBinding, DeclaredExchange, DeclaredQueue } from './declared-topology.ts'
import type {
  DeclaredGlobalParameter,
  DeclaredParameter,
  DeclaredPermission,
  DeclaredPolicy,
  DeclaredTopicPermission,
  DeclaredUser,
  DeclaredVhost,
  Definitions,
} from './definitions.ts'
import type { Findings } from './faults.ts'
import { DefinitionsError } from './faults.ts'
import { JsonItem } from './json-item.ts'
import { itemLabel } from './labels.ts'
import { fromLavinmq } from './lavinmq.ts'
import { parseExpiry } from './password-json.ts'
import { checkKeys, isExport } from './unknown-keys.ts'

export interface ReadDefinitions extends Findings {
  /** If there are faults, this is only good for finding more of them. */
  readonly definitions: Definitions
  /** The lists that the file has, by their names in it, also those that are empty. */
  readonly lists: ReadonlySet<string>
  /** Whether a broker has written it. */
  readonly isExport: boolean
}

/**
 * Reads a file that was parsed as JSON or YAML. With `vhost`, everything is for that vhost, whatever the
 * file says, and what belongs to no vhost is left out. So are the bindings of RabbitMQ's own exchanges, unless
 * they are among `system`. Throws a DefinitionsError if nothing can be read.
 */
export function readDefinitions(
  file: unknown,
  vhost?: string,
  system: readonly SystemExchange[] = [],
): ReadDefinitions {
  if (!isJsonObject(file))
    throw new DefinitionsError(
      "a definitions file has to be an object with lists, such as 'queues'",
    )
  checkValues(file, 0)
  return new DefinitionsReader(file, vhost, system).read()
}

/** Values go on to other threads, none of which may run out of stack. In YAML, one can contain itself. */
function checkValues(value: unknown, depth: number): void {
  if (typeof value === 'string' && hasLoneSurrogate(value))
    throw new DefinitionsError('a text has half of a surrogate pair')
  if (typeof value !== 'object' || value === null) return
  if (Symbol.toStringTag in value)
    throw new DefinitionsError(
      'a value has a type that JSON does not have, such as !!omap or !!set',
    )
  if (depth > depthMax)
    throw new DefinitionsError(`values are nested more than ${depthMax} levels deep`)
  const names = Array.isArray(value) ? [] : Object.keys(value)
  const problem = checkFieldNames(names)
  if (problem !== undefined) throw new DefinitionsError(problem)
  for (const name of names) checkValues(name, depth)
  for (const inner of Object.values(value)) checkValues(inner, depth + 1)
}

const depthMax = 200

const queueTypes: readonly QueueTypeName[] = ['classic', 'quorum', 'stream']
const applyToNames: readonly ApplyTo[] = [
  'all',
  'queues',
  'classic_queues',
  'quorum_queues',
  'streams',
  'exchanges',
]

const listsOfNode = ['users', 'vhosts', 'permissions', 'topic_permissions', 'global_parameters']

class DefinitionsReader {
  private readonly file: JsonObject
  private readonly vhost: string | undefined
  private readonly system: readonly SystemExchange[]
  private readonly faults: string[]
  private readonly warnings: string[]
  private readonly isOfLavinmq: boolean

  constructor(file: JsonObject, vhost: string | undefined, system: readonly SystemExchange[]) {
    this.system = system
    this.file = file
    this.vhost = vhost
    const { faults, warnings } = checkKeys(file)
    this.faults = [...faults]
    this.warnings = [...warnings]
    this.isOfLavinmq = 'lavinmq_version' in file
  }

  read(): ReadDefinitions {
    const parameters = this.items('parameters')
    const definitions: Definitions = {
      users: usable(this.items('users'), (item) => [this.user(item)]),
      vhosts: this.vhosts(this.items('vhosts'), parameters),
      permissions: usable(this.items('permissions'), (item) => [this.permission(item)]),
      topicPermissions: usable(this.items('topic_permissions'), (item) => [
        this.topicPermission(item),
      ]),
      globalParameters: usable(this.items('global_parameters'), (item) =>
        this.globalParameter(item),
      ),
      parameters: usable(parameters, (item) => this.parameter(item)),
      policies: [
        ...usable(this.items('policies'), (item) => this.policy(item, item, false)),
        ...usable(parameters, (item) => this.operatorPolicy(item)),
      ],
      exchanges: usable(this.items('exchanges'), (item) => this.exchange(item)),
      queues: usable(this.items('queues'), (item) => this.queue(item)),
      bindings: usable(this.items('bindings'), (item) => this.binding(item)),
    }
    return {
      definitions: this.isOfLavinmq ? fromLavinmq(definitions, this.warnings) : definitions,
      lists: new Set(Object.keys(this.file).filter((list) => this.isInScope(list))),
      isExport: isExport(this.file),
      faults: this.faults,
      warnings: this.warnings,
    }
  }

  private isInScope(list: string): boolean {
    return this.vhost === undefined || !listsOfNode.includes(list)
  }

  private items(list: string): readonly JsonItem[] {
    const items = this.file[list] ?? []
    if (!Array.isArray(items)) {
      this.faults.push(`${list} should be a list`)
      return []
    }
    if (!this.isInScope(list)) {
      if (items.length > 0)
        this.warnings.push(`'${list}' is left out: the import is into one virtual host`)
      return []
    }
    return items.flatMap((fields: unknown, index) => {
      if (isJsonObject(fields))
        return new JsonItem(itemLabel(list, index, fields), fields, this.faults)
      this.faults.push(`${list}[${index}] should be an object`)
      return []
    })
  }

  private leaveOut(item: JsonItem, reason: string): readonly never[] {
    this.warnings.push(`${item.label} is left out: ${reason}`)
    return []
  }

  private vhostOf(item: JsonItem): string {
    if (this.vhost !== undefined) return this.vhost
    if (item.get('vhost') !== undefined) return item.name('vhost')
    item.fail(
      'vhost is missing. Files of a single virtual host can only be imported into a virtual host',
    )
    return ''
  }

  private user(item: JsonItem): DeclaredUser {
    const hash = item.get('password_hash')
    const password = item.get('password')
    if (hash !== undefined && password !== undefined)
      item.fault('it has both a password and a password_hash')
    const tags = item.words('tags') ?? (isTrue(item.get('administrator')) ? ['administrator'] : [])
    return {
      name: this.nameOf(item),
      password: password === undefined ? undefined : item.text('password'),
      passwordHash: item.text('password_hash', ''),
      hashingAlgorithm: item.text('hashing_algorithm', '') || this.hashingAlgorithm(item),
      expiresAt: expiryOf(item),
      additionalPasswords: additionalPasswordsOf(item),
      tags,
      limits: item.get('limits') === undefined ? undefined : item.numbers('limits'),
    }
  }

  /** Versions before 3.6 knew only MD5, and did not say so. Else `password_hashing_module` decides, unless only SHA-256 fits. */
  private hashingAlgorithm(user: JsonItem): string | undefined {
    const written = this.file['rabbitmq_version'] ?? this.file['rabbit_version']
    const [major = 4, minor = 0] = asText(written ?? '4.0')
      .split('.')
      .map(Number)
    const isOld = major < 3 || (major === 3 && minor < 6)
    if (isOld) return 'rabbit_password_hashing_md5'
    return isLikeSha256(user.text('password_hash', '')) ? sha256Algorithm : undefined
  }

  /** Their limits are among the parameters; only some versions repeat them in the vhost. */
  private vhosts(items: readonly JsonItem[], parameters: readonly JsonItem[]): DeclaredVhost[] {
    const limits = new Map<string, Limits>()
    for (const parameter of parameters) {
      if (parameter.get('component') !== 'vhost-limits') continue
      const [vhost, value] = [this.vhostOf(parameter), parameter.numbers('value')]
      if (parameter.isUsable) limits.set(vhost, value)
    }
    const found = usable(items, (item) => {
      const name = this.nameOf(item)
      const declared = this.vhostRecord(item, name, limits.get(name))
      limits.delete(name)
      return [declared]
    })
    const rest = [...limits].map(([name, its]) => ({ ...unsaidVhost, name, limits: its }))
    return [...found, ...rest]
  }

  private vhostRecord(item: JsonItem, name: string, limits: Limits | undefined): DeclaredVhost {
    const ownLimits = item.get('limits') === undefined ? undefined : item.numbers('limits')
    const metadata = item.inner(item.object('metadata'))
    const description = item.get('description') ?? metadata.get('description')
    const type = item.get('default_queue_type') ?? metadata.get('default_queue_type')
    const protection =
      item.get('protected_from_deletion') ?? metadata.get('protected_from_deletion')
    return {
      name,
      description: description === undefined ? undefined : asText(description),
      tags: item.words('tags') ?? metadata.words('tags'),
      defaultQueueType: queueType(item, 'default_queue_type', type),
      isProtected: protection === undefined ? undefined : isTrue(protection),
      limits: limits ?? ownLimits,
    }
  }

  private permission(item: JsonItem): DeclaredPermission {
    return {
      user: item.name('user'),
      vhost: this.vhostOf(item),
      configure: item.text('configure'),
      write: item.text('write'),
      read: item.text('read'),
    }
  }

  private topicPermission(item: JsonItem): DeclaredTopicPermission {
    return {
      user: item.name('user'),
      vhost: this.vhostOf(item),
      exchange: item.name('exchange'),
      write: item.text('write'),
      read: item.text('read'),
    }
  }

  private globalParameter(item: JsonItem): readonly DeclaredGlobalParameter[] {
    const name = this.nameOf(item)
    // As `internal_cluster_id`: these are facts about the cluster that has written the file.
    if (name.startsWith('internal')) return []
    return [{ name, value: parameterValue(item) }]
  }

  private parameter(item: JsonItem): readonly DeclaredParameter[] {
    const component = item.text('component')
    if (component === 'operator_policy' || component === 'vhost-limits') return []
    return [
      {
        vhost: this.vhostOf(item),
        component,
        name: this.nameOf(item),
        value: parameterValue(item),
      },
    ]
  }

  private operatorPolicy(item: JsonItem): readonly DeclaredPolicy[] {
    if (item.get('component') !== 'operator_policy') return []
    return this.policy(item, item.inner(item.object('value')), true)
  }

  private policy(item: JsonItem, settings: JsonItem, operator: boolean): readonly DeclaredPolicy[] {
    const given = Object.entries(settings.object('definition'))
    const kept = given.filter(([key]) => !key.startsWith('ha-'))
    if (kept.length < given.length) {
      const what = 'mirrored queues (ha-...) are no longer supported, quorum queues replace them'
      if (kept.length === 0) return this.leaveOut(item, what)
      this.warnings.push(`${item.label} loses its keys ha-...: ${what}`)
    }
    const asked = settings.text('apply-to', 'all')
    const applyTo = applyToNames.find((name) => name === asked)
    if (applyTo === undefined) item.wrong('apply-to', applyToNames.join(', '), asked)
    return [
      {
        vhost: this.vhostOf(item),
        name: this.nameOf(item),
        operator,
        pattern: settings.text('pattern'),
        applyTo: applyTo ?? 'all',
        priority: settings.number('priority', 0),
        definition: Object.fromEntries(kept),
      },
    ]
  }

  private exchange(item: JsonItem): readonly DeclaredExchange[] {
    const name = item.name('name', undefined, 255)
    // LavinMQ lists the exchanges that every vhost has, and warnings about them would hide the others.
    if (item.get('name') === '' || (this.isOfLavinmq && name.startsWith('amq.'))) return []
    if (name.startsWith('amq.')) return this.leaveOut(item, 'such names are for the broker alone')
    return [
      {
        vhost: this.vhostOf(item),
        name,
        type: item.name('type'),
        durable: item.flag('durable', true),
        autoDelete: item.flag('auto_delete', false),
        internal: item.flag('internal', false),
        arguments: item.table('arguments'),
      },
    ]
  }

  private queue(item: JsonItem): readonly DeclaredQueue[] {
    const name = this.nameOf(item)
    if (name.startsWith('amq.')) return this.leaveOut(item, 'such names are for the broker alone')
    return [
      {
        vhost: this.vhostOf(item),
        name,
        durable: item.flag('durable', true),
        autoDelete: item.flag('auto_delete', false),
        arguments: queueArguments(item),
      },
    ]
  }

  private binding(item: JsonItem): readonly DeclaredBinding[] {
    const source = item.name('source')
    // Every queue is bound to the default exchange by its name.
    if (item.get('source') === '') return []
    const kind = item.text('destination_type', 'queue')
    if (kind !== 'queue' && kind !== 'exchange')
      item.fail(`destination_type should be queue or exchange, but is ${JSON.stringify(kind)}`)
    const destinationKind = kind === 'exchange' ? kind : 'queue'
    const destination = item.name('destination')
    const isSystem = this.system.some(
      ({ name, vhost }) => name === source && vhost === this.vhostOf(item),
    )
    if (!(isSystem || canExist('exchange', source)) || !canExist(destinationKind, destination))
      return this.leaveOut(item, 'an end of it exists only on the broker that it comes from')
    return [
      {
        vhost: this.vhostOf(item),
        source,
        destinationKind,
        destination,
        routingKey: item.name('routing_key', '', bindingKeyBytesMax),
        arguments: item.table('arguments'),
      },
    ]
  }

  private nameOf(item: JsonItem): string {
    if (item.get('name') === '') item.fail('name is empty')
    return item.name('name')
  }
}

const unsaidVhost = {
  isOnlyNamed: true,
  description: undefined,
  tags: undefined,
  defaultQueueType: undefined,
} as const

/** What `read` makes of the items, without those that turn out to be unusable. */
function usable<T>(items: readonly JsonItem[], read: (item: JsonItem) => readonly T[]): T[] {
  return items.flatMap((item) => {
    const records = read(item)
    return item.isUsable ? records : []
  })
}

/** Exports have the bindings of queues that the broker has named, and of the exchanges of RabbitMQ's plugins. */
function canExist(kind: 'queue' | 'exchange', name: string): boolean {
  if (kind === 'queue') return !name.startsWith('amq.')
  return !name.startsWith('amq.rabbitmq.') || name === 'amq.rabbitmq.trace'
}

function parameterValue(item: JsonItem): unknown {
  if (item.get('value') === undefined) item.fail('value is missing')
  return item.get('value')
}

/** The type of a queue is an argument; some versions have it as a field, too. */
function queueArguments(item: JsonItem): FieldTable {
  const table = item.table('arguments')
  if (table.some(([key]) => key === 'x-queue-type')) return table
  const type = queueType(item, 'type', item.get('type'))
  return type === undefined ? table : [...table, ['x-queue-type', { type: 'S', value: type }]]
}

/** Some versions write `undefined`, or the type's module, as `rabbit_quorum_queue`. */
function queueType(item: JsonItem, field: string, value: unknown): QueueTypeName | undefined {
  if (value === undefined || value === '' || value === 'undefined') return undefined
  const short = asText(value).replace(/^rabbit_(.*)_queue$/, '$1')
  const known = queueTypes.find((type) => type === short)
  return known ?? item.wrong(field, queueTypes.join(', '), value)
}

function isTrue(value: unknown): boolean {
  return value === true || value === 'true'
}

function expiryOf(item: JsonItem): number | undefined {
  const written = item.get('password_expires_at')
  if (written === undefined) return undefined
  return parseExpiry(written) ?? item.wrong('password_expires_at', 'a time of ISO 8601', written)
}

function additionalPasswordsOf(user: JsonItem): NamedPassword[] | undefined {
  const list = user.get('additional_passwords')
  if (list === undefined) return undefined
  if (!Array.isArray(list) || !list.every(isJsonObject)) {
    user.fault('additional_passwords should be a list of objects')
    return undefined
  }
  return list.map((fields, i) => {
    const item = user.inner(fields, `${user.label}: additional_passwords[${i}]`)
    return {
      name: item.text('name'),
      passwordHash: item.text('password_hash'),
      hashingAlgorithm: item.text('hashing_algorithm', sha256Algorithm),
      expiresAt: expiryOf(item),
    }
  })
}

/** `String` throws for an object that has a field `toString`. */
function asText(value: unknown): string {
  return typeof value === 'string' ? value : String(JSON.stringify(value))
}
