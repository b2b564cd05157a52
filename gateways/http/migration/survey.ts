// What a start would copy, and what stands in its way. A plan and a start begin in this same way.

import { randomUUID } from 'node:crypto'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { noDefinitions } from '../../../shared/definitions/definitions.ts'
import { importSteps } from '../../../shared/definitions/import.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import { tryImport } from '../../../shared/definitions/trial.ts'
import { isServerNamed, listenerSchemes, migrationTag } from '../../../shared/links/migration.ts'
import { parseUri } from '../../../shared/links/uri.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { isJsonObject } from '../../../shared/message/json-table.ts'
import { systemExchanges } from '../../../shared/topology/system-exchanges.ts'
import { inTurns } from '../../../shared/turns.ts'
import { checkAmqp } from '../../links/migration/old/amqp-check.ts'
import { copiedAtStart } from '../../links/migration/old/copied.ts'
import { isWarren } from '../../links/migration/old/mqtt-sessions.ts'
import type { Api } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { sendCommand } from '../definitions/send-command.ts'
import { connectionsHere } from './clients.ts'
import type { Source } from './source.ts'
import { oldCommand } from './source.ts'

export interface Survey {
  /** Those of the vhosts that move, and their users. */
  readonly definitions: Definitions
  readonly copied: Definitions
  readonly warnings: readonly string[]
  /** Why a start is refused. */
  readonly obstacles: readonly string[]
}

/** While the brokers are joined, the links keep exchanges, queues and bindings alike. */
export async function survey(api: Api, source: Source, isJoined: boolean): Promise<Survey> {
  const file = await definitionsOf(api, source)
  const { definitions } = file
  const lacks = lackingPermissions(source, definitions)
  if (lacks.length > 0) throw badRequest(lacks.join('\n'))
  const all = copiedAtStart(definitions, source.facts.vhosts, api.topology)
  const { permissions, policies, topicPermissions, users } = all
  const copied = isJoined
    ? { ...noDefinitions, users, permissions, topicPermissions, policies }
    : all
  // Shovels and upstreams follow at the end, which must not be the time to find out that they cannot.
  const parameters = definitions.parameters
    .filter(
      ({ component, name, vhost }) =>
        !api.topology.vhosts.get(vhost)?.parameters.get(component)?.has(name),
    )
    .sort(
      (one, other) =>
        Number(one.component.endsWith('-set')) - Number(other.component.endsWith('-set')),
    )
  const tried = [{ file, steps: importSteps({ ...copied, parameters }) }]
  const [found = file] = await tryImport(tried, (command) => sendCommand(api, command), inTurns)
  const obstacles = [
    ...(await connectionObstacles(api, source)),
    ...(isJoined ? [] : await streamObstacles(api, source, definitions)),
    ...found.faults.map((fault) => `${sentenceOf(fault)} Change or delete it on the old broker.`),
  ]
  return { definitions, copied, warnings: found.warnings.map(sentenceOf), obstacles }
}

