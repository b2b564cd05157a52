// Checks what the consumer of a stream asks for. Refusals have the texts of RabbitMQ.

import type { ControlOp } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { resourceText } from '../../../shared/errors.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { fixedStart } from '../../../shared/stream/log-cursor.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { offsetSpecOf } from '../../model/stream/offset-argument.ts'
import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { ReadOptions } from '../../model/stream/stream-reader.ts'
import { keptStart, startNameOf } from '../../model/stream/stream-reader.ts'
import { checkConsumerArguments } from '../../model/topology/arguments.ts'
import { notSupported, preconditionFailed } from '../../model/topology/refusals.ts'

type Consume = Extract<ControlOp, { op: 'consume' }>

/**
 * How a consumer with these arguments reads the stream, or the reason to refuse it.
 * `hasGlobalPrefetch` is about its channel. `now` is in milliseconds since 1970.
 */
export function streamReadOptions(
  stream: StreamQueue,
  record: QueueRecord,
  op: Consume,
  hasGlobalPrefetch: boolean,
  now: number,
): ReadOptions | Refusal {
  const { name, vhost } = record
  const resource = resourceText('queue', name, vhost.name)
  const credited = op.credited === true
  if (!credited && op.noAck) {
    const text = `automatic acknowledgement not supported by stream ${resource}`
    return notSupported(text)
  }
  if (!credited && op.prefetch === 0 && !hasGlobalPrefetch) {
    return preconditionFailed(`consumer prefetch count is not set for stream ${resource}`)
  }
  if (hasGlobalPrefetch) {
    return notSupported(`${resource} does not support global qos`)
  }
  const wrong = checkConsumerArguments(name, vhost.name, 'stream', op.arguments)
  if (wrong !== undefined) return wrong
  const from = op.resumed?.streamFrom ?? offsetSpecOf(op.arguments, now)
  if (typeof from === 'string') {
    return preconditionFailed(`failed consuming from stream ${resource}: ${from}`)
  }
  const consumerName = textOf(fieldOf(op.arguments, 'x-stream-consumer-name'))
  if (consumerName !== undefined && !fitsShortstr(consumerName)) {
    return preconditionFailed(`x-stream-consumer-name is longer than 255 bytes for ${resource}`)
  }
  if (
    consumerName !== undefined &&
    op.resumed === undefined &&
    stream.storedOffset(startNameOf(consumerName)) === undefined &&
    !stream.offsets.makeRoom(consumerName, stream.first)
  ) {
    return preconditionFailed(`${resource} has too many consumer names (stream.max_tracked_names)`)
  }
  // Its place has gone with an earlier stream of this name, so all that is here came after it had begun.
  const hasLostPlace =
    consumerName !== undefined &&
    fieldOf(op.arguments, 'x-stream-consumer-resumes')?.value === true &&
    keptStart(stream, consumerName, from) !== undefined &&
    stream.storedOffset(startNameOf(consumerName)) === undefined
  return {
    from: hasLostPlace ? { kind: 'first' } : from,
    filter: filterOf(op.arguments),
    matchUnfiltered: fieldOf(op.arguments, 'x-stream-match-unfiltered')?.value === true,
    name: consumerName,
    singleActive: fieldOf(op.arguments, 'x-single-active-consumer')?.value === true,
  }
}

/**
 * How the consumer goes on under the next leader of a cluster: behind its last delivery, or where it begins now. One
 * with a name goes on behind what it has acknowledged, which the stream stores.
 */
export function resumption(stream: StreamQueue, { from, name }: ReadOptions): Replies['consume'] {
  const start = name === undefined ? undefined : keptStart(stream, name, from)
  const spec = start === undefined ? from : ({ kind: 'offset', value: start } as const)
  return { streamFrom: fixedStart(spec, stream.end), hasOffsets: name === undefined }
}

export function streamGetRefusal(record: QueueRecord): Refusal {
  const resource = resourceText('queue', record.name, record.vhost.name)
  const plain = `${resource} is a stream, from which no message can be taken: peek at it`
  return { ...notSupported(`basic.get not supported by stream queues ${resource}`), plain }
}

export function streamPurgeRefusal(record: QueueRecord): Refusal {
  const resource = resourceText('queue', record.name, record.vhost.name)
  const text = `queue.purge not supported by stream queues ${resource}`
  const plain = `${resource} is a stream, which cannot be purged: limit its age or size`
  return { ...notSupported(text), plain }
}

function filterOf(args: FieldTable): readonly string[] | undefined {
  const field = fieldOf(args, 'x-stream-filter')
  const single = textOf(field)
  if (single !== undefined) return [single]
  if (field?.type !== 'A') return undefined
  const values = field.value.map(textOf)
  return values.filter((value): value is string => value !== undefined)
}
