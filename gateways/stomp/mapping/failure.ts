// The ERROR frames that clients get. Messages and bodies are worded as in RabbitMQ.

import type { Refusal } from '../../../shared/errors.ts'
import { explanationOf, ReplyCode } from '../../../shared/errors.ts'

/** An ERROR frame: its `message` header, its body, and whether the connection ends with it. */
export interface Failure {
  readonly message: string
  readonly body: string
  readonly closes: boolean
  /** The subscription that the error is about, if there is one. */
  readonly subscription?: string
}

function failure(message: string, body: string): Failure {
  return { message, body, closes: false }
}

function fatal(message: string, body: string): Failure {
  return { message, body, closes: true }
}

const prefixes = '/temp-queue, /topic, /exchange, /queue, /amq/queue, /reply-queue'

export function versionMismatch(): Failure {
  return failure('Version mismatch', 'Supported versions are 1.0,1.1,1.2\n')
}

export function notLoggedIn(): Failure {
  return failure('Illegal command', 'You must log in using CONNECT first')
}

export function alreadyConnected(): Failure {
  return failure('Illegal command', 'The connection is logged in already')
}

/** A login that failed. */
export function badConnect(body: string): Failure {
  return failure('Bad CONNECT', body)
}

/**
 * A login that a shard has refused. A vhost that does not exist gets the same answer as one that
 * the user may not enter.
 */
export function refusedLogin(error: Refusal, user: string, vhost: string): Failure {
  switch (error.reason) {
    case 'unavailable':
      return badConnect('The authentication backend is unavailable')
    case 'expired':
    case 'login':
      return badConnect(`Access refused for user '${user}'`)
    case 'notFromHere':
      return badConnect('non-loopback access denied')
    case 'limit':
      return badConnect(explanationOf(error))
    default:
      return badConnect(`Virtual host '${vhost}' access denied`)
  }
}

export function emptyQueueName(): Failure {
  return failure(
    'Invalid x-queue-name',
    "Header 'x-queue-name' may not be empty for durable subscriptions",
  )
}

export function largePrefetch(count: number, max: number): Failure {
  return failure('Invalid header', `prefetch-count must not exceed ${max}, got ${count}`)
}

export function unknownDestination(destination: string): Failure {
  return failure(
    'Unknown destination',
    `'${destination}' is not a valid destination.\nValid destination types are: ${prefixes}.\n`,
  )
}

export function invalidDestination(rest: string, type: string): Failure {
  return failure('Invalid destination', `'${rest}' is not a valid ${type} destination\n`)
}

export function wrongDestination(destination: string, command: string): Failure {
  return failure(
    'Invalid destination',
    `'${destination}' is not a valid destination for '${command}'\n`,
  )
}

export function blankDestination(): Failure {
  return failure('Invalid destination', 'Destination cannot be blank')
}

export function missingDestination(command: string): Failure {
  return failure('Missing destination', `"${command}" must include a 'destination' header\n`)
}

export function missingHeader(command: string, header: string): Failure {
  return failure('Missing header', `"${command}" must include the "${header}" header\n`)
}

export function invalidHeader(command: string, header: string): Failure {
  return failure('Invalid header', `"${command}" must include a valid "${header}" header\n`)
}

export function forbiddenHeader(header: string, command: string): Failure {
  return failure('Invalid header', `'${header}' is not allowed on '${command}'.\n`)
}

/** RabbitMQ ignores a selector. But a client that sets one does not want to get all messages. */
export function selectorRefused(): Failure {
  return failure('Invalid header', "'selector' is not supported on 'SUBSCRIBE'.\n")
}

export function missingIdForDurable(): Failure {
  return failure('Missing Header', "Header 'id' is required for durable subscriptions")
}

export function noSubscriptionForMessage(messageId: string): Failure {
  return failure('Subscription not found', `Message with id "${messageId}" has no subscription`)
}

/** `description` is like `id='1'` or `destination='/queue/q'`. */
export function noSubscription(description: string): Failure {
  return failure(
    'No subscription found',
    'UNSUBSCRIBE must refer to an existing subscription.\n' +
      `Subscription to "${description}" not found.\n`,
  )
}

export function missingSubscriptionId(): Failure {
  return failure(
    'Missing destination or id',
    "UNSUBSCRIBE must include a 'destination' or 'id' header",
  )
}

export function reservedSubscriptionId(command: string): Failure {
  return failure('Invalid id', `${command} 'id' may not start with /temp-queue/\n`)
}

export function longSubscriptionId(command: string, bytesMax: number): Failure {
  return failure('Invalid id', `${command} 'id' may not have more than ${bytesMax} bytes\n`)
}

export function missingTransaction(command: string): Failure {
  return failure('Missing transaction', `"${command}" must include a 'transaction' header\n`)
}

export function badTransaction(id: string): Failure {
  return failure('Bad transaction', `Invalid transaction identifier: "${id}"\n`)
}

export function transactionTooLarge(bytesMax: number): Failure {
  return fatal('Transaction too large', `A connection may hold back ${bytesMax} bytes\n`)
}

export function badCommand(command: string): Failure {
  return failure('Bad command', `Could not interpret command "${command}"\n`)
}

export function duplicateSubscription(tag: string): Failure {
  return fatal(
    'Duplicated subscription identifier',
    `A subscription identified by '${tag}' already exists.`,
  )
}

export function subscriptionCancelled(subscription: string, description: string): Failure {
  const body =
    'The server has canceled a subscription.\n' +
    `No more messages will be delivered for "${description}".\n`
  return { message: 'Server cancelled subscription', body, closes: false, subscription }
}

/** A header has a value that cannot be used for a message or a queue. */
export function processingError(body: string): Failure {
  return fatal('Processing error', `${body}\n`)
}

/**
 * The queue was full, or the broker could not store the message. The client gets this instead of a
 * RECEIPT.
 */
export function messageRejected(): Failure {
  return failure('Message rejected', 'The broker did not take the message\n')
}

export function queueDeleted(queue: string): Failure {
  const text = `The queue '${queue}' was deleted, so the message is not kept. The next SEND makes it again\n`
  return failure('Message rejected', text)
}

/** A refusal by a shard. The name of its code becomes the message. */
export function refusal({ code, text }: Pick<Refusal, 'code' | 'text'>): Failure {
  const found = Object.entries(ReplyCode).find(([, each]) => each === code)
  return fatal((found?.[0] ?? 'INTERNAL_ERROR').toLowerCase(), explanationOf({ text }))
}

export function preconditionFailed(body: string): Failure {
  return fatal('precondition_failed', body)
}
