/** One request to a broker's HTTP API. */

import type { Target } from './connection.ts'

/** Returns the answer, and throws unless it is a 2xx. */
export async function ask(
  { host, managementPort = 15672, password, user }: Target,
  method: string,
  path: string,
  body: object = {},
): Promise<string> {
  const response = await fetch(`http://${host}:${managementPort}/api/${path}`, {
    method,
    headers: {
      authorization: `Basic ${btoa(`${user}:${password}`)}`,
      'content-type': 'application/json',
    },
    body: method.startsWith('P') ? JSON.stringify(body) : null,
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
  return text
}
