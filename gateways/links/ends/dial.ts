// Opens the TCP or TLS socket that a URI asks for, and says in words why that has failed.

import { once } from 'node:events'
import { readFile, stat } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { connect, isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { LinkTlsGroup } from '../../../shared/config/link-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { versionRange } from '../../../shared/config/tls-settings.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { connectTls } from '../../host/tls/outgoing-tls.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { messageOf } from '../runtime/attempt.ts'
import { guardedLookup } from './egress.ts'

/** How long connecting may take, and then the handshake of the protocol. */
export function connectTimeoutMs({ query }: LinkUri): number {
  return Number(query.get('connection_timeout') ?? 10_000)
}

/** What `dial` needs of an attempt. */
export interface Dialler extends Pick<Attempt, 'defer'> {
  readonly host: { readonly settings: Config; readonly pace?: Attempt['host']['pace'] }
}

/** The socket is destroyed at the end of the attempt. */
export async function dial(
  attempt: Dialler,
  uri: LinkUri,
  tlsGroup?: LinkTlsGroup,
): Promise<Socket> {
  const { host, port } = uri
  const timeoutMs = connectTimeoutMs(uri)
  let timer: NodeJS.Timeout | undefined
  try {
    const { settings } = attempt.host
    const lookup = guardedLookup(uri, settings['links.allowed_addresses'])
    const tlsOptions = (): Promise<ConnectionOptions> =>
      tlsGroup === undefined ? tlsOptionsOf(uri) : tlsOptionsOver(settings, tlsGroup, uri)
    const socket = uri.isTls
      ? connectTls({ host, port, lookup, ...(await tlsOptions()) }, attempt.host.pace)
      : connect({ host, port, lookup })
    // An error without a listener would end the thread.
    socket.on('error', () => undefined)
    attempt.defer(() => socket.destroy())
    const giveUp = (): unknown => socket.destroy(new Error(`no answer within ${timeoutMs} ms`))
    timer = setTimeout(giveUp, timeoutMs).unref()
    await once(socket, uri.isTls ? 'secureConnect' : 'connect')
    return socket.setNoDelay(true).setKeepAlive(true, 60_000)
  } catch (error) {
    throw new Error(`cannot connect to ${uri.shown}: ${explainSocketError(error)}`)
  } finally {
    clearTimeout(timer)
  }
}

/** The settings of a group hold for what the URI does not say. */
async function tlsOptionsOver(
  settings: Config,
  group: LinkTlsGroup,
  { host, query: own }: LinkUri,
): Promise<ConnectionOptions> {
  const query = new URLSearchParams(own)
  const fallBack = (name: string, value: string): void => {
    if (value !== '' && !query.has(name)) query.set(name, value)
  }
  for (const name of ['cacertfile', 'certfile', 'keyfile', 'password', 'verify'] as const)
    fallBack(name, settings[`${group}.${name}`])
  const sni = settings[`${group}.sni`]
  // RabbitMQ's client for AMQP 0-9-1 prefers the host name of the URI.
  if (group === 'amqp10_client.ssl_options' || isIP(host) !== 0)
    fallBack('server_name_indication', sni === 'none' ? 'disable' : sni)
  return {
    ...(await tlsOptionsOf({ host, query })),
    ...versionRange(settings[`${group}.versions`]),
  }
}

/** The files are read for each connection, so a renewed certificate needs no restart. */
export async function tlsOptionsOf({
  host,
  query,
}: Pick<LinkUri, 'host' | 'query'>): Promise<ConnectionOptions> {
  const read = async (name: string): Promise<Buffer | undefined> => {
    const path = query.get(name)
    if (path === null) return undefined
    const file = await stat(path).catch(() => undefined)
    if (file?.isFile() && file.size <= pemBytesMax) return readFile(path)
    throw new Error(`${name} ${path} is missing, or is no PEM file`)
  }
  const name = query.get('server_name_indication') ?? host
  const cert = await read('certfile')
  return {
    ca: await read('cacertfile'),
    cert,
    key: (await read('keyfile')) ?? cert,
    passphrase: query.get('password') ?? undefined,
    servername: name === 'disable' || isIP(name) !== 0 ? undefined : name,
    rejectUnauthorized: query.get('verify') !== 'verify_none',
  }
}

const pemBytesMax = 4 * 1024 * 1024

const untrusted = 'its certificate is not trusted; name the CA with the query parameter cacertfile'
const explanations: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection was refused, so nothing listens on that port',
  ECONNRESET: 'the connection was reset',
  EPIPE: 'the connection was reset',
  ETIMEDOUT: 'the connection has timed out',
  ENOTFOUND: 'the host name is unknown',
  EAI_AGAIN: 'the host name cannot be resolved now',
  EHOSTUNREACH: 'there is no route to the host',
  ENETUNREACH: 'there is no route to the network',
  EMFILE: 'this node has too many open files',
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  ERR_SSL_WRONG_VERSION_NUMBER: 'that port does not speak TLS',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    'it asks for a client certificate; use the query parameters certfile and keyfile',
}

export function explainSocketError(error: unknown): string {
  const { code = '' } = error as NodeJS.ErrnoException
  const explanation = explanations[code]
  return explanation === undefined ? messageOf(error) || code : `${explanation} (${code})`
}
