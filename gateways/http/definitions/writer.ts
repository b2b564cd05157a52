// Definitions files in RabbitMQ's formats: of a whole node, and of one virtual host. The same
// definitions give the same text, so that files can be compared and kept in version control.

import type {
  DeclaredBinding,
  DeclaredExchange,
  DeclaredQueue,
} from '../../../shared/definitions/declared-topology.ts'
import type {
  DeclaredPolicy,
  DeclaredUser,
  DeclaredVhost,
  Definitions,
} from '../../../shared/definitions/definitions.ts'
import { passwordJson } from '../../../shared/definitions/password-json.ts'
import { mapGradually, sortGradually } from '../../../shared/gradual.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { tableToJson } from '../../../shared/message/json-table.ts'

/** What a file says of the broker that writes it. */
export interface FileOrigin {
  /** The version of RabbitMQ that is matched: importers decide by it how to read the file. */
  readonly rabbitmqVersion: string
  readonly productName: string
  readonly productVersion: string
  readonly clusterName: string
}

type FieldChoice = Pick<ReadonlySet<string>, 'has'>

/**
 * Everything that is declared, piece by piece: a long file need not be in memory as a whole, and making it
 * need not be done at once. Pieces are undefined while more work has to be done for the next one. With
 * `fields`, the file has only these.
 */
export function* writeNodeDefinitions(
  source: Definitions,
  origin: FileOrigin,
  fields?: FieldChoice,
): Generator<string | undefined> {
  const { vhosts } = source
  const all = {
    ...head(origin),
    rabbitmq_definition_format: 'cluster',
    original_cluster_name: origin.clusterName,
    explanation: `Definitions of cluster '${origin.clusterName}'`,
    users: listText(source.users, userJson),
    vhosts: listText(vhosts, vhostJson),
    permissions: listText(source.permissions, (permission) => ({ ...permission })),
    topic_permissions: listText(source.topicPermissions, (permission) => ({ ...permission })),
    parameters: parametersText(source, vhosts),
    global_parameters: listText(source.globalParameters, ({ name, value }) => ({ name, value })),
    ...topology(source, (json) => json),
  }
  yield* objectText(all, fields)
}

/** What is declared in `vhost`, so that it can be imported into any other. `source` has nothing else. */
export function* writeVhostDefinitions(
  source: Definitions,
  origin: FileOrigin,
  vhost: DeclaredVhost,
  fields?: FieldChoice,
): Generator<string | undefined> {
  const { name: _, tags: __, ...facts } = vhostJson(vhost)
  const all = {
    ...head(origin),
    rabbitmq_definition_format: 'single_virtual_host',
    original_vhost_name: vhost.name,
    explanation: `Definitions of virtual host '${vhost.name}'`,
    ...facts,
    limits: vhost.limits ?? {},
    parameters: parametersText(source, [vhost], withoutVhost),
    ...topology(source, withoutVhost),
  }
  yield* objectText(all, fields)
}

/** The pieces of a list. */
type ListText = Generator<string | undefined>
type Change = (json: JsonObject) => JsonObject

/** Items in one piece of text. */
const itemsPerPiece = 500

function head(origin: FileOrigin): JsonObject {
  return {
    rabbit_version: origin.rabbitmqVersion,
    rabbitmq_version: origin.rabbitmqVersion,
    product_name: origin.productName,
    product_version: origin.productVersion,
  }
}

function topology(source: Definitions, change: Change): Readonly<Record<string, ListText>> {
  const policies = source.policies.filter(({ operator }) => !operator)
  return {
    policies: listText(policies, ({ vhost, name, ...policy }) =>
      change({ vhost, name, ...policyJson(policy) }),
    ),
    queues: listText(source.queues, (queue) => change(queueJson(queue))),
    exchanges: listText(source.exchanges, (exchange) => change(exchangeJson(exchange))),
    bindings: listText(source.bindings, (binding) => change(bindingJson(binding))),
  }
}

