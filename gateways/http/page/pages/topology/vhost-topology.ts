// What a virtual host has: its exchanges, queues and bindings, as the API lists them.

import { useMemo } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Binding, MessageStats } from '../../api/types.ts'
import { grouped } from './grouped.ts'

export interface Exchange {
  readonly name: string
  readonly alternate_exchange?: string
  readonly message_stats?: MessageStats
}

export interface QueueFacts {
  readonly name: string
  readonly messages?: number
  readonly dead_letter_exchange?: string
  readonly dead_letter_routing_key?: string
  readonly message_stats?: MessageStats
}

/** All bindings between the same two. */
export interface Link {
  /** `e:NAME` */
  readonly from: string
  /** `e:NAME` or `q:NAME` */
  readonly to: string
  readonly bindings: readonly Binding[]
}

export interface Topology {
  readonly vhost: string
  readonly exchanges: ReadonlyMap<string, Exchange>
  readonly queues: ReadonlyMap<string, QueueFacts>
  /** Without those from the default exchange, which every queue has. */
  readonly links: readonly Link[]
}

const exchangeFields =
  'name,alternate_exchange,message_stats.publish_in,message_stats.publish_in_details.rate,message_stats.publish_out_details.rate'
const queueFields =
  'name,messages,dead_letter_exchange,dead_letter_routing_key,message_stats.publish_details.rate'

export interface Lists {
  readonly exchanges: readonly Exchange[] | undefined
  readonly queues: readonly QueueFacts[] | undefined
  readonly bindings: readonly Binding[] | undefined
  readonly links: readonly Link[]
  readonly error: Error | undefined
}

export function useLists(vhost: string): Lists {
  const path = pathOf(vhost)
  const exchanges = useLive<readonly Exchange[]>(`exchanges/${path}?columns=${exchangeFields}`)
  const queues = useLive<readonly QueueFacts[]>(`queues/${path}?columns=${queueFields}`)
  const bindings = useLive<readonly Binding[]>(`bindings/${path}?implicit=false`, 15)
  // Numbers change all the time, but bindings seldom, and there can be many.
  const links = useMemo(() => linksOf(bindings.data ?? []), [bindings.data])
  return {
    exchanges: exchanges.data,
    queues: queues.data,
    bindings: bindings.data,
    links,
    error: exchanges.error ?? queues.error ?? bindings.error,
  }
}

function linksOf(bindings: readonly Binding[]): readonly Link[] {
  const links = grouped(bindings, ({ destination, destination_type: type, source }) =>
    JSON.stringify([source, type, destination]),
  )
  return [...links.values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const to = `${first.destination_type === 'queue' ? 'q' : 'e'}:${first.destination}`
    return [{ from: `e:${first.source}`, to, bindings: group }]
  })
}

/** Undefined while something is still missing. */
export function topologyOf(vhost: string, lists: Lists): Topology | undefined {
  const { bindings, exchanges, links, queues } = lists
  if (!(bindings && exchanges && queues)) return undefined
  return {
    vhost,
    exchanges: new Map(exchanges.map((exchange) => [exchange.name, exchange])),
    queues: new Map(queues.map((queue) => [queue.name, queue])),
    links,
  }
}
