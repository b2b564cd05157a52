// Looks up host names so that one whose name server is silent does not block the others. Node.js gives lookups half
// of its thread pool, which may be only two at a time. It cannot cancel one, and the system gives up after 10 s or more.

interface Found {
  address: string
  family: number
}

interface Options {
  readonly family?: number | 'IPv4' | 'IPv6' | undefined
  readonly hints?: number | undefined
  readonly all?: boolean | undefined
}

/** The function `lookup` of `node:dns/promises`, which this folder does not import. */
type Lookup = (name: string, options: Options & { all: true }) => Promise<Found[]>
type OnFound = (error: Error | null, address: string | Found[], family?: number) => void

const slowMs = 1000
const rememberedNamesMax = 10_000
/** A lookup that has not begun after so long fails, since whoever has asked for it has given up. */
export const lookupWaitMs = 30_000

/** All who ask for a name while its lookup is under way share the answer. No answer is kept beyond that. */
export function sharedLookups(lookup: Lookup): Lookup {
  const pending = new Map<string, Promise<Found[]>>()
  return (name, options) => {
    const key = `${name} ${options.family} ${options.hints}`
    const found = pending.get(key) ?? lookup(name, options).finally(() => pending.delete(key))
    pending.set(key, found)
    return found
  }
}

/** Does one lookup at a time. Names that were answered quickly the last time go first, and slow ones last. */
export function serialLookups(lookup: Lookup): Lookup {
  const waiting = {
    quick: new Set<() => void>(),
    new: new Set<() => void>(),
    slow: new Set<() => void>(),
  }
  const speeds = new Map<string, 'quick' | 'slow'>()
  let isBusy = false
  const awaitTurn = (name: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const line = waiting[speeds.get(name) ?? 'new']
      const timer = setTimeout(() => {
        line.delete(begin)
        reject(Object.assign(new Error(`${name} was not looked up in time`), { code: 'EAI_AGAIN' }))
      }, lookupWaitMs).unref()
      const begin = (): void => {
        line.delete(begin)
        clearTimeout(timer)
        resolve()
      }
      line.add(begin)
    })
  return async (name, options) => {
    if (isBusy) await awaitTurn(name)
    isBusy = true
    const since = performance.now()
    try {
      return await lookup(name, options)
    } finally {
      if (speeds.size >= rememberedNamesMax) speeds.clear()
      speeds.set(name, performance.now() - since < slowMs ? 'quick' : 'slow')
      const [next] = Object.values(waiting).find((line) => line.size > 0) ?? []
      isBusy = next !== undefined
      next?.()
    }
  }
}

/** The option `lookup` of a socket. `lookup` has to give at least one address, or throw. */
export function socketLookup(
  lookup: Lookup,
): (name: string, options: Options, done: OnFound) => void {
  return (name, options, done) => {
    lookup(name, { ...options, all: true }).then(
      (found) => {
        const { address, family } = found[0] as Found
        // An exception in the socket's callback must not be taken for a failed lookup.
        process.nextTick(done, null, options.all ? found : address, family)
      },
      (error) => process.nextTick(done, error, ''),
    )
  }
}
