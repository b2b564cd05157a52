// All verbs, and which tool has which of them.

import type { Tool } from './tools.ts'
import type { Verb } from './verb.ts'
import { memberVerbs } from './verbs/cluster.ts'
import { connectionVerbs } from './verbs/connections.ts'
import { contextVerbs } from './verbs/contexts.ts'
import { definitionVerbs } from './verbs/definitions.ts'
import { delayedMessageVerbs } from './verbs/delayed-messages.ts'
import { exchangeVerbs } from './verbs/exchanges.ts'
import { healthVerbs } from './verbs/health.ts'
import { linkVerbs } from './verbs/links.ts'
import { messageVerbs } from './verbs/messages.ts'
import { migrationVerbs } from './verbs/migration.ts'
import { mqttVerbs } from './verbs/mqtt.ts'
import { clusterVerbs, longStatus } from './verbs/node.ts'
import { absentVerbs } from './verbs/not-here.ts'
import { objectVerbs } from './verbs/objects.ts'
import { parameterVerbs } from './verbs/parameters.ts'
import { permissionVerbs } from './verbs/permissions.ts'
import { pluginVerbs } from './verbs/plugins.ts'
import { policyVerbs } from './verbs/policies.ts'
import { queueAlterationVerbs } from './verbs/queue-alteration.ts'
import { queueControlVerbs } from './verbs/queue-control.ts'
import { queueVerbs } from './verbs/queues.ts'
import { replicaVerbs } from './verbs/replicas.ts'
import { routingVerbs } from './verbs/routing.ts'
import { securityVerbs } from './verbs/security.ts'
import { settingVerbs } from './verbs/settings.ts'
import { shellVerbs } from './verbs/shell.ts'
import { shortStatus } from './verbs/status.ts'
import { streamClientVerbs } from './verbs/stream-clients.ts'
import { streamVerbs } from './verbs/streams.ts'
import { tail } from './verbs/tail.ts'
import { top } from './verbs/top.ts'
import { trace } from './verbs/trace.ts'
import { upgradeVerbs } from './verbs/upgrade.ts'
import { userVerbs } from './verbs/users.ts'
import { vhostVerbs } from './verbs/vhosts.ts'

export interface VerbGroup {
  readonly title: string
  readonly verbs: readonly Verb[]
}

/** The verbs of rabbitmqctl and of rabbitmq-diagnostics, -queues, -streams and -upgrade. Each of them has them all. */
const forOperators: readonly VerbGroup[] = [
  {
    title: 'Queues',
    verbs: [...queueVerbs, ...queueAlterationVerbs, ...queueControlVerbs, ...replicaVerbs],
  },
  { title: 'Streams', verbs: streamVerbs },
  { title: 'Delayed messages', verbs: delayedMessageVerbs },
  { title: 'Exchanges and bindings', verbs: [...exchangeVerbs, ...routingVerbs] },
  { title: 'Clients', verbs: [...connectionVerbs, ...streamClientVerbs] },
  { title: 'MQTT', verbs: mqttVerbs },
  { title: 'Users', verbs: userVerbs },
  { title: 'Permissions', verbs: permissionVerbs },
  { title: 'Security', verbs: securityVerbs },
  { title: 'Virtual hosts', verbs: vhostVerbs },
  { title: 'Policies', verbs: policyVerbs },
  { title: 'Runtime parameters', verbs: parameterVerbs },
  { title: 'Shovels and federation', verbs: linkVerbs },
  { title: 'Definitions', verbs: definitionVerbs },
  { title: 'Settings and logs of a node', verbs: settingVerbs },
  { title: 'Checks', verbs: healthVerbs },
  { title: 'Cluster', verbs: [...memberVerbs, ...clusterVerbs] },
  { title: 'Restarts and upgrades', verbs: upgradeVerbs },
]

const objectGroups: readonly VerbGroup[] = [
  { title: 'Messages', verbs: messageVerbs },
  { title: 'Any object, as rabbitmqadmin does', verbs: objectVerbs },
]

/** Returns the verbs of a tool as its help shows them. */
export function groupsOf(tool: Tool): readonly VerbGroup[] {
  switch (tool.name) {
    case 'warren':
      return [
        { title: 'At a glance', verbs: [shortStatus, top, tail, trace] },
        ...forOperators,
        { title: 'Moving in from another broker', verbs: migrationVerbs },
        ...objectGroups,
        { title: 'Which broker', verbs: contextVerbs },
        { title: 'Shell', verbs: shellVerbs(() => verbsOf(tool), tool.options) },
      ]
    case 'rabbitmq-plugins':
      return [{ title: 'Plugins', verbs: pluginVerbs }]
    case 'rabbitmqadmin':
      return [...objectGroups, { title: 'Definitions', verbs: shortNames(definitionVerbs) }]
    default:
      return [{ title: 'The node', verbs: [longStatus] }, ...forOperators]
  }
}

/** Returns all verbs of a tool, including those that only print what to do instead. */
export function verbsOf(tool: Tool): readonly Verb[] {
  const verbs = groupsOf(tool).flatMap((group) => group.verbs)
  const hasOwn = tool.name === 'rabbitmq-plugins' || tool.name === 'rabbitmqadmin'
  return hasOwn ? verbs : [...verbs, ...absentVerbs]
}

/** The names are `export` in old versions of rabbitmqadmin, and `definitions export` in new ones. */
function shortNames(verbs: readonly Verb[]): Verb[] {
  return verbs.flatMap((verb) => {
    const name = verb.name.replace('_definitions', '')
    return [
      { ...verb, name },
      { ...verb, name: `definitions ${name}` },
    ]
  })
}
