// Finds out from a request which broker a migration is to come from, and where its listeners are.

import type { Migration, OldAddress } from '../../../shared/links/migration.ts'
import { listenerSchemes } from '../../../shared/links/migration.ts'
import { parseUri } from '../../../shared/links/uri.ts'
import { isWarren } from '../../links/migration/old/mqtt-sessions.ts'
import { OldBroker, OldBrokerError } from '../../links/migration/old/old-broker.ts'
import { listed } from '../../links/migration/old/vhost-plan.ts'
import type { Api, Query } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { wordsOf } from '../words.ts'
import { readAddress, shownAddress } from './address.ts'

export interface OldListener {
  readonly node?: string
  readonly protocol: string
  /** A Unix socket has none. */
  readonly port?: number
}

interface Overview {
  readonly node?: string
  readonly product_name?: string
  readonly product_version?: string
  readonly rabbitmq_version?: string
  readonly lavinmq_version?: string
  readonly listeners?: readonly OldListener[]
}

export interface Source {
  readonly old: OldBroker
  readonly facts: Omit<Migration, 'phase' | 'isForced' | 'startedAt'>
  readonly tags: readonly string[]
  readonly listeners: readonly OldListener[]
}

export const linkedProtocols = ['amqp', 'stream', 'mqtt'] as const
type Protocol = (typeof linkedProtocols)[number]

/** Rejects with a 400 or an OldBrokerError. */
export async function sourceOf(api: Api, body: Query): Promise<Source> {
  const typed = readAddress(secretOf(body, 'from') ?? '')
  const user = typed.user ?? secretOf(body, 'user')
  const password = typed.password ?? secretOf(body, 'password')
  if (user === undefined || password === undefined)
    throw badRequest(
      'the login of an administrator of the old broker is missing, as in http://user:password@host:15672',
    )
  const { old, overview, url } = await reach(
    typed.urls,
    (each) => new OldBroker({ url: each, user }, password, api.settings),
  )
  const tags = wordsOf((await old.get<{ tags?: unknown }>('/whoami')).tags)
  const product = productOf(overview)
  if (!tags.includes('administrator')) {
    const command = oldCommand(product, 'set_user_tags', user, ...tags, 'administrator')
    throw badRequest(
      `user '${user}' is no administrator of the old broker. Run this there: ${command}`,
    )
  }
  if (isWarren(product) && (await old.find('/migration')) === undefined)
    throw badRequest(
      'the old broker is a Warren that cannot hand over its sessions and offsets yet: upgrade it first',
    )
  const listeners = listenersIn(overview)
  const uriOf = (protocol: Protocol): string | undefined =>
    givenListener(body, protocol, url) ?? foundListener(listeners, protocol, url)
  const amqp = uriOf('amqp')
  if (amqp === undefined)
    throw badRequest(
      `${shownAddress(url)} names no listener for AMQP${url.startsWith('https') ? ' with TLS' : ''}: say where it is, as with --amqp amqp://${new URL(url).hostname}:5672`,
    )
  const stream = body['stream'] === 'none' ? undefined : uriOf('stream')
  const address: OldAddress = { url, user, amqp, stream, mqtt: uriOf('mqtt') }
  const vhosts = await vhostsOf(old, body['vhosts'])
  const facts = { ...address, product, vhosts, isImpersonator: tags.includes('impersonator') }
  return { old, facts, tags, listeners }
}

