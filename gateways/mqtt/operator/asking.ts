// Promises for the callbacks of the code that sessions use.

import type { GatewayHost } from '../../host/protocol.ts'

/** What `begin` writes to the shards is sent at once, although no turn of the gateway is under way. */
export function ask<T = void>(
  host: GatewayHost,
  begin: (done: (answer: T) => void) => void,
): Promise<T> {
  return new Promise((resolve) => {
    begin(resolve)
    host.flushSoon()
  })
}

type OnPage<T> = (items: readonly T[], next: Uint8Array | null) => void

/** All pages of a scan. */
export async function* pagesOf<T>(
  host: GatewayHost,
  scan: (after: Uint8Array | null, done: OnPage<T>) => void,
): AsyncGenerator<readonly T[]> {
  let after: Uint8Array | null = null
  do {
    const [items, next]: Parameters<OnPage<T>> = await ask<Parameters<OnPage<T>>>(host, (done) =>
      scan(after, (...page) => done(page)),
    )
    yield items
    after = next
  } while (after !== null)
}
