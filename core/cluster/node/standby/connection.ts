// The connection from a standby to its primary. As between the nodes of a cluster, it uses TLS with a pre-shared key.

import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect, createServer } from 'node:tls'
import type { Config } from '../../../../shared/config/schema.ts'
import type { StandbyAddress } from '../../../../shared/config/standby-settings.ts'
import { standbyAddresses } from '../../../../shared/config/standby-settings.ts'
import { formatAddress } from '../../../../shared/listening-address.ts'
import { deriveKey } from '../cluster-plan.ts'
import { HandshakeLimit } from '../handshake-limit.ts'
import { isWrongKey, pskOptions } from '../node-links.ts'
import type { Channel } from './channels.ts'
import { ask, Channels } from './channels.ts'
import type { Opening, Welcome } from './wire.ts'
import { standbyProtocol } from './wire.ts'

/** For a handshake, and between two heartbeats. */
export const silenceMs = 15_000

export interface Primary extends Welcome {
  readonly address: string
  readonly channels: Channels
}

function keyOf(config: Config): Buffer {
  return deriveKey({ 'cluster.secret': config['standby.secret'] }, 'standby')
}

export async function listenForStandby(
  config: Config,
  onChannel: (channel: Channel) => void,
): Promise<string> {
  const [{ host, port }] = standbyAddresses(config['standby.listen']) as [StandbyAddress]
  const [key, limit] = [keyOf(config), new HandshakeLimit()]
  const options = { ...pskOptions, noDelay: true, handshakeTimeout: silenceMs }
  const server = createServer({ ...options, pskCallback: () => key }, (socket) => {
    socket.on('error', () => {}).setKeepAlive(true, silenceMs)
    limit.onProved(socket)
    new Channels(socket, onChannel)
  })
  server.on('connection', (socket: Socket) => limit.onConnection(socket))
  server.on('tlsClientError', (_, socket) => socket.destroy())
  await once(server.listen(port, host || undefined), 'listening')
  // Only accept() can fail from here on, when there are no file descriptors left.
  server.on('error', () => {})
  return formatAddress(host || '::', port)
}

/** Returns a function that connects to the node of `standby.primary` that answers first, or throws with all reasons. */
export function primaryDialer(config: Config): (dataId: string | undefined) => Promise<Primary> {
  const [addresses, key] = [standbyAddresses(config['standby.primary']), keyOf(config)]
  return async (dataId) => {
    const attempts = addresses.map((address) => dial(address, key, dataId))
    const first = await Promise.any(attempts).catch(({ errors }: AggregateError) => {
      throw new Error(errors.map(({ message }) => message).join('; '))
    })
    const closeOther = (other: Primary): void => void (other === first || other.channels.close())
    for (const attempt of attempts) attempt.then(closeOther, () => {})
    return first
  }
}

async function dial(
  { host, port }: StandbyAddress,
  psk: Buffer,
  dataId: string | undefined,
): Promise<Primary> {
  const address = formatAddress(host, port)
  const socket = connect({
    ...pskOptions,
    host,
    port,
    pskCallback: () => ({ psk, identity: 'warren' }),
    checkServerIdentity: () => undefined,
  })
  const giveUp = (): void => void socket.destroy(new Error('it does not answer'))
  socket.setNoDelay().setTimeout(silenceMs, giveUp)
  socket.on('error', () => {})
  try {
    await once(socket, 'secureConnect')
    const channels = new Channels(socket)
    const hello: Opening = { purpose: 'hello', protocol: standbyProtocol }
    const welcome = await ask<Welcome>(channels, hello)
    if (welcome.dataId === (dataId ?? welcome.dataId)) return { ...welcome, address, channels }
    throw new Error(
      'it has other data than this standby has followed: to follow it instead, empty the data directory of the standby',
    )
  } catch (error) {
    socket.destroy()
    const { message, code } = error as NodeJS.ErrnoException
    const reason = isWrongKey(error) ? 'it has another standby.secret' : message || code
    throw new Error(`${address}: ${reason}`)
  }
}
