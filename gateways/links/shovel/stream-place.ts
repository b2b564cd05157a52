// A stream does not know what a shovel has forwarded, so one that began at `next` after each reconnect would
// skip messages. Warren stores the place of a consumer with a name. Where that cannot be used, the log warns.

import { createHash } from 'node:crypto'
import { offsetName } from '../../../shared/amqp10/stored-annotations.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, integerOf, textField, textOf } from '../../../shared/message/value.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Transform } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'

const nameKey = 'x-stream-consumer-name'

/**
 * Names a consumer that begins at `next`; queues ignore that. Any other start is left as it was asked for, since
 * the place of an earlier shovel with the same identity could lie behind it.
 */
export function withPlace(args: FieldTable, identity: readonly unknown[]): FieldTable {
  const start = fieldOf(args, offsetName)
  const isNext = start === undefined || textOf(start) === 'next'
  if (!isNext || fieldOf(args, nameKey) !== undefined) return args
  const hash = createHash('sha256').update(JSON.stringify(identity)).digest('hex')
  return [...args, [nameKey, textField(`shovel-${hash.slice(0, 32)}`)]]
}

/** Whether the next consumer of a stream with these arguments may begin later than this one has ended. */
export function maySkip(args: FieldTable, isWarren: boolean): boolean {
  if (isWarren && fieldOf(args, nameKey) !== undefined) return false
  const start = fieldOf(args, offsetName)
  return textOf(start) !== 'first' && (integerOf(start) ?? -1) < 0
}

/** Warns if the first message is from a stream. It has to come before transforms that change headers. */
export function skipWarning({ host, title }: Attempt): Transform {
  let isFirst = true
  return (message) => {
    if (isFirst && hasOffset(message)) {
      host.log.warn(
        `${title} seems to read a stream that does not store its place: after a reconnect or ` +
          'restart, it skips what it has not forwarded until then',
      )
    }
    isFirst = false
    return true
  }
}

/** No protocol tells the type of a queue, but each message of a stream has an offset. */
export function hasOffset(message: LinkMessage): boolean {
  return fieldOf(message.headers(), offsetName) !== undefined
}
