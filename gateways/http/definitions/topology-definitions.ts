// What is declared on a node as definitions files have it. They leave out what nobody can declare: the
// broker's own exchanges, exclusive queues, and bindings to the default exchange.

import type {
  DeclaredBinding,
  DeclaredExchange,
  DeclaredQueue,
} from '../../../shared/definitions/declared-topology.ts'
import type {
  DeclaredParameter,
  DeclaredPolicy,
  DeclaredUser,
  DeclaredVhost,
  Definitions,
} from '../../../shared/definitions/definitions.ts'
import { noDefinitions } from '../../../shared/definitions/definitions.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { mapGradually } from '../../../shared/gradual.ts'
import { outboxName } from '../../../shared/links/migration.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import { passwordFieldsOf } from '../../../shared/topology/passwords.ts'
import type {
  BindingRecord,
  ExchangeRecord,
  QueueRecord,
  UserRecord,
  VhostRecord,
} from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'

/** Everything. `defaultType` is the queue type of vhosts that have none of their own. */
export function* definitionsOfNode(
  topology: Topology,
  defaultType: QueueTypeName,
): Gradual<Definitions> {
  const users = [...topology.users.values()]
  return {
    ...(yield* declaredIn([...topology.vhosts.values()], defaultType)),
    users: users.map(userDefinition),
    permissions: users.flatMap(({ name: user, permissions }) =>
      Array.from(permissions, ([vhost, { configure, write, read }]) => {
        return { user, vhost, configure, write, read }
      }),
    ),
    topicPermissions: users.flatMap(({ name: user, topicPermissions }) =>
      [...topicPermissions].flatMap(([vhost, byExchange]) =>
        Array.from(byExchange, ([exchange, { write, read }]) => {
          return { user, vhost, exchange, write, read }
        }),
      ),
    ),
    globalParameters: Array.from(topology.globalParameters, ([name, value]) => ({
      name,
      value,
    })).filter(({ name }) => !name.startsWith('internal')),
  }
}

/** What belongs to one vhost, and the vhost itself. */
export function* definitionsOfVhost(
  vhost: VhostRecord,
  defaultType: QueueTypeName,
): Gradual<Definitions> {
  return { ...noDefinitions, ...(yield* declaredIn([vhost], defaultType)) }
}

type OfVhosts = 'vhosts' | 'parameters' | 'policies' | 'exchanges' | 'queues' | 'bindings'

function* declaredIn(
  vhosts: readonly VhostRecord[],
  defaultType: QueueTypeName,
): Gradual<Pick<Definitions, OfVhosts>> {
  // All that is declared at this moment. It is made into definitions later on.
  const exchanges = vhosts.flatMap((vhost) => [...vhost.exchanges.values()])
  const queues = vhosts
    .flatMap((vhost) => [...vhost.queues.values()])
    .filter(({ name, owner }) => owner === undefined && name !== outboxName)
  const bindings = exchanges.flatMap(({ outbound }) => [...outbound.values()]).filter(isLasting)
  return {
    vhosts: vhosts.map((vhost) => vhostDefinition(vhost, defaultType)),
    parameters: vhosts.flatMap(parametersOf),
    policies: vhosts.flatMap((vhost) => [...policiesOf(vhost, false), ...policiesOf(vhost, true)]),
    exchanges: exchanges
      .filter(({ name }) => name !== '' && !name.startsWith('amq.'))
      .map(exchangeDefinition),
    queues: yield* mapGradually(queues, queueDefinition),
    bindings: yield* mapGradually(bindings, bindingDefinition),
  }
}

function userDefinition(user: UserRecord): DeclaredUser {
  const { incarnation: id, name, tags, limits } = user
  return { id, name, ...passwordFieldsOf(user), tags, limits }
}

function vhostDefinition(vhost: VhostRecord, defaultType: QueueTypeName): DeclaredVhost {
  const { name, description, tags, defaultQueueType = defaultType, isProtected, limits } = vhost
  return { id: vhost.id, name, description, tags, defaultQueueType, isProtected, limits }
}

function parametersOf(vhost: VhostRecord): DeclaredParameter[] {
  return [...vhost.parameters].flatMap(([component, values]) =>
    Array.from(values, ([name, value]) => ({ vhost: vhost.name, component, name, value })),
  )
}

function policiesOf(vhost: VhostRecord, operator: boolean): DeclaredPolicy[] {
  const policies = operator ? vhost.operatorPolicies : vhost.policies
  return policies.list().map((policy) => ({ vhost: vhost.name, operator, ...policy }))
}

function exchangeDefinition(exchange: ExchangeRecord): DeclaredExchange {
  const { id, vhost, name, type, durable, autoDelete, internal, arguments: table } = exchange
  return { id, vhost: vhost.name, name, type, durable, autoDelete, internal, arguments: table }
}

function queueDefinition(queue: QueueRecord): DeclaredQueue {
  const { id, vhost, name, durable, autoDelete, arguments: table } = queue
  return { id, vhost: vhost.name, name, durable, autoDelete, arguments: table }
}

/** Bindings to exclusive queues end with these. */
function isLasting({ destination }: BindingRecord): boolean {
  return destination.kind === 'exchange' || destination.owner === undefined
}

function bindingDefinition(binding: BindingRecord): DeclaredBinding {
  const { arguments: table, destination, routingKey, source } = binding
  return {
    vhost: source.vhost.name,
    source: source.name,
    destinationKind: destination.kind,
    destination: destination.name,
    routingKey,
    arguments: table,
  }
}
