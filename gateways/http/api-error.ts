// Errors that a request is answered with, in the form that RabbitMQ's have.

import type { PeerError, Refusal } from '../../shared/errors.ts'
import { plainTextOf, ReplyCode } from '../../shared/errors.ts'
import { wrongValue } from '../../shared/message/wrong-value.ts'

export class ApiError extends Error {
  readonly status: number
  /** The field `error` of the body. */
  readonly error: string
  readonly reason: string
  /** Headers that the answer has in addition to the usual ones. */
  readonly headers: Readonly<Record<string, string>>

  constructor(
    status: number,
    error: string,
    reason: string,
    headers: Readonly<Record<string, string>> = {},
  ) {
    // Nobody reads the stack of a refusal, and to capture it is costly in a flood of wrong logins.
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    super(reason)
    Error.stackTraceLimit = stackTraceLimit
    this.status = status
    this.error = error
    this.reason = reason
    this.headers = headers
  }
}

export function badRequest(reason: string): ApiError {
  return new ApiError(400, 'bad_request', reason)
}

/** A field of the body or the query has another value than it may. `wanted` follows "has to be". */
export function wrongField(name: string, wanted: string, value: unknown): ApiError {
  return badRequest(wrongValue(`the field ${name}`, wanted, value))
}

/** What the path of a PUT or POST is in, or about, is not there. */
export function noSuch(kind: 'virtual host' | 'queue' | 'exchange', name: unknown): ApiError {
  return notFound(`there is no ${kind} '${name}'`)
}

/** There is nothing under the path of the request; `reason` names what else is missing. */
export function notFound(reason?: string): ApiError {
  if (reason !== undefined) return new ApiError(404, 'not_found', reason)
  return new ApiError(404, 'Object Not Found', 'Not Found')
}

/** The user has proved who they are, but may not do this. */
export function notAuthorised(reason: string): ApiError {
  return new ApiError(401, 'not_authorised', reason)
}

/** The same request may succeed later. */
export function unavailable(reason: string): ApiError {
  return new ApiError(503, 'service_unavailable', reason, { 'retry-after': '5' })
}

export function clientGone(): ApiError {
  return badRequest('the client has closed its connection')
}

/** What a shard has refused to declare, delete or change. */
export function refusedError(refusal: Refusal): ApiError {
  const { code, reason } = refusal
  const text = plainTextOf(refusal)
  if (reason === 'diskFull' || reason === 'unavailable' || reason === 'down')
    return new ApiError(503, 'service_unavailable', text)
  if (reason === 'noVhost' || code === ReplyCode.NOT_FOUND) return notFound(text)
  if (code === ReplyCode.ACCESS_REFUSED || code === ReplyCode.NOT_ALLOWED)
    return notAuthorised(text)
  return code === 412 ? new ApiError(412, 'precondition_failed', text) : badRequest(text)
}

/** What ends a channel that reads messages. */
export function refusedRead(error: PeerError): ApiError {
  if (error.code === ReplyCode.NOT_FOUND) return notFound(plainTextOf(error))
  if (error.code === ReplyCode.ACCESS_REFUSED) return notAuthorised(plainTextOf(error))
  return refusedPublish(error)
}

/** What ends a channel that publishes. */
export function refusedPublish(error: PeerError): ApiError {
  return badRequest(plainTextOf(error))
}
