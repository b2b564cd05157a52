// A small server in place of a broker's HTTP API: it answers what a test has put in, and keeps what was
// asked.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basicAuthDisabled } from '../../../shared/basic-auth.ts'

export interface Asked {
  /** Such as `PUT /users/app`. */
  readonly request: string
  readonly body: unknown
  readonly headers: Readonly<Record<string, unknown>>
}

/** A body, a status alone, a `Response` with both, or what makes one of them. */
type Answer = object | number | ((asked: Asked) => object | number)

export interface ApiServer {
  readonly port: number
  readonly asked: Asked[]
  /** By method and path without the query: a body, or a status alone. */
  answers: Readonly<Record<string, Answer>>
  /** The changes that were asked for. */
  changes(): readonly (readonly [request: string, body: unknown])[]
  close(): void
}

export async function startApiServer(): Promise<ApiServer> {
  const asked: Asked[] = []
  const server = createServer(async (request, response) => {
    const chunks: Buffer[] = []
    for await (const chunk of request) chunks.push(chunk)
    const text = Buffer.concat(chunks).toString()
    const one: Asked = {
      request: `${request.method} ${request.url?.replace('/api', '')}`,
      body: text === '' ? undefined : JSON.parse(text),
      headers: request.headers,
    }
    // The command line asks where the token of this broker is, which has none.
    if (one.request === 'GET /auth/local-token') {
      response.writeHead(404).end()
      return
    }
    asked.push(one)
    const found = api.answers[one.request.split('?', 1)[0] ?? ''] ?? notFound(request.method)
    const answer = typeof found === 'function' ? await found(one) : found
    if (typeof answer === 'number') {
      response.statusCode = answer
      response.end(answer < 300 ? '' : JSON.stringify({ error: 'refused', reason: 'Refused' }))
    } else if (answer instanceof Response) {
      response.writeHead(answer.status).end(await answer.text())
    } else response.end(JSON.stringify(answer))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const api: ApiServer = {
    port: (server.address() as AddressInfo).port,
    asked,
    answers: {},
    changes: () =>
      asked
        .filter(({ request }) => !request.startsWith('GET'))
        .map(({ request, body }) => [request, body]),
    close: () => server.close(),
  }
  return api
}

function notFound(method: string | undefined): number {
  return method === 'GET' ? 404 : 204
}

/** What a broker with `management.disable_basic_auth` answers to any password. */
export function refuseBasicAuth(): Response {
  return Response.json({ error: 'not_authorised', reason: basicAuthDisabled }, { status: 401 })
}
