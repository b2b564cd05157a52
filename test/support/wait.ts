// Waiting on conditions, so that no test has to guess how long something takes.

const FIRST_PAUSE_MS = 5
/** Many conditions are requests to a broker. Asking all the time would take the processor from the broker. */
const LONGEST_PAUSE_MS = 50
/** A bound for what hangs, not for what is slow: other tests and programs may take most of the machine. */
export const PATIENCE_MS = 90_000

/** Waits until `condition` returns something true and returns it; fails after `timeoutMs`. */
export async function eventually<T>(
  what: string,
  condition: () => T | Promise<T>,
  timeoutMs: number = PATIENCE_MS,
): Promise<NonNullable<T>> {
  const deadline = Date.now() + timeoutMs
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.2, LONGEST_PAUSE_MS)) {
    const value = await condition()
    if (value) return value
    if (Date.now() >= deadline) throw new Error(`not within ${timeoutMs} ms: ${what}`)
    await pause(pauseMs)
  }
}

/** Fails when `promise` has not settled after `timeoutMs`. */
export function within<T>(
  what: string,
  promise: Promise<T>,
  timeoutMs: number = PATIENCE_MS,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const expire = (): void => reject(new Error(`not within ${timeoutMs} ms: ${what}`))
    const timer = setTimeout(expire, timeoutMs)
    promise.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

/** Only for time as an input, such as the pace of a load or the length of a fault. */
export function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, durationMs)
  })
}
