// What a virtual host has: its exchanges, queues and bindings, as the API lists them.

import { useMemo } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Binding, MessageStats } from '../../api/types.ts'
import { grouped } from './grouped.ts'
import type { ExchangeFacts } from './matching.ts'

export interface Exchange extends ExchangeFacts {
  readonly name: string
  readonly policy?: string
  readonly message_stats?: MessageStats
}

export interface QueueFacts {
  readonly name: string
  readonly messages?: number
  readonly message_stats?: MessageStats
}

interface Policy {
  readonly name: string
  readonly definition: Readonly<Record<string, unknown>>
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
  /** Without those to the default exchange, which every queue has. */
  readonly bindings: readonly Binding[]
  readonly links: readonly Link[]
  /** Where an exchange sends what no binding takes. */
  readonly alternates: ReadonlyMap<string, string>
}

const exchangeFields =
  'name,type,arguments,policy,message_stats.publish_in,message_stats.publish_in_details.rate,message_stats.publish_out_details.rate'
const queueFields = 'name,messages,message_stats.publish_details.rate'

export interface Lists {
  readonly exchanges: readonly Exchange[] | undefined
  readonly queues: readonly QueueFacts[] | undefined
  readonly bindings: readonly Binding[] | undefined
  readonly links: readonly Link[]
  readonly policies: readonly Policy[] | undefined
  readonly error: Error | undefined
}

export function useLists(vhost: string): Lists {
  const path = pathOf(vhost)
  const exchanges = useLive<readonly Exchange[]>(`exchanges/${path}?columns=${exchangeFields}`)
  const queues = useLive<readonly QueueFacts[]>(`queues/${path}?columns=${queueFields}`)
  const bindings = useLive<readonly Binding[]>(`bindings/${path}?implicit=false`, 15)
  // Numbers change all the time, but bindings seldom, and there can be many.
  const links = useMemo(() => linksOf(bindings.data ?? []), [bindings.data])
  const policies = useLive<readonly Policy[]>(`policies/${path}?columns=name,definition`, 30)
  return {
    exchanges: exchanges.data,
    queues: queues.data,
    bindings: bindings.data,
    links,
    policies: policies.data,
    error: exchanges.error ?? queues.error ?? bindings.error ?? policies.error,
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
  const { bindings, exchanges, links, policies, queues } = lists
  if (!(bindings && exchanges && policies && queues)) return undefined
  const definitions = new Map(policies.map(({ definition, name }) => [name, definition]))
  const alternates = exchanges.flatMap(({ arguments: args, name, policy }) => {
    const byPolicy = definitions.get(policy ?? '')?.['alternate-exchange']
    const alternate = args['alternate-exchange'] ?? byPolicy
    return typeof alternate === 'string' ? [[name, alternate] as const] : []
  })
  return {
    vhost,
    exchanges: new Map(exchanges.map((exchange) => [exchange.name, exchange])),
    queues: new Map(queues.map((queue) => [queue.name, queue])),
    bindings,
    links,
    alternates: new Map(alternates),
  }
}
