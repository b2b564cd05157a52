// The status of shovels and federation links, as the gateway tells it that runs them.

import { setTimeout } from 'node:timers/promises'
import { pack, unpack } from '../../shared/bus/control.ts'
import type { LinkQuestion, LinkStatus } from '../../shared/links/status.ts'
import { linksGateway } from '../../shared/links/status.ts'
import { registryShard } from '../../shared/placement.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { refusedError } from './api-error.ts'

/** The list is empty as long as the node has not started that gateway. */
export async function askLinks(host: HttpHost, question: LinkQuestion): Promise<LinkStatus[]> {
  for (;;) {
    const links = await askOnce(host, question)
    if (links !== null) return links
    await setTimeout(10)
  }
}

/** What RabbitMQ calls the state of a link. */
export function stateName({ kind, state }: LinkStatus): string {
  if (state === 'starting' || state === 'running') return state
  return kind === 'federation' ? 'error' : 'terminated'
}

function askOnce(host: HttpHost, question: LinkQuestion): Promise<LinkStatus[] | null> {
  const op = { op: 'askGateways', gateway: linksGateway, question: pack(question) } as const
  return new Promise((resolve, reject) => {
    host.port.request(registryShard, op, {
      onReply: (reply) => {
        if (reply.error !== undefined) reject(refusedError(reply.error))
        else resolve(reply.answers[0] === undefined ? [] : unpack(reply.answers[0].answer))
      },
    })
    host.flushSoon()
  })
}
