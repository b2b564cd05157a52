// What the command palette finds: pages, and everything that has a name and a page of its own.

import { request } from '../api/client.ts'
import type { Page } from '../api/types.ts'
import { clientName } from '../parts/client-link.tsx'
import { findPage, openPlaces } from './pages.ts'
import { link } from './router.ts'

export interface Finding {
  /** What it is, in a word. */
  readonly kind: string
  readonly name: string
  /** Undefined for what belongs to no virtual host. */
  readonly vhost?: string | undefined
  /** What else it may have been found by, or tells it from others of its name. */
  readonly about?: string | undefined
  readonly address: string
}

interface Source {
  readonly kind: string
  /** The list of the API, and the first part of the address. */
  readonly list: string
  readonly hasVhost: boolean
  /** The list of the API, if it has another path. */
  readonly path?: string
  /** The fields that are shown, if they are more than `name` and `vhost`. */
  readonly columns?: string
}

const sources: readonly Source[] = [
  { kind: 'Queue', list: 'queues', hasVhost: true },
  { kind: 'Exchange', list: 'exchanges', hasVhost: true },
  {
    kind: 'Connection',
    list: 'connections',
    hasVhost: false,
    columns: 'name,user_provided_name,protocol,user',
  },
  {
    kind: 'MQTT session',
    list: 'mqtt-sessions',
    hasVhost: true,
    path: 'mqtt/sessions',
    columns: 'client_id,vhost',
  },
  { kind: 'User', list: 'users', hasVhost: false },
  { kind: 'Virtual host', list: 'vhosts', hasVhost: false },
]

/** Of each kind. */
const findingsMax = 6

interface Named {
  readonly name?: string
  readonly client_id?: string
  readonly vhost?: string
  /** These are told of connections. */
  readonly user_provided_name?: string
  readonly protocol?: string
  readonly user?: string
}

/** The pages whose title has that text in it. */
export function findPlaces(text: string): Finding[] {
  return openPlaces()
    .flatMap((place) => place.sections ?? [place])
    .filter(({ title }) => title.toLowerCase().includes(text.toLowerCase()))
    .map(({ part, title }) => ({
      kind: 'Page',
      name: title,
      address: link(...(part === '' ? [] : [part])),
    }))
}

/** The pages and objects that have that text, exact names first. Kinds that the user may not see are left out. */
export async function findAll(text: string, signal?: AbortSignal): Promise<Finding[]> {
  const asked = text === '' ? [] : sources
  const found = await Promise.all(asked.map((source) => findIn(source, text, signal)))
  const rankOf = ({ name }: Finding): number =>
    name === text ? 0 : name.toLowerCase() === text.toLowerCase() ? 1 : 2
  return [...findPlaces(text), ...found.flat()].sort((one, other) => rankOf(one) - rankOf(other))
}

async function findIn(source: Source, text: string, signal?: AbortSignal): Promise<Finding[]> {
  const { columns = 'name,vhost', hasVhost, kind, list, path = list } = source
  // There is no page to go to, or the user may not open it.
  if (findPage(hasVhost ? [list, 'vhost', 'name'] : [list, 'name']) === undefined) return []
  const query = new URLSearchParams({
    search: text,
    page: '1',
    page_size: String(findingsMax),
    columns,
  })
  try {
    const { items } = await request<Page<Named>>('GET', `${path}?${query}`, undefined, signal)
    return items
      .map((item) => ({ ...item, name: item.name ?? item.client_id ?? '' }))
      .filter(({ name }) => name !== '')
      .map(({ name, protocol, user, user_provided_name: givenName, vhost }) => ({
        kind,
        name: givenName || name,
        about: protocol && `${protocol} by ${user} from ${clientName(name)}`,
        vhost: hasVhost ? vhost : undefined,
        address: hasVhost ? link(list, vhost ?? '/', name) : link(list, name),
      }))
  } catch {
    return []
  }
}
