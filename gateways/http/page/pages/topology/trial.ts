// Asks the broker where the message in the address would go.

import { useRef } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Route } from '../../api/routes.ts'
import { headerRowsIn, triedProperties } from '../../app/trial-address.ts'
import { argumentsIn } from '../../parts/arguments.tsx'

export interface Trial {
  /** Undefined while no exchange is chosen, and after an error. */
  readonly route: Route | undefined
  /** It is that of the message before. To take it away would make the page jump with each key. */
  readonly isStale: boolean
  readonly error: Error | undefined
}

export function useTrial(vhost: string, query: URLSearchParams): Trial {
  const path = pathOrError(vhost, query)
  const live = useLive<Route>(typeof path === 'string' ? path : undefined)
  const error = path instanceof Error ? path : live.error
  const last = useRef<Route | undefined>(undefined)
  last.current = path === undefined || error !== undefined ? undefined : (live.data ?? last.current)
  return { route: last.current, isStale: live.data === undefined, error }
}

function pathOrError(vhost: string, query: URLSearchParams): string | Error | undefined {
  const exchange = query.get('exchange')
  if (exchange === null) return undefined
  try {
    const message = new URLSearchParams({
      routing_key: query.get('key') ?? '',
      properties: JSON.stringify(propertiesIn(query)),
      payload_bytes: query.get('bytes') ?? '0',
    })
    return `exchanges/${pathOf(vhost, exchange)}/route?${message}`
  } catch (error) {
    return error as Error
  }
}

/** Throws an error in words for a header that is not of its type. */
function propertiesIn(query: URLSearchParams): object {
  const fields = new FormData()
  for (const [name, value, type] of headerRowsIn(query))
    for (const [part, text] of Object.entries({ name, value, type }))
      fields.append(`headers.${part}`, text)
  const keys = ['CC', 'BCC'].flatMap((name) => {
    const lines = (query.get(name.toLowerCase()) ?? '').split('\n').filter((line) => line !== '')
    return lines.length === 0 ? [] : [[name, lines]]
  })
  const properties = triedProperties.flatMap((name) => {
    const text = query.get(name)
    return text === null ? [] : [[name, name === 'timestamp' ? Number(text) : text]]
  })
  return {
    ...Object.fromEntries(properties),
    headers: { ...argumentsIn(fields, 'headers'), ...Object.fromEntries(keys) },
  }
}