/** A command for the old broker, ready for a shell. */
export function oldCommand(product: string, ...words: readonly string[]): string {
  const tool = isWarren(product)
    ? 'warren'
    : /^LavinMQ/.test(product)
      ? 'lavinmqctl'
      : 'rabbitmqctl'
  const quoted = (word: string): string =>
    /^[\w./@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
  return [tool, ...words.map(quoted)].join(' ')
}

/** Unlike `textOf`, it does not quote a wrong value. */
function secretOf(body: Query, field: string): string | undefined {
  const value = body[field] ?? ''
  if (typeof value !== 'string') throw badRequest(`the field ${field} has to be a text`)
  return value || undefined
}

/** The first of the addresses at which something answers. */
async function reach(
  [url = '', ...others]: readonly string[],
  brokerAt: (url: string) => OldBroker,
): Promise<{ url: string; old: OldBroker; overview: Overview }> {
  const old = brokerAt(url)
  try {
    const overview = await old.find<Overview | null>('/overview')
    if (overview?.rabbitmq_version ?? overview?.lavinmq_version) return { url, old, overview }
  } catch (error) {
    if (others.length === 0 || !isSilence(error)) throw error
    return reach(others, brokerAt).catch((next: unknown) => {
      throw isSilence(next) ? error : next
    })
  }
  throw badRequest(
    `${shownAddress(url)} is not the HTTP API of a broker: give the address of its management page`,
  )
}

function isSilence(error: unknown): boolean {
  return error instanceof OldBrokerError && error.status === undefined
}

function productOf(overview: Overview): string {
  const version = overview.product_version ?? overview.lavinmq_version ?? overview.rabbitmq_version
  return `${overview.product_name ?? 'RabbitMQ'} ${version}`
}

/** By RabbitMQ's names, and those of the node that has answered first. */
function listenersIn({ lavinmq_version: lavinmq, listeners = [], node }: Overview): OldListener[] {
  // LavinMQ does not tell which have TLS.
  const isTls = ({ port }: OldListener): boolean =>
    lavinmq !== undefined && (port === 5671 || port === 8883)
  return listeners
    .filter(({ port }) => port !== undefined)
    .map((each) => (isTls(each) ? { ...each, protocol: `${each.protocol}/ssl` } : each))
    .sort((one, other) => Number(other.node === node) - Number(one.node === node))
}

/** Who asks for https does not want the password to travel without TLS. */
function foundListener(
  listeners: readonly OldListener[],
  protocol: Protocol,
  url: string,
): string | undefined {
  const { hostname, protocol: scheme, search } = new URL(url)
  const portOf = (name: string): number | undefined =>
    listeners.find((each) => each.protocol === name)?.port
  const [plain, tls] = [portOf(protocol), portOf(`${protocol}/ssl`)]
  if (plain !== undefined && scheme === 'http:') return `${protocol}://${hostname}:${plain}`
  return tls === undefined ? undefined : `${protocol}s://${hostname}:${tls}${search}`
}

/** It may be a URI, `host:port` or a port. What it leaves out is as in the address of the HTTP API. */
function givenListener(body: Query, protocol: Protocol, url: string): string | undefined {
  const typed = secretOf(body, protocol)?.trim()
  if (typed === undefined) return undefined
  const { hostname, protocol: scheme, search } = new URL(url)
  const place = typed.replace(/^:?(\d+)$/, `${hostname}:$1`)
  const text = place.includes('://')
    ? place
    : `${protocol}${scheme === 'https:' ? 's' : ''}://${place}`
  const wrong = badRequest(
    `${protocol} must have the form ${protocol}://host:port or ${protocol}s://host:port, without a login`,
  )
  if (!new RegExp(`^${protocol}s?://[^@/?]+/?(\\?|$)`).test(text)) throw wrong
  try {
    const { isTls, query } = parseUri(text, protocol, listenerSchemes)
    return isTls && query.size === 0 ? text + search : text
  } catch {
    throw wrong
  }
}

async function vhostsOf(old: OldBroker, asked: unknown): Promise<string[]> {
  const named = [asked ?? []].flat()
  if (!named.every((name) => typeof name === 'string'))
    throw badRequest('the field vhosts has to be a list of names')
  const all = (await old.get<{ name: string }[]>('/vhosts?columns=name')).map(({ name }) => name)
  const unknown = named.filter((name) => !all.includes(name))
  if (unknown.length > 0)
    throw badRequest(
      `the old broker has no ${listed('vhost', unknown)}, but ${listed('vhost', all)}`,
    )
  if (all.length === 0) throw badRequest('the old broker has no vhost')
  return named.length > 0 ? [...new Set(named)] : all
}
