// IP addresses and their ranges, for limits and rules about where clients come from.

import { Buffer } from 'node:buffer'

/** The addresses whose first `bits` bits are those of `bytes`. */
export interface AddressRange {
  readonly bytes: Buffer
  readonly bits: number
}

/** What an IPv4 address begins with when it is written as one of IPv6. */
export const ipv4Prefix: Buffer = Buffer.from('00000000000000000000ffff', 'hex')

/** Removes the prefix that an IPv4 address has on an IPv6 socket. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice(7) : address
}

/** The plain address at the other end of a socket. It is empty if the socket was reset before anybody asked. */
export function remoteAddressOf(socket: { readonly remoteAddress?: string | undefined }): string {
  return plainAddress(socket.remoteAddress ?? '')
}

/** The 4 bytes of an IPv4 address or the 16 of an IPv6 address. Undefined for any other text. */
export function addressBytes(address: string): Buffer | undefined {
  if (/^(?:(?:0|[1-9]\d*)\.){3}(?:0|[1-9]\d*)$/.test(address)) {
    const parts = address.split('.').map(Number)
    return parts.every((part) => part < 256) ? Buffer.from(parts) : undefined
  }
  // The URL parser checks an IPv6 address and writes it in hex digits alone. It knows no zones.
  const url = `http://[${/^([\da-f:.]+)(?:%.+)?$/i.exec(address)?.[1]}]`
  if (!URL.canParse(url)) return undefined
  const halves = new URL(url).hostname.slice(1, -1).split('::')
  const [head = '', tail = ''] = halves.map((half) =>
    half.replaceAll(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')),
  )
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex')
}

/** Reads `10.0.0.0/8`, `fd00::/8` or a single address. Undefined for any other text. */
export function parseRange(text: string): AddressRange | undefined {
  const [, address = '', prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(text) ?? []
  const bytes = addressBytes(address)
  if (bytes === undefined) return undefined
  const bits = Number(prefix ?? bytes.length * 8)
  return bits <= bytes.length * 8 ? { bytes, bits } : undefined
}

/** Reads ranges that are separated by commas or spaces. Undefined if any of them is malformed. */
export function parseRanges(text: string): AddressRange[] | undefined {
  const ranges = text.split(/[\s,]+/).map(parseRange)
  return ranges.every((range) => range !== undefined) ? ranges : undefined
}

export function isInRanges(address: string, ranges: readonly AddressRange[]): boolean {
  const written = addressBytes(address)
  // ::ffff:a00:1 is another way to write 10.0.0.1.
  const own = written?.subarray(0, 12).equals(ipv4Prefix) ? written.subarray(12) : written
  return ranges.some(
    ({ bytes, bits }) =>
      own?.length === bytes.length &&
      own.every((byte, i) => {
        const ignoredBits = Math.min(8, Math.max(0, (i + 1) * 8 - bits))
        return (byte ^ bytes.readUInt8(i)) >> ignoredBits === 0
      }),
  )
}

/**
 * What limits count as one source: an IPv4 address, or the /64 network of an IPv6 address, since
 * whoever has one address of such a network usually has them all.
 */
export function sourceOf(address: string): string {
  const plain = plainAddress(address)
  const bytes = plain.includes(':') ? addressBytes(plain) : undefined
  if (bytes?.length !== 16) return plain
  return `${[0, 2, 4, 6].map((at) => bytes.readUInt16BE(at).toString(16)).join(':')}::/64`
}

/** The clients of the addresses that have the most, in their order. They are the first to give way in a flood. */
export function ofBusiestAddresses<Client>(addresses: ReadonlyMap<Client, string>): Client[] {
  const counts = new Map<string | undefined, number>()
  for (const address of addresses.values()) counts.set(address, (counts.get(address) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return [...addresses.keys()].filter((client) => counts.get(addresses.get(client)) === most)
}