/** Nobody has the file in which a finding has its place, as `queues[3]`. */
function sentenceOf(finding: string): string {
  const text = finding
    .replace(/^(\w+)\[\d+\]/, 'Among the $1,')
    .replaceAll('\n', ' ')
    .trim()
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`
}

/** What does not move is taken out before the reader can find fault with it. */
async function definitionsOf(api: Api, { facts, old }: Source): Promise<ReadDefinitions> {
  const file = { ...(await old.get<JsonObject>('/definitions')) }
  const keep = (list: string, isKept: (item: JsonObject) => boolean): JsonObject[] => {
    const kept = [file[list]].flat().filter(isJsonObject).filter(isKept)
    file[list] = kept
    return kept
  }
  const vhosts = new Set<unknown>(facts.vhosts)
  const moves = (item: JsonObject): boolean => vhosts.has(item['vhost'])
  const isAll = keep('vhosts', () => true).every(({ name }) => vhosts.has(name))
  const users = new Set([facts.user, ...keep('permissions', moves).map(({ user }) => user)])
  keep('users', ({ name }) => isAll || users.has(name))
  for (const list of ['topic_permissions', 'parameters', 'policies']) keep(list, moves)
  for (const list of ['exchanges', 'queues'])
    keep(list, (item) => moves(item) && !isServerNamed(String(item['name'])))
  keep(
    'bindings',
    (binding) =>
      moves(binding) &&
      !(binding['destination_type'] === 'queue' && isServerNamed(String(binding['destination']))),
  )
  return readDefinitions(file, undefined, systemExchanges(api.settings))
}

/** The migration acts for all clients. What another backend allows to its users is not in the definitions. */
function lackingPermissions({ facts }: Source, definitions: Definitions): string[] {
  const { product, user, vhosts } = facts
  if (!definitions.users.some(({ name }) => name === user)) return []
  const allowAll = (...patterns: string[]): boolean =>
    patterns.every((each) => /^\^?\.\*\$?$/.test(each))
  return vhosts.flatMap((vhost) => {
    const isOwn = (each: { user: string; vhost: string }): boolean =>
      each.user === user && each.vhost === vhost
    const own = definitions.permissions.find(isOwn)
    const lack = (verb: string, ...patterns: string[]): string =>
      `user '${user}' needs all permissions in vhost '${vhost}' of the old broker. Run this there: ${oldCommand(product, verb, '-p', vhost, user, ...patterns)}`
    if (own === undefined || !allowAll(own.configure, own.write, own.read))
      return lack('set_permissions', '.*', '.*', '.*')
    const isLimited = definitions.topicPermissions.some(
      (each) => isOwn(each) && !allowAll(each.write, each.read),
    )
    return isLimited ? lack('clear_topic_permissions') : []
  })
}

/** Only the old broker writes streams during a migration, so one that it lacks could not go on at its offset. */
async function streamObstacles(
  api: Api,
  { facts }: Source,
  { queues }: Definitions,
): Promise<string[]> {
  const there = new Set(queues.map(({ name, vhost }) => JSON.stringify([vhost, name])))
  const obstacles: string[] = []
  for (const vhost of facts.vhosts) {
    for (const { name: queue, type } of api.topology.vhosts.get(vhost)?.queues.values() ?? []) {
      if (type !== 'stream' || there.has(JSON.stringify([vhost, queue]))) continue
      const found = await sendCommand(api, { op: 'streamOffsets', vhost, queue, limit: 1 })
      if (found.error === undefined && found.end > found.first)
        obstacles.push(
          `The stream '${queue}' in vhost '${vhost}' has messages here, and the old broker, which writes all streams until finish, does not have it. Delete it here, or leave this vhost out.`,
        )
    }
  }
  return obstacles
}

/** Names and addresses cannot tell whether a listener is one of this cluster, but a connection to it can. */
async function connectionObstacles(api: Api, { facts, old }: Source): Promise<string[]> {
  const { password, user } = old
  const uri = { ...parseUri(facts.amqp, 'amqp', listenerSchemes), user, password }
  const name = `${migrationTag}: check ${randomUUID()}`
  const isHere = async (): Promise<boolean> =>
    (await connectionsHere(api, { user })).some((each) => each.name === name)
  for (const [index, vhost] of facts.vhosts.entries()) {
    const whileOpen = async (): Promise<boolean> => index === 0 && isHere()
    const found = await checkAmqp(api.settings, { uri, vhost, name, whileOpen }).catch(
      (error: Error) => error,
    )
    if (found === true)
      throw badRequest(
        `${uri.shown} is this very broker. Give the command to the new broker, with the address of the old one`,
      )
    if (found !== false)
      return [
        `${sentenceOf(found.message)} If its AMQP listener is elsewhere, as behind a port mapping, give it with --amqp.`,
      ]
  }
  const own = isWarren(facts.product)
    ? await old.find<JsonObject>('/migration?clients=false')
    : undefined
  const isMigrating = own?.['started_at'] !== undefined && own['ended_at'] === undefined
  return isMigrating
    ? [`The old broker is itself migrating from ${own['from']}. Finish or undo that first.`]
    : []
}
