// Handles CONNECT and STOMP: version, credentials, virtual host, then CONNECTED.

import { randomBytes } from 'node:crypto'
import type { Frame } from '../codec/frame.ts'
import type { HeaderLine } from '../codec/frame-writer.ts'
import { Header } from '../codec/header-name.ts'
import type { Failure } from '../mapping/failure.ts'
import { badConnect, refusedLogin, versionMismatch } from '../mapping/failure.ts'
import type { Credentials, HeartBeat, StompVersion } from '../mapping/login.ts'
import { negotiateVersion, readCredentials, readHeartBeat } from '../mapping/login.ts'
import { escapeHeader } from '../mapping/message-headers.ts'
import type { StompClient } from './client.ts'

interface LoginRequest {
  readonly version: StompVersion
  readonly vhost: string
  readonly heartBeat: HeartBeat
  readonly credentials: Credentials
}

/** Is told how a login ends. */
export interface LoginOwner {
  onLoggedIn(heartBeat: HeartBeat): void
  /** The login was refused. The client may try again. */
  onRefused(failure: Failure): void
}

/**
 * Logs in with the headers of `frame`, or without a frame as the default user. Afterwards the
 * session knows version and id.
 */
export function logIn(client: StompClient, frame: Frame | undefined, owner: LoginOwner): void {
  const request = readRequest(client, frame)
  if ('message' in request) {
    owner.onRefused(request)
    return
  }
  const { user } = request.credentials
  const { host } = client
  const { address, foreignOrigin, loopback } = host.peer
  client.bus.login(
    {
      ...request.credentials,
      protocol: 'stomp',
      address,
      loopback,
      foreignOrigin,
      vhost: request.vhost,
    },
    ({ error }) => {
      if (error === undefined) return open(client, request, owner)
      const facts = { peer: host.peer.name, reason: error.reason }
      host.log.error(`STOMP login refused: user '${user}'`, { code: 'login_refused', ...facts })
      owner.onRefused(refusedLogin(error, user, request.vhost))
    },
  )
}

/** The header lines of CONNECTED. */
export function connectedHeaders(client: StompClient, heartBeat: HeartBeat): HeaderLine[] {
  const { server } = client.settings
  const lines: HeaderLine[] = server === '' ? [] : [['server', escapeHeader(server)]]
  lines.push(
    ['session', client.id],
    ['heart-beat', `${heartBeat.sendMs},${heartBeat.receiveMs}`],
    ['version', client.version],
  )
  return lines
}

function readRequest(client: StompClient, frame: Frame | undefined): LoginRequest | Failure {
  const { settings } = client
  const { peer } = client.host
  const version = negotiateVersion(frame?.text(Header.acceptVersion))
  if (version === undefined) return versionMismatch()
  const heartBeat = readHeartBeat(frame?.text(Header.heartBeat))
  if (heartBeat === undefined) return badConnect('Invalid heart-beat header')
  const login = { web: peer.web?.login, certificate: peer.certificateUser }
  const credentials = readCredentials(frame, settings, login)
  if (credentials === undefined) return badConnect('Missing login or passcode header(s)')
  const vhost = frame?.text(Header.host) ?? settings.defaultVhost
  return { version, vhost, heartBeat, credentials }
}

function open(client: StompClient, request: LoginRequest, owner: LoginOwner): void {
  const { host } = client
  const { vhost } = request
  const protocol = `STOMP ${request.version}` as const
  const limit = client.settings.connectionLimit
  client.bus.open({ vhost, name: host.peer.name, protocol, limit }, ({ error }) => {
    if (error !== undefined) {
      host.log.error(`STOMP login refused: ${error.text}`, {
        code: 'login_refused',
        peer: host.peer.name,
      })
      owner.onRefused(refusedLogin(error, request.credentials.user, vhost))
      return
    }
    client.version = request.version
    // The id has 16 random bytes, which are 22 characters of base64url.
    client.id = `session-${randomBytes(16).toString('base64url')}`
    owner.onLoggedIn(request.heartBeat)
  })
}
