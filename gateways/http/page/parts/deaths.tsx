// Where and why a dead letter has died, as its header `x-death` tells.

import type { VNode } from 'preact'
import { Name } from './name.tsx'
import { counted } from './numbers.ts'

interface Death {
  readonly queue: string
  readonly reason: string
  readonly count: number
  /** Seconds since 1970. */
  readonly time: number
  readonly exchange: string
  readonly 'routing-keys': readonly string[]
  readonly 'original-expiration'?: unknown
}

const reasons: ReadonlyMap<unknown, string> = new Map([
  ['rejected', 'Rejected by a consumer'],
  ['expired', 'Expired'],
  ['maxlen', 'Over the length limit'],
  ['delivery_limit', 'Over the delivery limit'],
])

/** Any publisher can write the header, with any value. */
export function areDeaths(header: unknown): header is readonly Death[] {
  return Array.isArray(header) && header.length > 0 && header.every(isDeath)
}

function isDeath(value: unknown): boolean {
  const { count, exchange, queue, reason, 'routing-keys': keys, time } = Object(value)
  return (
    reasons.has(reason) &&
    Array.isArray(keys) &&
    [queue, exchange, ...keys].every((text) => typeof text === 'string') &&
    [count, time].every(Number.isSafeInteger)
  )
}

export function Deaths({ deaths }: { readonly deaths: readonly Death[] }): VNode {
  return (
    <section class="deaths" aria-label="Deaths">
      <h3>Deaths, the latest first</h3>
      <ol>
        {deaths.map((death) => (
          <li key={`${death.reason} ${death.queue}`}>
            <strong>{reasons.get(death.reason)}</strong> in the queue <Name text={death.queue} />
            {death.count === 1 ? ', on ' : `, ${counted(death.count, 'time')} since `}
            {new Date(death.time * 1000).toLocaleString()}. It had come through{' '}
            {death.exchange === '' ? 'the default exchange' : <Name text={death.exchange} />} with
            the routing key <Name text={death['routing-keys'].join(', ') || '(empty)'} />
            {typeof death['original-expiration'] === 'string' && (
              <>
                {' '}
                and a TTL of <Name text={death['original-expiration']} /> ms
              </>
            )}
            .
          </li>
        ))}
      </ol>
    </section>
  )
}
