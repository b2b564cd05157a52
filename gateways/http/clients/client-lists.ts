// What clients have open, as the gateways tell it that have them. Nobody knows all clients: the question
// goes to every gateway, page by page.

import { pack, unpack } from '../../../shared/bus/control.ts'
import { registryShard } from '../../../shared/placement.ts'
import type {
  ClientAnswer,
  ClientFacts,
  ClientFilter,
  ClientName,
  ClientQuestion,
} from '../../host/client-facts.ts'
import type { HttpHost } from '../../host/http/http-app.ts'
import { refusedError } from '../api-error.ts'

type Kind = ClientFacts['kind']

export type FactsOf<K extends Kind> = ClientFacts & { readonly kind: K }

/** Where gateways keep them. */
const listOf: Readonly<Record<Kind, ClientQuestion['list']>> = {
  connection: 'connections',
  channel: 'channels',
  session: 'channels',
  publisher: 'channels',
  subscription: 'consumers',
}

/** A client by its name, and where to ask for more. */
export interface FoundClient extends ClientName {
  readonly gateway: number
}

interface Page {
  readonly gateway: number
  readonly answer: ClientAnswer
}

export class ClientLists {
  private readonly host: HttpHost

  constructor(host: HttpHost) {
    this.host = host
  }

  /** All of one kind that the filter lets through. */
  async read<K extends Kind>(kind: K, filter: ClientFilter): Promise<FactsOf<K>[]> {
    const answers = await this.readAll({ list: listOf[kind], filter, from: 0 })
    return factsOf(
      kind,
      answers.map(({ answer }) => answer),
    )
  }

  /** The names of all of one kind that the filter lets through. */
  async readNames(kind: Kind, filter: ClientFilter): Promise<FoundClient[]> {
    const answers = await this.readAll({ list: listOf[kind], filter, from: 0, namesOf: kind })
    return answers.flatMap(({ answer, gateway }) =>
      answer.names.map((name) => ({ ...name, gateway })),
    )
  }

  /** What was found by `readNames`, in no order, and without those that are gone meanwhile. */
  async readFound<K extends Kind>(
    kind: K,
    filter: ClientFilter,
    found: readonly FoundClient[],
  ): Promise<FactsOf<K>[]> {
    const gateways = [...new Set(found.map(({ gateway }) => gateway))]
    const answers = await Promise.all(
      gateways.map((gateway) => {
        const places = found.filter((each) => each.gateway === gateway).map(({ place }) => place)
        return this.ask({ list: listOf[kind], filter, from: 0, places }, gateway)
      }),
    )
    return factsOf(
      kind,
      answers.flat().map(({ answer }) => answer),
    )
  }

  /** Asks every gateway for one page after the other. */
  private async readAll(question: ClientQuestion): Promise<Page[]> {
    const first = await this.ask(question)
    const all = await Promise.all(
      first.map(async (page) => {
        const pages = [page]
        for (let { next } = page.answer; next !== undefined;) {
          const [more] = await this.ask({ ...question, from: next }, page.gateway)
          // A gateway that has ended has no clients any more.
          if (more === undefined) return []
          pages.push(more)
          next = more.answer.next
        }
        return pages
      }),
    )
    return all.flat()
  }

  private ask(question: ClientQuestion, gateway?: number): Promise<Page[]> {
    const op = {
      op: 'askGateways',
      question: pack(question),
      ...(gateway === undefined ? {} : { gateway }),
    } as const
    return new Promise((resolve, reject) => {
      this.host.port.request(registryShard, op, {
        onReply: (reply) => {
          if (reply.error !== undefined) return reject(refusedError(reply.error))
          resolve(
            reply.answers
              .filter(({ answer }) => answer.length > 0)
              .map((each) => ({ gateway: each.gateway, answer: unpack(each.answer) })),
          )
        },
      })
      this.host.flushSoon()
    })
  }
}

function factsOf<K extends Kind>(kind: K, answers: readonly ClientAnswer[]): FactsOf<K>[] {
  return answers
    .flatMap(({ items }) => items)
    .filter((facts): facts is FactsOf<K> => facts.kind === kind)
}
