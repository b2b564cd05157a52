// What a plan says of the old broker as a whole: all that will be otherwise here, and only what applies to it.

import { usesBackend } from '../../../shared/config/auth-backends.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { noDefinitions } from '../../../shared/definitions/definitions.ts'
import { userLabel } from '../../../shared/definitions/labels.ts'
import { QueueColumn } from '../../../shared/statistics/columns.ts'
import { passwordFieldsOf, verifyPassword } from '../../../shared/topology/passwords.ts'
import { inTurns } from '../../../shared/turns.ts'
import { pairedIn } from '../../links/migration/old/copied.ts'
import { about, listed } from '../../links/migration/old/vhost-plan.ts'
import type { Api } from '../api.ts'
import { declaredOn } from '../definitions/declared.ts'
import { planImport } from '../definitions/plan.ts'
import { enabledPlugins } from '../node-abilities.ts'
import type { Client } from './clients.ts'
import type { Source } from './source.ts'
import { oldCommand } from './source.ts'
import type { Survey } from './survey.ts'

export async function findDifferences(
  api: Api,
  source: Source,
  found: Survey,
  clients: readonly Client[],
): Promise<string[]> {
  return [
    ...(await keptHere(api, source, found)),
    ...usedHere(api, source, found.definitions),
    ...found.warnings,
    ...(await missingAbilities(api, source)),
    ...loginDifferences(found, clients),
    ...whileJoined(source, found.definitions, clients),
  ]
}

const keptMax = 20

async function keptHere(
  api: Api,
  { facts, old }: Source,
  { copied, definitions }: Survey,
): Promise<string[]> {
  const { permissions, policies, topicPermissions, users, vhosts } = definitions
  const kept = vhosts.filter(
    (vhost) => facts.vhosts.includes(vhost.name) && !copied.vhosts.includes(vhost),
  )
  const wanted = {
    ...noDefinitions,
    ...pairedIn(definitions),
    users,
    vhosts: kept,
    permissions,
    topicPermissions,
    policies,
  }
  const file = {
    definitions: wanted,
    lists: new Set<string>(),
    isExport: true,
    faults: [],
    warnings: [],
  }
  const now = await inTurns(declaredOn(api, undefined))
  const { changes } = await inTurns(planImport(file, now, { prune: false, keepUser: '' }))
  // Hashes are salted, so only a password that is known can be compared.
  const own = api.topology.users.get(old.user)
  const stored = own && passwordFieldsOf(own)
  const hasSame =
    stored !== undefined &&
    verifyPassword(old.password, stored.passwordHash, stored.hashingAlgorithm)
  const lines = changes.flatMap(({ differences, what }) => {
    const told = differences.flatMap(({ field, now: here, wanted: there }) => {
      if (field === 'hashing_algorithm') return []
      if (!field.startsWith('password'))
        return `${field} ${JSON.stringify(here) ?? 'none'} here and ${JSON.stringify(there)} there`
      return hasSame && what === userLabel(old.user) ? [] : 'perhaps another password'
    })
    return told.length === 0
      ? []
      : `This broker has ${what} already, and keeps its own: ${[...new Set(told)].join(', ')}.`
  })
  const more = lines.length - keptMax
  return more > 0
    ? [...lines.slice(0, keptMax), `It keeps ${more} more things that differ.`]
    : lines
}

function usedHere(
  { statistics, topology }: Api,
  { facts }: Source,
  { queues }: Definitions,
): string[] {
  return facts.vhosts.flatMap((vhost) => {
    const own = topology.vhosts.get(vhost)?.queues
    if (own === undefined || own.size === 0) return []
    const filled = queues.filter((each) => {
      const queue = each.vhost === vhost ? own.get(each.name) : undefined
      return queue !== undefined && statistics.queueCounters(queue).value(QueueColumn.ready) > 0
    })
    return [
      `Vhost '${vhost}' has queues here already. Until finish, they are on the old broker too, and what is published here goes through it.`,
      ...about(
        'queue',
        filled,
        (names) =>
          `In vhost '${vhost}', messages wait here in ${names}. They stay, and those of the old broker come after them.`,
      ),
    ]
  })
}

