// Applies the configuration to a node: settings of the registry, default vhosts and default users.

import { randomUUID } from 'node:crypto'
import { isClustered } from '../../../shared/config/cluster-settings.ts'
import { loadsDefinitions } from '../../../shared/config/definitions-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { clusterIdParameter } from '../../../shared/topology/cluster-id.ts'
import { scryptAlgorithm, sha256Algorithm } from '../../../shared/topology/passwords.ts'
import { eventExchange, systemExchanges } from '../../../shared/topology/system-exchanges.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { RegistrySettings } from '../../model/topology/decision.ts'
import type { RegistryCommand } from '../../model/topology/registry-op.ts'
import { userPattern, vhostDefaults } from './configured-defaults.ts'
import type { Declarations } from './declarations.ts'

type DefaultUser = Config['default_users'][number]

export function registrySettings(
  config: Config,
  randomBytes: (size: number) => Uint8Array,
): RegistrySettings {
  const algorithm = config.password_hashing_module
  return {
    shards: config.shards,
    isClustered: isClustered(config),
    randomBytes,
    permitTransientNonexclusiveQueues:
      config['deprecated_features.permit.transient_nonexcl_queues'],
    loopbackUsers: new Set(config.loopback_users),
    hasOwnDefaultPass: config.default_pass !== 'guest',
    // A shard hashes only passwords that stand in configuration or definitions files anyway.
    hashingAlgorithm: algorithm === scryptAlgorithm ? sha256Algorithm : algorithm,
    passwordRules: config,
    defaultQueueType: config.default_queue_type,
    relaxesQuorumChecks:
      config['quorum_queue.property_equivalence.relaxed_checks_on_redeclaration'],
    disabledTypes: new Map(typeSwitches.filter(([, key]) => !config[key])),
    queueLeaderLocator: config.queue_leader_locator,
    connectionCountMax: finite(config.max_connections),
    queueCountMax: finite(config.cluster_queue_limit),
    exchangeCountMax: finite(config.cluster_exchange_limit),
    vhostCountMax: finite(config.vhost_max),
    policyStepsPerName: config.policy_steps_per_name,
    parameterCountMax: config['links.max_per_vhost'],
    vhostDefaults: vhostDefaults(config),
    systemExchanges: systemExchanges(config),
    // RequestHandler answers the declaration of a reply queue before it comes to the registry.
    replyQueueExists: () => false,
  }
}

const typeSwitches = [
  ['classic', 'queue_types.classic.enabled'],
  ['quorum', 'queue_types.quorum.enabled'],
  ['stream', 'queue_types.stream.enabled'],
  ['x-local-random', 'exchange_types.local_random.enabled'],
] as const

/**
 * Creates the first vhosts and users of a new node, unless definitions are imported at the start. At
 * later starts, creates those of `default_vhosts` and `default_users` that are missing. A new node
 * calls `done` when they are on disk; later starts do not wait. Throws an error if the configuration
 * is not valid. What is refused at a later start goes to `onRefused`, or a limit could stop every takeover.
 */
export function provision(
  declarations: Declarations,
  config: Config,
  provisioned: boolean,
  done: () => void,
  onRefused: (reason: string) => void = refuseStart,
): void {
  // If definitions are imported, they contain the first user and vhost, and the import is noted.
  const hasOwn = provisioned || loadsDefinitions(config)
  const { topology } = declarations
  const ops = hasOwn ? missingOps(config, topology) : initialOps(config)
  // None waits for the one before, so that they are written to disk together.
  for (const op of [...ops, ...systemOps(config, topology), ...missingId(topology)]) {
    declarations.insist(op, (reply) => {
      if (reply.error === undefined) return
      if (provisioned) onRefused(reply.error.text)
      else refuseStart(reply.error.text)
    })
  }
  if (hasOwn) done()
  else declarations.markProvisioned(done)
}

function* missingId({ globalParameters }: Topology): Generator<RegistryCommand> {
  if (globalParameters.has(clusterIdParameter)) return
  const value = `rabbitmq-cluster-id-${randomUUID()}`
  yield { op: 'setGlobalParameter', name: clusterIdParameter, value }
}

function refuseStart(reason: string): never {
  throw new Error(`configuration: ${reason}`)
}

function* initialOps(config: Config): Generator<RegistryCommand> {
  const vhosts = [...new Set([config.default_vhost, ...config.default_vhosts])]
  for (const name of vhosts) yield { op: 'addVhost', name }
  yield {
    op: 'addUser',
    isValidated: true,
    name: config.default_user,
    password: config.default_pass,
    tags: config.default_user_tags,
  }
  yield {
    op: 'setPermissions',
    user: config.default_user,
    vhost: config.default_vhost,
    configure: config['default_permissions.configure'],
    write: config['default_permissions.write'],
    read: config['default_permissions.read'],
  }
  for (const user of config.default_users) {
    yield addDefaultUser(user)
    yield* defaultPermissions(user, vhosts)
  }
}

/** Vhosts and users that exist are left as they are, since operators may have changed them. */
function* missingOps(config: Config, topology: Topology): Generator<RegistryCommand> {
  const missing = config.default_vhosts.filter((name) => !topology.vhosts.has(name))
  for (const name of missing) yield { op: 'addVhost', name }
  const vhosts = [...new Set([...topology.vhosts.keys(), ...missing])]
  for (const user of config.default_users) {
    const known = topology.users.has(nameOf(user))
    if (!known) yield addDefaultUser(user)
    yield* defaultPermissions(user, known ? missing : vhosts)
  }
}

/** As in RabbitMQ, the vhost of the events is created, but not that of the log. */
function* systemOps(config: Config, topology: Topology): Generator<RegistryCommand> {
  for (const { vhost, name } of systemExchanges(config))
    if (name === eventExchange || topology.vhosts.has(vhost)) yield { op: 'addVhost', name: vhost }
}

function finite(limit: number): number | undefined {
  return Number.isFinite(limit) ? limit : undefined
}

function nameOf(user: DefaultUser): string {
  return user.name === '' ? user.id : user.name
}

function addDefaultUser(user: DefaultUser): RegistryCommand {
  const { password, tags } = user
  return {
    op: 'addUser',
    isValidated: true,
    name: nameOf(user),
    password: password === '' ? undefined : password,
    tags,
  }
}

function* defaultPermissions(
  user: DefaultUser,
  vhosts: readonly string[],
): Generator<RegistryCommand> {
  const { configure, write, read } = user
  const matches = userPattern(user, 'vhost_pattern')
  for (const vhost of vhosts) {
    if (matches(vhost)) {
      yield { op: 'setPermissions', user: nameOf(user), vhost, configure, write, read }
    }
  }
}
