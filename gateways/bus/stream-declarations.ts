// Streams and super streams as clients declare them. A super stream is a direct exchange that is marked as
// one, and a stream for each partition that is bound to it.

import type { OpOf } from '../../shared/bus/control.ts'
import type { Answer } from '../../shared/bus/replies.ts'
import type { Refusal } from '../../shared/errors.ts'
import type { FieldEntry, FieldTable } from '../../shared/message/value.ts'
import { boolField, longField, textField } from '../../shared/message/value.ts'
import { lineBreak } from '../../shared/topology/line-breaks.ts'
import type { Partitioning } from '../../shared/topology/super-streams.ts'

/** The requests that create or delete a super stream. All go to the registry's shard, one by one. */
export type SuperStreamRequest = OpOf<
  'exchangeDeclare' | 'exchangeDelete' | 'queueDeclare' | 'queueDelete' | 'queueBind'
>

export interface SuperStream extends Partitioning {
  readonly name: string
  /** Those of each partition's queue. */
  readonly arguments: FieldTable
}

const numbers: ReadonlySet<string> = new Set([
  'max-length-bytes',
  'stream-max-segment-size-bytes',
  'stream-filter-size-bytes',
  'stream-initial-offset',
  'initial-cluster-size',
])

const texts: ReadonlySet<string> = new Set(['max-age', 'queue-leader-locator'])

/**
 * The arguments of a stream's queue. Clients give them as text, without the prefix `x-`. Unknown ones are
 * ignored, as in RabbitMQ. Undefined if a value is not valid.
 */
export function streamArguments(given: ReadonlyMap<string, string>): FieldTable | undefined {
  const entries: FieldEntry[] = [['x-queue-type', textField('stream')]]
  for (const [key, value] of given) {
    if (texts.has(key)) entries.push([`x-${key}`, textField(value)])
    if (!numbers.has(key)) continue
    const number = Number(value)
    if (value === '' || !Number.isSafeInteger(number) || number < 0) return undefined
    entries.push([`x-${key}`, { type: 'l', value: number }])
  }
  return entries
}

/** Asks for all that creating or deleting a super stream needs, so that a refusal comes before the first change. */
export function requestToCheck(
  connection: number,
  name: string,
  partitions: readonly string[],
): OpOf<'checkAccess'> {
  const ofPartitions = (['configure', 'write'] as const).flatMap((access) =>
    partitions.map((partition) => ({ kind: 'queue', name: partition, access }) as const),
  )
  const ofExchange = (['configure', 'read'] as const).map(
    (access) => ({ kind: 'exchange', name, access }) as const,
  )
  return { op: 'checkAccess', connection, questions: [...ofExchange, ...ofPartitions] }
}

/** Reads the answer to `requestToCheck`. It does not matter here whether the exchange exists. */
export function missingPermission(answer: Answer<'checkAccess'>): Refusal | undefined {
  return answer.error ?? answer.refused.find((each) => each?.reason === 'access') ?? undefined
}

/** Each can be repeated. `isUnfinished` relies on their order. */
export function requestsToCreate(connection: number, wanted: SuperStream): SuperStreamRequest[] {
  const flags = { connection, passive: false, durable: true, autoDelete: false } as const
  const requests: SuperStreamRequest[] = [
    {
      op: 'exchangeDeclare',
      exchange: wanted.name,
      type: 'direct',
      internal: false,
      arguments: [['x-super-stream', boolField(true)]],
      ...flags,
    },
  ]
  for (const queue of wanted.partitions) {
    const { arguments: args } = wanted
    requests.push({ op: 'queueDeclare', queue, exclusive: false, arguments: args, ...flags })
  }
  for (const [i, queue] of wanted.partitions.entries()) {
    requests.push({
      op: 'queueBind',
      connection,
      queue,
      exchange: wanted.name,
      routingKey: wanted.bindingKeys[i] ?? '',
      arguments: [['x-stream-partition-order', longField(i)]],
    })
  }
  return requests
}

export function requestsToDelete(
  connection: number,
  name: string,
  partitions: readonly string[],
): SuperStreamRequest[] {
  const always = { connection, ifUnused: false } as const
  return [
    ...partitions.map(
      (queue): SuperStreamRequest => ({ op: 'queueDelete', queue, ifEmpty: false, ...always }),
    ),
    { op: 'exchangeDelete', exchange: name, ...always },
  ]
}

/** Takes back the requests that have succeeded before one was refused, perhaps for a queue that exists. */
export function requestsToUndo(succeeded: readonly SuperStreamRequest[]): SuperStreamRequest[] {
  return succeeded.toReversed().flatMap((request): SuperStreamRequest[] => {
    const { connection, op } = request
    if (op === 'queueDeclare')
      return [
        { op: 'queueDelete', connection, queue: request.queue, ifEmpty: false, ifUnused: false },
      ]
    return op === 'exchangeDeclare'
      ? [{ op: 'exchangeDelete', connection, exchange: request.exchange, ifUnused: true }]
      : []
  })
}

/** The registry strips line breaks, so such a name can look new and be that of a stream which an undo would delete. */
export function hasLineBreak({
  name,
  partitions,
}: Pick<SuperStream, 'name' | 'partitions'>): boolean {
  return [name, ...partitions].some((each) => lineBreak.test(each))
}
