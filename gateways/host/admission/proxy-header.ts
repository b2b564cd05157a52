// Reads the PROXY protocol, versions 1 and 2, by which a load balancer says for whom it connects.
// https://www.haproxy.org/download/2.9/doc/proxy-protocol.txt

import type { Socket } from 'node:net'
import { isIP } from 'node:net'
import { addressBytes, ipv4Prefix, remoteAddressOf } from '../../../shared/addresses.ts'
import { isLoopback } from '../peer-address.ts'

/**
 * Both ends of the client's connection to the proxy. They are undefined if the proxy connects for
 * itself, such as for a health check.
 */
export interface ProxyFacts {
  readonly address: string
  readonly port: number
  readonly localAddress: string
  readonly localPort: number
}

/** What the first bytes of a connection are. */
export type ProxyParse =
  | { readonly state: 'more' }
  | { readonly state: 'invalid' }
  | { readonly state: 'whole'; readonly size: number; readonly facts: ProxyFacts | undefined }

/**
 * The longest header that is accepted. Version 1 has at most 107 bytes, and in version 2 a balancer
 * may add its own fields.
 */
const headerBytesMax = 4096
const versionOneMax = 107

const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1')
const more: ProxyParse = { state: 'more' }
const invalid: ProxyParse = { state: 'invalid' }

/** Checks the bytes that have come so far. */
export function parseProxyHeader(bytes: Buffer): ProxyParse {
  const known = Math.min(bytes.length, signature.length)
  if (bytes.compare(signature, 0, known, 0, known) === 0) return parseBinary(bytes)
  const text = bytes.toString('latin1', 0, Math.min(bytes.length, versionOneMax))
  const size = Math.min(text.length, 6)
  return text.slice(0, size) === 'PROXY '.slice(0, size) ? parseText(text) : invalid
}

// PROXY TCP4 192.0.2.1 192.0.2.2 56324 443\r\n
function parseText(text: string): ProxyParse {
  const end = text.indexOf('\r\n')
  if (end < 0) return text.length < versionOneMax ? more : invalid
  const size = end + 2
  const [, family, address = '', localAddress = '', port, localPort] = text.slice(0, end).split(' ')
  if (family === 'UNKNOWN') return { state: 'whole', size, facts: undefined }
  if (family !== 'TCP4' && family !== 'TCP6') return invalid
  const client = usualSpelling(address)
  if (!isPort(port) || !isPort(localPort) || client === undefined || !isIP(localAddress))
    return invalid
  const facts = {
    address: client,
    localAddress,
    port: Number(port),
    localPort: Number(localPort),
  }
  return { state: 'whole', size, facts }
}

// signature (12) | version and command | family and transport | length (2) | addresses, then TLVs
function parseBinary(bytes: Buffer): ProxyParse {
  if (bytes.length < 16) return more
  const command = bytes.readUInt8(12)
  const family = bytes.readUInt8(13) >> 4
  const length = bytes.readUInt16BE(14)
  const size = 16 + length
  if (command >> 4 !== 2 || (command & 15) > 1 || size > headerBytesMax) return invalid
  if (bytes.length < size) return more
  const local = (command & 15) === 0
  if (local || (family !== 1 && family !== 2)) return { state: 'whole', size, facts: undefined }
  const addressSize = family === 1 ? 4 : 16
  if (length < addressSize * 2 + 4) return invalid
  const portsAt = 16 + addressSize * 2
  return {
    state: 'whole',
    size,
    facts: {
      address: formatAddress(bytes, 16, addressSize),
      localAddress: formatAddress(bytes, 16 + addressSize, addressSize),
      port: bytes.readUInt16BE(portsAt),
      localPort: bytes.readUInt16BE(portsAt + 2),
    },
  }
}

/** Rules about addresses must not depend on their spelling, such as 0::1 for ::1. Undefined if this is no address. */
export function usualSpelling(address: string): string | undefined {
  const bytes = addressBytes(address)
  return bytes && formatAddress(bytes, 0, bytes.length)
}

function formatAddress(bytes: Buffer, at: number, size: number): string {
  if (size === 4) return bytes.subarray(at, at + 4).join('.')
  if (bytes.subarray(at, at + 12).equals(ipv4Prefix)) return formatAddress(bytes, at + 12, 4)
  const groups = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(at + i * 2).toString(16))
  // The URL parser writes an IPv6 address in its short form.
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1)
}

function isPort(text: string | undefined): boolean {
  return text !== undefined && /^\d{1,5}$/.test(text) && Number(text) <= 65535
}

/**
 * Reads the header at the beginning of a paused `socket`. When `onHeader` is called, the bytes
 * behind the header are still to be read. A socket that sends no valid header within `limitMs` is
 * destroyed.
 */
export function readProxyHeader(
  socket: Socket,
  limitMs: number,
  onHeader: (facts: ProxyFacts | undefined) => void,
  onInvalid: (reason: string) => void,
): void {
  let bytes: Buffer = Buffer.alloc(0)
  const give = (reason: string): void => {
    clearTimeout(timer)
    onInvalid(reason)
    socket.destroy()
  }
  const timer = setTimeout(() => give('no PROXY header in time'), limitMs)
  const onError = (): void => {}
  const onClose = (): void => clearTimeout(timer)
  const onData = (chunk: Buffer): void => {
    bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk])
    const parsed = parseProxyHeader(bytes)
    if (parsed.state === 'more') return
    socket.pause()
    socket.removeListener('data', onData)
    if (parsed.state === 'invalid') {
      give('it does not begin with a PROXY header')
      return
    }
    clearTimeout(timer)
    socket.removeListener('error', onError)
    socket.removeListener('close', onClose)
    if (bytes.length > parsed.size) socket.unshift(bytes.subarray(parsed.size))
    const { facts } = parsed
    const proxy = remoteAddressOf(socket)
    // A client on the proxy's machine must not have the rights of one on the broker's.
    const isAtProxy = facts !== undefined && isLoopback(facts.address) && !isLoopback(proxy)
    onHeader(isAtProxy ? { ...facts, address: proxy } : facts)
  }
  socket.on('error', onError)
  socket.on('close', onClose)
  socket.on('data', onData)
  socket.resume()
}
