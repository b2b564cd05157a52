// A stream does not know what a shovel has forwarded, so one that began at `next` after each reconnect would
// skip messages. Warren stores the place of a consumer with a name. For all others, see stream-progress.ts.

import { createHash } from 'node:crypto'
import { offsetName } from '../../../shared/amqp10/stored-annotations.ts'
import { decodeHeader, PropertyScan } from '../../../shared/message/properties.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, integerOf, longField, textField, textOf } from '../../../shared/message/value.ts'
import type { LinkMessage } from '../runtime/message.ts'

const nameKey = 'x-stream-consumer-name'
const offsetKey = Buffer.from(offsetName)
const scan = new PropertyScan()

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

/** Whether the next consumer of a stream that stores no place may begin later than this one has ended. */
export function maySkip(args: FieldTable): boolean {
  const start = fieldOf(args, offsetName)
  return textOf(start) !== 'first' && (integerOf(start) ?? -1) < 0
}

/** The name under which a stream of Warren stores the place of this consumer. */
export function placeNameOf(args: FieldTable): string | undefined {
  return textOf(fieldOf(args, nameKey))
}

/** Tells a stream of Warren that the consumer has had a place. If it has none, the stream was made anew. */
export function asResuming(args: FieldTable): FieldTable {
  return [...args, ['x-stream-consumer-resumes', { type: 't', value: true }]]
}

/** Replaces the start in the arguments of a consumer by an offset, or one that moves with the time by a time. */
export function withStart(args: FieldTable, start: number | Date | undefined): FieldTable {
  if (start === undefined) return args
  if (start instanceof Date && fieldOf(args, offsetName)?.type === 'T') return args
  const field: FieldValue =
    start instanceof Date
      ? { type: 'T', value: Math.floor(start.getTime() / 1000) }
      : longField(start)
  return [...args.filter(([key]) => key !== offsetName), [offsetName, field]]
}

/**
 * Whether a consumer was refused because it named an offset. The code of the error does not tell: RabbitMQ has the
 * same one for a stream whose replica is down. Words that may come from `names` do not count.
 */
export function isOffsetRefusal(text: string, names: readonly unknown[]): boolean {
  const marks = [/invalid arg 'x-stream-offset'/, /stream-offset/i, /filter/i]
  return marks.some((mark) => mark.test(text) && !mark.test(names.join()))
}

/** No protocol tells the type of a queue, but each message of a stream has an offset. */
export function hasOffset(message: LinkMessage): boolean {
  return offsetHeaderOf(message) !== undefined
}

export function offsetHeaderOf({ props }: LinkMessage): FieldValue | undefined {
  scan.scan(props.view.bytes, props.at, props.size)
  return decodeHeader(scan, props.view.bytes, offsetKey)
}
