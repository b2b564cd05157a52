// Finds out which broker to use, and as which user. Options win over environment variables, and these win
// over the context in use. The default is a broker on this machine.

import { hostname } from 'node:os'
import { isServiceLink } from '../../../shared/config/service-links.ts'
import { formatHost } from '../../../shared/listening-address.ts'
import { usageError } from '../errors.ts'
import type { Contexts, SavedTarget } from './contexts.ts'
import { readContexts } from './contexts.ts'

export interface Target {
  readonly host: string
  readonly port: number
  readonly user: string
  readonly password: string
  /** Whether nobody has said who they are, and the broker is on this machine: then its token is used. */
  readonly usesToken: boolean
  /** Undefined if none was given, which mostly means `/`. */
  readonly vhost: string | undefined
  readonly tls: boolean
  /** File with the certificates of trusted authorities. */
  readonly ca: string | undefined
  readonly insecure: boolean
  /** The broker's setting `management.path_prefix`. */
  readonly prefix: string
}

type Environment = Readonly<Record<string, string | undefined>>

/** `given` is what the options say, and `context` the value of `--context`. */
export function findTarget(
  given: SavedTarget,
  context: string | undefined,
  env: Environment,
): Target {
  const fromEnvironment = readEnvironment(env)
  const chosen = context ?? variable(env, 'CONTEXT')
  // The password in a context must not be sent to another host.
  const elsewhere = (given.host ?? fromEnvironment.host) !== undefined
  const saved = chosen === undefined && elsewhere ? {} : savedTarget(readContexts(env), chosen)
  return withDefaults({ ...saved, ...fromEnvironment, ...given })
}

export function withDefaults(told: SavedTarget): Target {
  const tls = told.tls ?? false
  const host = told.host ?? 'localhost'
  return {
    host,
    port: told.port ?? (tls ? 15671 : 15672),
    // Not RABBITMQ_DEFAULT_PASS: it would go to whatever listens at the port and cannot prove itself.
    user: told.user ?? 'guest',
    password: told.password ?? 'guest',
    usesToken: told.user === undefined && told.password === undefined && isHere(host),
    vhost: told.vhost,
    tls,
    ca: told.ca,
    insecure: told.insecure ?? false,
    prefix: told.prefix ?? '',
  }
}

function isHere(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d+){3}$/.test(host)
}

export function urlOf({ tls, host, port, prefix }: Target): string {
  return `${tls ? 'https' : 'http'}://${formatHost(host)}:${port}${prefix}`
}

/** Returns the host in the name of a node, such as `rabbit@server1`. */
export function hostOfNode(node: string): string {
  const host = node.slice(node.indexOf('@') + 1)
  return host === hostname() || host === hostname().split('.')[0] ? 'localhost' : host
}

/** Guesses the name of the node, for lines that are printed without asking it. */
export function nodeOf({ host }: Target, tool: string): string {
  // Other loopback addresses tell the nodes of a cluster on one machine apart.
  const isDefault = ['localhost', '::1', '127.0.0.1'].includes(host)
  return `${tool === 'warren' ? 'warren' : 'rabbit'}@${isDefault ? hostname().split('.')[0] : host}`
}

export function portOf(text: string): number {
  const port = Number(text)
  if (Number.isInteger(port) && port > 0 && port < 65536) return port
  throw usageError(`'${text}' is no port: expected a number from 1 to 65535`)
}

function variable(env: Environment, name: string): string | undefined {
  const variable = `WARREN_CLI_${name}`
  return isServiceLink(variable, env) ? undefined : env[variable] || undefined
}

function readEnvironment(env: Environment): SavedTarget {
  const port = variable(env, 'PORT')
  const tls = variable(env, 'TLS')
  return defined({
    host: variable(env, 'HOST'),
    port: port === undefined ? undefined : portOf(port),
    user: variable(env, 'USER'),
    password: variable(env, 'PASSWORD'),
    vhost: variable(env, 'VHOST'),
    tls: tls === undefined ? undefined : /^(1|true|yes|on)$/i.test(tls),
    ca: variable(env, 'CA'),
  })
}

function savedTarget({ current, contexts }: Contexts, chosen: string | undefined): SavedTarget {
  const name = chosen ?? current
  if (name === undefined) return {}
  const saved = contexts[name]
  if (saved !== undefined) return saved
  throw usageError(`there is no context '${name}' (warren context list shows those that there are)`)
}

/** Removes undefined fields, which would otherwise overwrite others when objects are merged. */
export function defined(
  target: {
    readonly [K in keyof SavedTarget]: SavedTarget[K] | undefined
  },
): SavedTarget {
  return Object.fromEntries(Object.entries(target).filter(([, value]) => value !== undefined))
}
