// The signature of a request to an HTTP source can be checked only when its whole body has come. Until then its sender
// is a stranger, so all such bodies together have a limit.

import type { IncomingMessage } from 'node:http'
import { ofBusiestAddresses, sourceOf } from '../../../shared/addresses.ts'
import { ApiError, badRequest, unavailable } from '../api-error.ts'

export const unverifiedBytesMax: number = 64 * 1024 * 1024
/** Small chunks are joined, since each costs some 400 bytes besides its own. */
const joinedBytesMax = 2048

export class UnverifiedBodies {
  /** For each unfinished body, the oldest first: a function that refuses it, and where its client is. */
  private readonly sources: Map<(error: ApiError) => void, string> = new Map()
  private bytes = 0

  /** Throws an ApiError if the body is too large, or has to give way to others. */
  read(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = []
      let size = 0
      const forget = (): void => {
        if (this.sources.delete(refuse)) this.bytes -= size
        chunks.length = 0
      }
      const refuse = (error: ApiError): void => {
        // The rest is read and dropped, since most clients look for an answer only when they have sent all.
        request.off('data', onData)
        forget()
        reject(error)
      }
      const onData = (chunk: Buffer): void => {
        if (size === 0) this.sources.set(refuse, sourceOf(request.socket.remoteAddress ?? ''))
        size += chunk.length
        this.bytes += chunk.length
        const last = chunks.at(-1)
        if (last === undefined || last.length + chunk.length > joinedBytesMax) chunks.push(chunk)
        else chunks[chunks.length - 1] = joined(last, chunk)
        if (size > bytesMax)
          refuse(
            new ApiError(413, 'payload_too_large', `this source takes at most ${bytesMax} bytes`),
          )
        else this.makeRoom()
      }
      request.on('data', onData)
      request.on('error', () => refuse(badRequest('the request was aborted')))
      request.on('end', () => {
        resolve(Buffer.concat(chunks))
        forget()
      })
    })
  }

  /** The addresses with the most requests give way. Half of those go at once, since it takes long to find them. */
  private makeRoom(): void {
    while (this.bytes > unverifiedBytesMax && this.sources.size > 1) {
      const busiest = ofBusiestAddresses(this.sources)
      const error = unavailable('too many large requests to HTTP sources are unfinished')
      for (const refuse of busiest.slice(0, Math.ceil(busiest.length / 2))) refuse(error)
    }
  }
}

/** The result of `Buffer.concat` would keep a whole pool of small buffers in memory. */
function joined(first: Buffer, second: Buffer): Buffer {
  const both = Buffer.allocUnsafeSlow(first.length + second.length)
  second.copy(both, first.copy(both))
  return both
}
