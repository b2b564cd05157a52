// The message that is tried on the topology's page. All that its form shows is in the address, so the answer is always
// for that, and other pages can link to it.

import type { Arguments } from '../api/types.ts'
import { link } from './router.ts'

/** A header as it is typed in. */
export type HeaderRow = readonly [name: string, value: string, type: string]

export const headerTypes = ['String', 'Number', 'Boolean', 'List or table'] as const

/** The default exchange has no name, and an empty choice is none. */
export const defaultExchange = 'amq.default'

/** None if the address has been tampered with. */
export function headerRowsIn(query: URLSearchParams): readonly HeaderRow[] {
  try {
    const rows: readonly (readonly unknown[])[] = JSON.parse(query.get('headers') ?? '[]')
    return rows.map(([name, value, type]) => [String(name), String(value), String(type)])
  } catch {
    return []
  }
}

export function headerRowsText(rows: readonly HeaderRow[]): string {
  return rows.length === 0 ? '' : JSON.stringify(rows)
}

/** The properties that an exchange can hash, or that decide how a message dies. */
export const triedProperties = ['message_id', 'correlation_id', 'timestamp', 'expiration'] as const

interface KnownMessage {
  readonly exchange: string
  readonly routing_key: string
  readonly properties: Arguments
}

/** The address where the topology shows the way of such a message. */
export function trialLink(
  vhost: string,
  { exchange, properties, routing_key: key }: KnownMessage,
): string {
  const query = new URLSearchParams({ vhost, exchange: exchange || defaultExchange, key })
  const rows = Object.entries((properties['headers'] ?? {}) as Arguments)
    .filter(([name, value]) => value !== null && name !== 'x-death')
    .map(([name, value]): HeaderRow => {
      if (typeof value === 'string') return [name, value, 'String']
      const found = JSON.isRawJSON(value) ? 'number' : typeof value
      const type = headerTypes.find((each) => each.toLowerCase() === found)
      return [name, JSON.stringify(value), type ?? 'List or table']
    })
  if (rows.length > 0) query.set('headers', headerRowsText(rows))
  for (const name of triedProperties)
    if (properties[name] !== undefined) query.set(name, String(properties[name]))
  return `${link('topology')}?${query}`
}
