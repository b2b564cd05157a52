// HTTP requests to a web service or an identity provider, with keep-alive, a timeout and a limit on
// the size of answers. `fetch` cannot be given a certificate authority or a limit of connections.
// Redirects are left to the caller, since requests may carry passwords.

import type { AgentOptions, IncomingMessage } from 'node:http'
import { Agent, request } from 'node:http'
import type { Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { createTlsAgent } from '../host/tls/outgoing-tls.ts'
import type { CurrentTls } from './client-tls.ts'
import { serverLookup } from './server-lookup.ts'

export interface WebAnswer {
  readonly status: number
  readonly body: string
  readonly location: string | undefined
}

interface WebLimits {
  readonly connectMs?: number
  readonly maxSockets?: number
}

const answerBytesMax = 1024 * 1024

export class WebClient {
  private readonly pool: AgentOptions
  private readonly plain: Agent
  private readonly tls: CurrentTls
  private secure: { readonly tls: ConnectionOptions; readonly agent: Agent } | undefined
  private readonly timeoutMs: number
  private readonly connectMs: number | undefined

  constructor(tls: CurrentTls, timeoutMs: number, { connectMs, maxSockets = 64 }: WebLimits = {}) {
    this.pool = { keepAlive: true, maxSockets, timeout: 60_000, lookup: serverLookup }
    this.plain = new Agent(this.pool)
    this.connectMs = connectMs
    this.tls = tls
    this.timeoutMs = timeoutMs
  }

  /** A GET, or with `form` a POST. The message of an error names the URL without its secrets. */
  async send(url: URL, form?: URLSearchParams): Promise<WebAnswer> {
    const signal = AbortSignal.timeout(this.timeoutMs)
    try {
      const response = await this.open(url, form, signal)
      const chunks: Buffer[] = []
      let size = 0
      for await (const chunk of response) {
        size += chunk.length
        if (size > answerBytesMax)
          throw new Error(`the answer has more than ${answerBytesMax} bytes`)
        chunks.push(chunk)
      }
      const { headers, statusCode: status = 0 } = response
      return { status, body: Buffer.concat(chunks).toString(), location: headers.location }
    } catch (error) {
      if (signal.aborted) closeIdle(this.agentFor(url))
      const { code, message } = error as NodeJS.ErrnoException
      throw webError(
        url,
        signal.aborted ? `no answer within ${this.timeoutMs} ms` : message || String(code),
      )
    }
  }

  /** The connections of an earlier agent close when they have been idle for its timeout. */
  private agentFor({ protocol }: URL): Agent {
    if (protocol !== 'https:') return this.plain
    const tls = this.tls()
    if (this.secure?.tls !== tls)
      this.secure = { tls, agent: createTlsAgent({ ...tls, ...this.pool }) }
    return this.secure.agent
  }

  private open(
    url: URL,
    form: URLSearchParams | undefined,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const agent = this.agentFor(url)
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    }
    return new Promise((resolve, reject) => {
      let isAnswered = false
      const sent = request(url, { agent, signal, ...(form && post) }, (response) => {
        isAnswered = true
        resolve(response)
      })
      sent.once('socket', (socket) => limitConnecting(socket, this.connectMs))
      sent.on('error', (error: NodeJS.ErrnoException) => {
        // The server may have closed an idle connection just when it was used again.
        const isStale = sent.reusedSocket && !isAnswered && error.code === 'ECONNRESET'
        if (isStale) resolve(this.open(url, form, signal))
        else reject(error)
      })
      sent.end(form?.toString())
    })
  }
}

function limitConnecting(socket: Socket, ms: number | undefined): void {
  if (ms === undefined || !socket.connecting) return
  const timer = setTimeout(() => socket.destroy(new Error(`no connection within ${ms} ms`)), ms)
  for (const event of ['encrypted' in socket ? 'secureConnect' : 'connect', 'close'])
    socket.once(event, () => clearTimeout(timer))
}

/** If a firewall or a failover has silently dropped one connection, each of the others would cost a login too. */
function closeIdle({ freeSockets }: Agent): void {
  for (const socket of Object.values(freeSockets).flat()) socket?.destroy()
}

export function webError({ origin, pathname }: URL, problem: string): Error {
  return new Error(`${origin}${pathname}: ${problem}`)
}
