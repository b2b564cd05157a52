// Operators' commands on how far the consumers of a stream have come: they are listed, and a stored offset is reset.

import type { CommandAnswer, CommandOf } from '../../../shared/bus/commands.ts'
import type { StoredOffset, StreamReaderFacts } from '../../../shared/bus/stream-commands.ts'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import { nameOfStart, startNameOf } from '../../model/stream/stream-reader.ts'
import { badRequest } from '../../model/topology/refusals.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

export function streamOffsets(
  stream: StreamQueue,
  { limit, name: wanted = '' }: CommandOf<'streamOffsets'>,
): CommandAnswer<'streamOffsets'> {
  const readers = readersOf(stream)
  const inUse = new Set([...stream.subscribedNames.keys(), ...readers.map(({ name }) => name)])
  const { byName } = stream.offsets
  const stored: StoredOffset[] = []
  for (const [key, value] of byName) {
    const begun = nameOfStart(key)
    const name = begun ?? key
    // Where a name has begun is of no account once it has progress.
    if (!name.includes(wanted) || (begun !== undefined && byName.has(begun))) continue
    const [offset, next] = begun === undefined ? [value, value + 1] : [undefined, value]
    stored.push({ name, offset, next, isInUse: inUse.has(name) })
  }
  return {
    id: stream.id,
    first: stream.first,
    end: stream.end.next,
    bytes: stream.storedBytes,
    readers: furthestBehind(readers, limit),
    readerCount: readers.length,
    stored: furthestBehind(stored, limit),
    storedCount: stored.length,
  }
}

function readersOf(stream: StreamQueue): StreamReaderFacts[] {
  return [...stream.consumers.all].map((consumer) => {
    const reader = stream.readerOf(consumer)
    const { givenName, name: connection, user } = (consumer.channel as ShardChannel).connection
    const { tag, unacked } = consumer
    return {
      tag,
      name: reader?.options.name,
      connection,
      givenName,
      user,
      next: reader?.nextOffset(),
      unacked,
    }
  })
}

/** A stream can have 100,000 names, so only their numbers are sorted. */
function furthestBehind<T extends { readonly next: number | undefined }>(
  items: readonly T[],
  limit: number,
): T[] {
  const placeOf = ({ next = Number.MAX_VALUE }: T): number => next
  const bound = Float64Array.from(items.map(placeOf)).sort()[limit] ?? Number.POSITIVE_INFINITY
  const before = items.filter((item) => placeOf(item) < bound)
  const level = items.filter((item) => placeOf(item) === bound).slice(0, limit - before.length)
  return [...before.sort((one, other) => placeOf(one) - placeOf(other)), ...level]
}

/** Answers when the new offset is on disk. */
export function resetOffset(
  state: ShardState,
  stream: StreamQueue,
  command: CommandOf<'resetOffset'>,
  done: (answer: CommandAnswer<'resetOffset'>) => void,
): void {
  const error = resetRefusal(state, stream, command)
  if (error !== undefined) return done({ error })
  stream.resetOffset(command.name, command.next)
  state.commitWaits.add(() => done({}))
}

function resetRefusal(
  state: ShardState,
  stream: StreamQueue,
  { expected, id = stream.id, name, next }: CommandOf<'resetOffset'>,
): Refusal | undefined {
  const offset = stream.storedOffset(name)
  const current = offset === undefined ? stream.storedOffset(startNameOf(name)) : offset + 1
  const { first, end } = stream
  if (id !== stream.id) return changed(`stream '${stream.name}' was deleted and declared again`)
  if (current === undefined) return changed(`the stream has no offset of '${name}'`)
  if (isInUse(state, stream, name))
    return changed(`a consumer named '${name}' is connected and would store its own offset again`)
  if (current !== expected)
    return changed(`'${name}' would go on at offset ${current} by now, not at ${expected}`)
  if (next < first || next > end.next)
    return badRequest(`a consumer can go on at the offsets ${first} to ${end.next}, not at ${next}`)
  if (next === 0 && !fitsShortstr(startNameOf(name)))
    return badRequest('the name is too long to be reset to offset 0')
  return undefined
}

/** A consumer that is cancelled counts until it has settled its deliveries, since it stores their offsets. */
function isInUse({ holders }: ShardState, stream: StreamQueue, name: string): boolean {
  for (let slot = 0; slot < holders.end; slot++) {
    const holder = holders.get(slot)
    if (holder?.queue === stream && stream.readerOf(holder)?.options.name === name) return true
  }
  return stream.subscribedNames.has(name)
}

function changed(cause: string): Refusal {
  const text = `The offset was not reset: ${cause}.`
  return { scope: 'channel', code: 412, reason: 'precondition', text }
}
