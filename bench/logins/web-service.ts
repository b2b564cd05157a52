/** A stand-in for a web service, such as the one behind the backend `http`. */

import type { ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Listening } from './stand-in.ts'
import { listen } from './stand-in.ts'

export type Fields = Readonly<Record<string, string>>

/** Returns the body of the answer. `fields` are those of the query or the form. */
export type Answerer = (
  path: string,
  fields: Fields,
  response: ServerResponse,
) => string | Promise<string>

export interface WebService extends Listening {
  readonly url: string
}

export async function startWebService(answer: Answerer): Promise<WebService> {
  const listening = await listen(
    createServer(async (request, response) => {
      const { pathname, search } = new URL(request.url ?? '', 'http://localhost')
      const fields = new URLSearchParams(request.method === 'POST' ? await text(request) : search)
      response.end(await answer(pathname.slice(1), Object.fromEntries(fields), response))
    }),
  )
  return { ...listening, url: `http://127.0.0.1:${listening.port}` }
}

/** The settings that make the backend `http` ask this service. */
export function httpBackendSettings({ url }: WebService): string[] {
  return ['user', 'vhost', 'resource', 'topic'].map(
    (path) => `auth_http.${path}_path=${url}/${path}`,
  )
}