const clientProtocols = /^((amqp|mqtt|stomp|stream)(\/ssl)?|https?\/(web-\w+|prometheus))$/
/** They only serve others, are built in under another name, or show as listeners and backends. */
const unremarkablePlugins =
  /^rabbitmq_(management.*|web_dispatch|amqp1_0|tracing|(web_)?(mqtt|stomp|amqp)|stream|(queue|exchange)_federation|auth_backend_(ldap|http|oauth2|cache|internal_loopback)|auth_mechanism_ssl|peer_discovery_.*|(.*_)?(management|prometheus|common))$/

async function missingAbilities(
  { host, settings }: Api,
  { listeners, old }: Source,
): Promise<string[]> {
  const nodes = await old.get<{ enabled_plugins?: string[] }[]>('/nodes?columns=enabled_plugins')
  const plugins = nodes.flatMap((node) => node.enabled_plugins ?? [])
  const own = enabledPlugins(host.listening, settings)
  const closed = listeners
    .filter(
      ({ protocol }) =>
        clientProtocols.test(protocol) &&
        !host.listening.some((each) => each.protocol === protocol),
    )
    .map(({ protocol }) => ({ name: protocol }))
  const missing = plugins.filter((name) => !own.includes(name) && !unremarkablePlugins.test(name))
  const backends = (['ldap', 'http', 'oauth2'] as const).filter(
    (name) => plugins.includes(`rabbitmq_auth_backend_${name}`) && !usesBackend(settings, name),
  )
  const lacksCertificates =
    plugins.includes('rabbitmq_auth_mechanism_ssl') &&
    !settings.auth_mechanisms.includes('EXTERNAL')
  return [
    ...about(
      'protocol',
      closed,
      (names) => `The old broker listens for ${names}, and this one does not.`,
    ),
    ...about(
      'plugin',
      missing.map((name) => ({ name })),
      (names) => `The old broker has ${names}, which this one lacks or has not turned on.`,
    ),
    ...about(
      'backend',
      backends.map((name) => ({ name })),
      (names) =>
        `The old broker has the plugin for ${names}, whose users cannot log in here until auth_backends has it too.`,
    ),
    ...(lacksCertificates
      ? ['Clients that log in by their certificate need EXTERNAL in auth_mechanisms here.']
      : []),
  ]
}

function loginDifferences({ copied, definitions }: Survey, clients: readonly Client[]): string[] {
  const known = new Set(definitions.users.map(({ name }) => name))
  return [
    ...about(
      'user',
      copied.users.filter(({ passwordHash }) => passwordHash === ''),
      (names) =>
        `There is no password for ${names}, who can log in here only by a certificate or another backend.`,
    ),
    ...about(
      'user',
      clients.filter(({ user }) => !known.has(user)).map(({ user }) => ({ name: user })),
      (names) =>
        `Clients are connected as ${names}, whom the old broker knows from another backend. They can log in here only by the same one.`,
    ),
  ]
}

function whileJoined(
  { facts, tags }: Source,
  { users, vhosts }: Definitions,
  clients: readonly Client[],
): string[] {
  const { isImpersonator, product, user } = facts
  const lines: string[] = []
  if (/^RabbitMQ (2|3\.(\d|1[0-2]))\./.test(product))
    lines.push(
      `${product} is older than 3.13, the first version that migrations are made for. Rehearse yours.`,
    )
  if (!isImpersonator) {
    const command = oldCommand(product, 'set_user_tags', user, ...tags, 'impersonator')
    lines.push(
      `Until finish, messages that are published here lose their property user_id. To keep it, run this on the old broker before the start: ${command}`,
    )
  }
  if (clients.some(({ protocol }) => /AMQP 1[.-]0/.test(protocol)))
    lines.push(
      'Messages of AMQP 1.0 clients cross between the brokers as AMQP 0-9-1, and lose what that cannot express.',
    )
  const limited = [
    ...vhosts
      .filter(({ name }) => facts.vhosts.includes(name))
      .map((each) => ({ ...each, noun: 'vhost' })),
    ...users.filter(({ name }) => name === user).map((each) => ({ ...each, noun: 'user' })),
  ].filter(({ limits }) => (limits?.['max-connections'] ?? -1) >= 0)
  for (const { name, noun } of limited)
    lines.push(
      `The old broker limits the connections of ${listed(noun, [name])}, and the migration needs one for each queue that it fetches from.`,
    )
  return lines
}