/** Limits of vhosts and operator policies are parameters in these files. */
function parametersText(
  source: Definitions,
  vhosts: readonly DeclaredVhost[],
  change: Change = (json) => json,
): ListText {
  const limits = vhosts
    .filter(({ limits = {} }) => Object.keys(limits).length > 0)
    .map(({ name, limits }) => {
      return { vhost: name, component: 'vhost-limits', name: 'limits', value: limits }
    })
  const policies = source.policies
    .filter(({ operator }) => operator)
    .map(({ vhost, name, ...policy }) => ({
      vhost,
      component: 'operator_policy',
      name,
      value: policyJson(policy),
    }))
  const all = [...source.parameters, ...limits, ...policies]
  return listText(all, ({ vhost, component, name, value }) =>
    change({ vhost, component, name, value }),
  )
}

function userJson(user: DeclaredUser): JsonObject {
  return {
    name: user.name,
    ...passwordJson(user),
    ...(user.additionalPasswords && {
      additional_passwords: user.additionalPasswords.map((each) => ({
        name: each.name,
        ...passwordJson(each),
      })),
    }),
    tags: user.tags,
    limits: user.limits ?? {},
  }
}

/** Versions differ in where they look for these. */
function vhostJson(vhost: DeclaredVhost): JsonObject {
  const { name, description = '', tags = [] } = vhost
  const metadata = { description, tags, default_queue_type: vhost.defaultQueueType }
  const protection = vhost.isProtected === true ? { protected_from_deletion: true } : {}
  return { name, ...metadata, metadata: { ...metadata, ...protection } }
}

function policyJson(policy: Omit<DeclaredPolicy, 'vhost' | 'name'>): JsonObject {
  const { pattern, applyTo, priority, definition } = policy
  return { pattern, 'apply-to': applyTo, priority, definition: sortedByKey(definition) }
}

function exchangeJson(exchange: DeclaredExchange): JsonObject {
  const { vhost, name, type, durable, autoDelete, internal } = exchange
  const table = sortedByKey(tableToJson(exchange.arguments))
  return { vhost, name, type, durable, auto_delete: autoDelete, internal, arguments: table }
}

function queueJson(queue: DeclaredQueue): JsonObject {
  const { vhost, name, durable, autoDelete } = queue
  const table = sortedByKey(tableToJson(queue.arguments))
  return { vhost, name, durable, auto_delete: autoDelete, arguments: table }
}

function bindingJson(binding: DeclaredBinding): JsonObject {
  const { vhost, source, destinationKind, destination, routingKey } = binding
  return {
    vhost,
    source,
    destination,
    destination_type: destinationKind,
    routing_key: routingKey,
    arguments: sortedByKey(tableToJson(binding.arguments)),
  }
}

function sortedByKey(object: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)))
}

function withoutVhost({ vhost: _, ...json }: JsonObject): JsonObject {
  return json
}

function* objectText(
  fields: Readonly<Record<string, unknown>>,
  wanted: FieldChoice = new Set(Object.keys(fields)),
): Generator<string | undefined> {
  let before = '{'
  for (const [name, value] of Object.entries(fields)) {
    if (!wanted.has(name)) continue
    yield `${before}${JSON.stringify(name)}:`
    if (isListText(value)) yield* value
    else yield JSON.stringify(value)
    before = ','
  }
  yield before === '{' ? '{}' : '}'
}

function isListText(value: unknown): value is ListText {
  return typeof value === 'object' && value !== null && Symbol.iterator in value && 'next' in value
}

/** One item on a line, sorted by what it says: the vhost and the name come first. */
function* listText<T>(items: Iterable<T>, toJson: (item: T) => JsonObject): ListText {
  const texts = yield* sortGradually(
    yield* mapGradually(items, (item) => JSON.stringify(toJson(item))),
    (one, other) => (one < other ? -1 : one > other ? 1 : 0),
  )
  yield '['
  for (let i = 0; i < texts.length; i += itemsPerPiece) {
    yield (i === 0 ? '\n' : ',\n') + texts.slice(i, i + itemsPerPiece).join(',\n')
  }
  yield ']'
}
