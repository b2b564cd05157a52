// The bindings of an exchange go when it is deleted. AMQP tells no consumer of that and cannot list bindings, and an
// exchange that is declared again looks like the old one. So links make their bindings again from time to time.

import type { Attempt } from './attempt.ts'

const intervalMsUsual = 5000
/** All links to one vhost together send it about 100 requests a second for this. */
const msPerRequest = 10

/** The requests of one round of all links, by the URI that they go to. */
const loads = new Map<string, number>()

/** Calls `renew` until the attempt ends. It resolves to the number of requests that it has made. */
export function keepRenewing(
  attempt: Attempt,
  uri: string,
  reconnectDelayMs: number,
  renew: () => Promise<number>,
): void {
  const leastMs = Math.min(reconnectDelayMs || intervalMsUsual, intervalMsUsual)
  let load = 0
  let timer: NodeJS.Timeout | undefined
  const setLoad = (requests: number): number => {
    const total = (loads.get(uri) ?? 0) - load + requests
    load = requests
    if (total === 0) loads.delete(uri)
    else loads.set(uri, total)
    return total
  }
  const wait = (requests: number): void => {
    if (attempt.ending !== undefined) return
    timer = setTimeout(
      () => renew().then(wait, (error: unknown) => attempt.fail(error)),
      Math.max(leastMs, setLoad(requests) * msPerRequest),
    )
  }
  attempt.defer(() => {
    clearTimeout(timer)
    setLoad(0)
  })
  wait(1)
}
