// The links that a migration opens and closes as it goes. Each has its own connections, so that a queue which
// fails holds up no other.

import { migrationTag } from '../../../shared/links/migration.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { Link } from '../runtime/link.ts'

/** Which count its messages add to. */
export type Direction = 'fetched' | 'sent' | 'none'

export interface Leg {
  /** Resolves when it has opened for the first time, or has failed to. */
  readonly tried: Promise<void>
  /** Whether it is running, with no message on its way. */
  isQuiet(): boolean
  /** The messages that it has moved. */
  moved(): number
  stop(): Promise<void>
}

export const reconnectDelayMs = 1000

export class Legs {
  private readonly host: LinkHost
  private readonly vhost: string
  private readonly links: Map<Link, Direction> = new Map()
  /** What the legs that have ended had moved. */
  private readonly earlier: Record<Direction, number>
  private isClosed = false

  constructor(host: LinkHost, vhost: string, earlier: { fetched: number; sent: number }) {
    this.host = { ...host, log: { ...host.log, info: host.log.debug } }
    this.vhost = vhost
    this.earlier = { ...earlier, none: 0 }
  }

  /** `open` is called again after each failure. */
  start(what: string, direction: Direction, open: (attempt: Attempt) => Promise<void>): Leg {
    if (this.isClosed) throw new Error('the migration was stopped')
    const tried = Promise.withResolvers<void>()
    const plan = {
      kind: 'migration',
      vhost: this.vhost,
      title: `${migrationTag}: ${what} in vhost '${this.vhost}'`,
      identity: {},
      definition: undefined,
      createTask: () => ({
        reconnectDelayMs,
        describe: () => ({}),
        open: (attempt: Attempt) => {
          void attempt.ended.then(tried.resolve)
          return open(attempt).then(tried.resolve)
        },
      }),
    } as const
    const link = new Link(this.host, '', plan, undefined)
    this.links.set(link, direction)
    return {
      tried: tried.promise,
      isQuiet: () => {
        const { pending, state, unconfirmed } = link.status()
        return state === 'running' && pending + unconfirmed === 0
      },
      moved: () => link.status().forwarded,
      stop: () => this.stop(link).then(tried.resolve),
    }
  }

  count(direction: Direction): number {
    let sum = this.earlier[direction]
    for (const [link, its] of this.links) if (its === direction) sum += link.status().forwarded
    return sum
  }

  problems(): string[] {
    return [...this.links.keys()].flatMap((link) => {
      const { flow, reason, title } = link.status()
      const problem =
        reason ?? (flow === 'blocked' ? 'a queue is full, or an alarm is on' : undefined)
      return problem === undefined ? [] : `${title.slice(migrationTag.length + 2)}: ${problem}`
    })
  }

  async close(): Promise<void> {
    this.isClosed = true
    await Promise.all([...this.links.keys()].map((link) => this.stop(link)))
  }

  private async stop(link: Link): Promise<void> {
    await link.stop('stopped')
    const direction = this.links.get(link)
    if (direction === undefined) return
    this.links.delete(link)
    this.earlier[direction] += link.status().forwarded
  }
}
