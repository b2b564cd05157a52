// Answers with a list of connections or channels. For one page of it, only the names of all are read, and
// the facts of those that are on the page.

import type { FastifyRequest } from 'fastify'
import type { ClientFilter } from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import { queryOf } from '../api.ts'
import type { Json } from '../lists/list.ts'
import { answerList, pageOf, pick } from '../lists/list.ts'
import { readListQuery } from '../lists/list-query.ts'
import type { FactsOf, FoundClient } from './client-lists.ts'
import { inOrder } from './visibility.ts'

interface ClientList<K extends 'connection' | 'channel'> {
  readonly kind: K
  readonly nameOf: (facts: FactsOf<K>) => string
  /** The same name, of what is found by `readNames`. */
  readonly foundNameOf: (found: FoundClient) => string
  readonly render: (facts: FactsOf<K>) => Json
}

/** To sort by these, the names are enough. */
const foundFields = ['name', 'user_provided_name', 'connection_details.user_provided_name']

/** Whoever the filter lets through, in the order of vhosts and names, or as the request asks for it. */
export async function answerClients<K extends 'connection' | 'channel'>(
  api: Api,
  request: FastifyRequest,
  filter: ClientFilter,
  { foundNameOf, kind, nameOf, render }: ClientList<K>,
): Promise<unknown> {
  const query = readListQuery(queryOf(request))
  const { columns, page, sort } = query
  if (page === undefined || (sort !== undefined && !foundFields.includes(sort.join('.')))) {
    const items = inOrder(await api.clients.read(kind, filter), nameOf)
    const textsOf = (facts: FactsOf<K>): string[] => searchedTexts(nameOf(facts), facts)
    return answerList({ items, nameOf, textsOf, render }, query)
  }
  const all = inOrder(await api.clients.readNames(kind, filter), foundNameOf)
  const wanted = await pageOf(
    {
      items: all,
      nameOf: foundNameOf,
      textsOf: (found) => searchedTexts(foundNameOf(found), found),
      keyOf: () => (found) => found.givenName,
    },
    query,
    page,
  )
  const facts = await api.clients.readFound(kind, filter, wanted.items)
  const byName = new Map(facts.map((each) => [nameOf(each), each]))
  const items = wanted.items.flatMap((found) => byName.get(foundNameOf(found)) ?? [])
  return {
    ...wanted,
    item_count: items.length,
    items: items.map((each) => pick(render(each), columns)),
  }
}

type Searched = Pick<FoundClient, 'givenName' | 'user' | 'protocol' | 'containerId'>

/** What `search` finds a connection or a channel by. */
export function searchedTexts(name: string, client: Searched): string[] {
  const { containerId, givenName, protocol, user } = client
  return [givenName, name, user, protocol, containerId].filter((text) => text !== undefined)
}
