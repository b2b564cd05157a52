// Formats and checks the addresses of clients.

import { plainAddress } from '../../shared/addresses.ts'

/** True for 127.0.0.0/8 and ::1. */
export function isLoopback(address: string): boolean {
  const plain = plainAddress(address)
  return plain === '::1' || plain.startsWith('127.')
}

/** `host:port`, as in RabbitMQ's logs: IPv6 addresses without brackets there too. */
export function endpoint(address: string, port: number): string {
  return `${address}:${port}`
}
