// The status of shovels and federation links, as the gateway tells it that runs them.

import { pack, unpack } from '../../shared/bus/control.ts'
import type { LinkQuestion, LinkStatus } from '../../shared/links/status.ts'
import { linksGateway } from '../../shared/links/status.ts'
import { registryShard } from '../../shared/placement.ts'
import type { HttpHost } from '../host/http-app.ts'
import { refusedError } from './api-error.ts'

/** The list is empty as long as the node has not started that gateway. */
export function askLinks(host: HttpHost, question: LinkQuestion): Promise<LinkStatus[]> {
  const op = { op: 'askGateways', gateway: linksGateway, question: pack(question) } as const
  return new Promise((resolve, reject) => {
    host.port.request(registryShard, op, {
      onReply: (reply) => {
        if (reply.error !== undefined) reject(refusedError(reply.error))
        else resolve(reply.answers.flatMap(({ answer }) => unpack<LinkStatus[]>(answer)))
      },
    })
    host.flushSoon()
  })
}
