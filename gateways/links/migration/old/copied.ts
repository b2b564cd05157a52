// Which definitions of the old broker are copied. What this node has already stays as it is.

import type { DeclaredQueue } from '../../../../shared/definitions/declared-topology.ts'
import type { Definitions } from '../../../../shared/definitions/definitions.ts'
import { isServerNamed, migrationTag } from '../../../../shared/links/migration.ts'
import { fieldOf, textOf } from '../../../../shared/message/value.ts'
import type { Topology } from '../../../../shared/topology/topology.ts'
import { purposeArgument } from '../../ends/broker-client.ts'

type Named = Pick<DeclaredQueue, 'name' | 'arguments'>

/**
 * - `paired`: both brokers have it, and its messages move.
 * - `temporary`: it goes with its client, who declares it again after the switch.
 * - `internal`: a link has made it for itself.
 */
export type QueueKind = 'paired' | 'stream' | 'mqtt' | 'temporary' | 'internal'

export const mqttQueue: RegExp = /^mqtt-(subscription|will)-/

export function kindOf(queue: Named & { readonly autoDelete: boolean }): QueueKind {
  if (isInternal(queue)) return 'internal'
  if (mqttQueue.test(queue.name)) return 'mqtt'
  if (queue.autoDelete || isServerNamed(queue.name)) return 'temporary'
  return textOf(fieldOf(queue.arguments, 'x-queue-type')) === 'stream' ? 'stream' : 'paired'
}

export function isInternal({ arguments: table, name }: Named): boolean {
  return name.startsWith(migrationTag) || fieldOf(table, purposeArgument) !== undefined
}

/** The exchanges, queues and bindings that both brokers are to have. */
export function pairedIn(old: Definitions): Pick<Definitions, 'exchanges' | 'queues' | 'bindings'> {
  const exchanges = old.exchanges.filter((each) => !isInternal(each))
  const queues = old.queues.filter((each) => ['paired', 'stream'].includes(kindOf(each)))
  const ends = new Set([
    ...exchanges.map(({ name, vhost }) => JSON.stringify([vhost, 'exchange', name])),
    ...queues.map(({ name, vhost }) => JSON.stringify([vhost, 'queue', name])),
  ])
  const has = (vhost: string, kind: string, name: string): boolean =>
    (kind === 'exchange' && isServerNamed(name)) || ends.has(JSON.stringify([vhost, kind, name]))
  const bindings = old.bindings.filter(
    ({ destination, destinationKind, source, vhost }) =>
      has(vhost, 'exchange', source) && has(vhost, destinationKind, destination),
  )
  return { exchanges, queues, bindings }
}

/**
 * What `start` copies of these vhosts. Shovels and upstreams would run on both brokers, so they follow when the
 * old one is closed.
 */
export function copiedAtStart(
  old: Definitions,
  vhosts: readonly string[],
  here: Topology,
): Definitions {
  const isMoved = ({ vhost }: { vhost: string }): boolean => vhosts.includes(vhost)
  const permissions = old.permissions.filter(isMoved)
  const isAll = old.vhosts.every(({ name }) => vhosts.includes(name))
  const users = old.users.filter(
    ({ name }) => isAll || permissions.some(({ user }) => user === name),
  )
  const hasAccess = ({ user, vhost }: { user: string; vhost: string }): boolean =>
    here.users.get(user)?.permissions.has(vhost) === true
  const { bindings, exchanges, queues } = pairedIn(old)
  return {
    users: users.filter(({ name }) => !here.users.has(name)),
    vhosts: old.vhosts.filter(({ name }) => vhosts.includes(name) && !isInUse(here, name)),
    permissions: permissions.filter((each) => !hasAccess(each)),
    topicPermissions: old.topicPermissions.filter(
      (each) =>
        isMoved(each) &&
        !here.users.get(each.user)?.topicPermissions.get(each.vhost)?.has(each.exchange),
    ),
    globalParameters: old.globalParameters.filter(
      ({ name }) => name.startsWith('mqtt_') && !here.globalParameters.has(name),
    ),
    parameters: [],
    policies: old.policies.filter((each) => isMoved(each) && !hasPolicy(here, each)),
    exchanges: exchanges.filter(isMoved),
    queues: queues.filter(isMoved),
    bindings: bindings.filter(isMoved),
  }
}

/** Every node has the vhost `/`. Until it is used, it may take the limits and the queue type of the old one. */
function isInUse({ vhosts }: Topology, vhost: string): boolean {
  return (vhosts.get(vhost)?.queues.size ?? 0) > 0
}

function hasPolicy(
  { vhosts }: Topology,
  { name, operator, vhost }: Definitions['policies'][number],
): boolean {
  const policies = vhosts.get(vhost)?.[operator ? 'operatorPolicies' : 'policies']
  return policies?.list().some((each) => each.name === name) === true
}
