// Answers questions of other gateways about the clients of this one, page by page. So no thread works
// for long on one, however many clients it has, and nothing is kept between two pages.

import { pack, unpack } from '../../shared/bus/control.ts'
import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { SlotTable } from '../../shared/bus/slot-table.ts'
import { nodeNameVariable } from '../../shared/node-name.ts'
import type {
  ClientAnswer,
  ClientFacts,
  ClientFilter,
  ClientName,
  ClientQuestion,
  Describable,
} from './client-facts.ts'

/** Facts in one answer, and places that are looked at for it: less than a millisecond of work. */
const itemsPerPage = 100
const namesPerPage = 500
const placesPerPage = 5000
const clusterNode: string | undefined = process.env[nodeNameVariable]

/** Lets other gateways ask for the clients of this one. */
export function answerQuestions(port: GatewayPort): void {
  port.onQuestion = (bytes) => {
    const question = unpack<ClientQuestion>(bytes)
    const table = port[question.list]
    return pack(question.places === undefined ? pageOf(table, question) : thoseAt(table, question))
  }
}

function pageOf(table: SlotTable<object>, { filter, from, namesOf }: ClientQuestion): ClientAnswer {
  const items: ClientFacts[] = []
  const names: ClientName[] = []
  const end = Math.min(table.end, from + placesPerPage)
  let at = from
  for (; at < end && items.length < itemsPerPage && names.length < namesPerPage; at++) {
    const facts = factsAt(table, at, filter)
    if (facts === undefined) continue
    if (namesOf === undefined) items.push(facts)
    else if (facts.kind === namesOf) names.push(nameOf(facts, at))
  }
  return { items, names, next: at < table.end ? at : undefined }
}

/** What is gone meanwhile, or is no longer what the filter asks for, is left out. */
function thoseAt(table: SlotTable<object>, { filter, places = [] }: ClientQuestion): ClientAnswer {
  const items = places.flatMap((place) => factsAt(table, place, filter) ?? [])
  return { items, names: [], next: undefined }
}

function factsAt(
  table: SlotTable<object>,
  at: number,
  filter: ClientFilter,
): ClientFacts | undefined {
  const entry = table.get(at)
  const facts = isDescribable(entry) ? entry.describe(filter) : undefined
  return facts === undefined || clusterNode === undefined ? facts : { node: clusterNode, ...facts }
}

function nameOf(facts: ClientFacts, place: number): ClientName {
  const { givenName, user, vhost } = facts
  if (facts.kind === 'connection') {
    const { containerId, name: connection, protocol } = facts
    const about = { givenName, user, protocol, containerId, mqttSession: facts.mqttSession?.name }
    return { place, vhost, connection, number: 0, ...about }
  }
  const number = 'number' in facts ? facts.number : facts.id
  return { place, vhost, connection: facts.connection, number, givenName, user }
}

function isDescribable(entry: object | undefined): entry is Describable {
  return entry !== undefined && 'describe' in entry
}
