// Names of queues and exchanges: which names are reserved, and how the broker generates names.

import { Buffer } from 'node:buffer'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal } from '../../../shared/errors.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import { nameBytesMax } from '../../../shared/topology/name-lengths.ts'
import { preconditionFailed } from './refusals.ts'

/** The pseudo queue that clients use for direct reply-to. The real names of reply queues begin with it. */
export const DIRECT_REPLY_TO = 'amq.rabbitmq.reply-to'

export const NAME_PREFIX = 'x-name-prefix'

const RESERVED_PREFIX = 'amq.'
const PREFIX_BYTES_MAX = 64
// Nobody can guess a name with 128 random bits. As base64url, they are 22 characters.
const GENERATED_NAME_BYTES = 16

/** Refuses a new queue or exchange (403) if its name is reserved. */
export function reservedName(kind: 'exchange' | 'queue', name: string): Refusal | undefined {
  if (!name.startsWith(RESERVED_PREFIX)) return undefined
  return channelRefusal(
    'reservedName',
    'ACCESS_REFUSED',
    `${kind} name '${name}' contains reserved prefix '${RESERVED_PREFIX}*'`,
  )
}

export function longQueueName(name: string): Refusal | undefined {
  if (Buffer.byteLength(name) <= nameBytesMax) return undefined
  return preconditionFailed(`queue name is longer than ${nameBytesMax} bytes`)
}

/** What the name of a server-named queue begins with. As in RabbitMQ, a value that is no text is passed over. */
export function namePrefixOf(args: FieldTable): string {
  return stripLineBreaks(textOf(fieldOf(args, NAME_PREFIX)) || 'amq.gen')
}

export function longNamePrefix(prefix: string): Refusal | undefined {
  if (Buffer.byteLength(prefix) <= PREFIX_BYTES_MAX) return undefined
  return preconditionFailed(
    `Queue name prefix '${prefix}' exceeds the ${PREFIX_BYTES_MAX}-byte limit`,
  )
}

/** Generates a name from a prefix and 22 random characters, such as `amq.gen-...`. */
export function generatedName(prefix: string, randomBytes: (size: number) => Uint8Array): string {
  const random = Buffer.from(randomBytes(GENERATED_NAME_BYTES)).toString('base64url')
  return `${prefix}-${random}`
}
