// Turns the dispositions of a client into settlements on the bus.

import type { Described } from '../../../shared/amqp10/value.ts'
import { list, NULL, ulong } from '../../../shared/amqp10/value.ts'
import { decodeValue } from '../../../shared/amqp10/value-reader.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { asComposite } from '../codec/composite.ts'
import type { FrameDecoder } from '../codec/frame.ts'
import { ABSENT } from '../codec/frame.ts'
import { Descriptor } from '../codec/spec.ts'
import { amqpError, Condition } from '../mapping/conditions.ts'
import { modifiedHeaders, modifiedOutcome } from '../mapping/outcome.ts'
import { distance } from './serial-number.ts'
import type { SessionState } from './session-state.ts'

/** Each delivery gets its own copy of the annotations. Unless they are small, those copies have a limit. */
const smallStateBytes = 256
const repeatedBytesMax = 1024 * 1024
const released: Described = {
  type: 'described',
  descriptor: ulong(Descriptor.released),
  value: list([]),
}

// HOT: once per disposition
/** Settles the deliveries that a disposition names. */
export function settleDeliveries(session: SessionState, decoder: FrameDecoder): void {
  const { first, last, state, settled } = decoder
  // The deliveries have no final state yet.
  if (state === Descriptor.received || (state === ABSENT && settled !== 1)) return
  if (state === Descriptor.modified) {
    if (!settleModified(session, decoder)) return
  } else {
    const outcome = outcomeOf(session, state)
    if (outcome < 0) return
    settleRange(session, first, last, outcome)
  }
  if (settled === 1) return
  const { bytes, stateAt, stateEnd } = decoder
  const value = state === ABSENT ? NULL : decodeValue(bytes, stateAt, stateEnd)
  session.client.send(session.channel, 'disposition', {
    role: false,
    first,
    last,
    settled: true,
    state: value.type === 'described' ? (value as Described) : undefined,
  })
}

/**
 * Tells the client that these deliveries of a link are back in their queue. They stay unsettled until it answers
 * (2.6.12), and only then does the link get more.
 */
export function tellReleased(
  { channel, client, unsettled }: SessionState,
  handle: number,
  busIds: ReadonlySet<number>,
): void {
  let place = unsettled.firstPlace(unsettled.oldest())
  for (; place >= 0; place = unsettled.nextPlace(place)) {
    if (unsettled.handleAt(place) !== handle || !busIds.has(unsettled.busIdAt(place))) continue
    const first = unsettled.idAt(place)
    client.send(channel, 'disposition', { role: false, first, settled: false, state: released })
  }
}

// The outcome for a delivery state. -1 if the state is unknown, which ends the session.
function outcomeOf(session: SessionState, state: number): number {
  switch (state) {
    case Descriptor.accepted:
      return Outcome.complete
    case Descriptor.rejected:
      return Outcome.discard
    case Descriptor.released:
      return Outcome.handBack
    case ABSENT:
      // The default outcome that our attach has announced.
      return Outcome.handBack
    default:
      session.fail(amqpError(Condition.invalidField, 'Unrecognised state in DISPOSITION'))
      return -1
  }
}

// Settles deliveries with the outcome `modified`. False if it is malformed or too large, which ends the session.
function settleModified(session: SessionState, decoder: FrameDecoder): boolean {
  const { first, last, bytes, stateAt, stateEnd } = decoder
  const state = asComposite('modified', decodeValue(bytes, stateAt, stateEnd) as Described)
  const outcome = modifiedOutcome(state)
  if (typeof outcome !== 'number') {
    session.fail(outcome)
    return false
  }
  const headers = modifiedHeaders(state)
  if (headers.length === 0) settleRange(session, first, last, outcome)
  else {
    const places = placesIn(session, first, last)
    if (
      (places.length - 1) * Math.max(0, stateEnd - stateAt - smallStateBytes) >
      repeatedBytesMax
    ) {
      const text = `message annotations of 'modified' are too large for ${places.length} deliveries at once`
      session.fail(amqpError(Condition.resourceLimitExceeded, text))
      return false
    }
    modifyAll(session, places, outcome, headers)
  }
  return true
}

function placesIn({ unsettled }: SessionState, first: number, last: number): number[] {
  const places: number[] = []
  let place = unsettled.firstPlace(first)
  while (place >= 0 && distance(unsettled.idAt(place), last) <= 0) {
    places.push(place)
    place = unsettled.nextPlace(place)
  }
  return places
}

function modifyAll(
  { busChannel, unsettled }: SessionState,
  places: readonly number[],
  outcome: number,
  headers: FieldTable,
): void {
  for (const place of places) {
    busChannel.modify(unsettled.shardAt(place), unsettled.busIdAt(place), outcome, headers)
    unsettled.take(place)
  }
  unsettled.trim()
}

// HOT: once per disposition
function settleRange(session: SessionState, first: number, last: number, outcome: number): void {
  const { busChannel, unsettled } = session
  let place = unsettled.firstPlace(first)
  if (place < 0 || distance(last, first) < 0) return
  if (place === unsettled.firstPlace(unsettled.oldest()) && last !== first) {
    settleFromOldest(session, place, last, outcome)
    return
  }
  while (place >= 0 && distance(unsettled.idAt(place), last) <= 0) {
    const shard = unsettled.shardAt(place)
    busChannel.settle(shard, unsettled.busIdAt(place), outcome, false)
    unsettled.take(place)
    place = unsettled.nextPlace(place)
  }
  unsettled.trim()
}

// Settles all deliveries up to `last`. One record for each shard is enough, since the ids on the
// bus rise together with the delivery-ids.
function settleFromOldest(
  session: SessionState,
  from: number,
  last: number,
  outcome: number,
): void {
  const { busChannel, unsettled } = session
  const { shardCount } = session.client.bus.port
  lastIds.length = shardCount
  lastIds.fill(0)
  for (let place = from; place >= 0; place = unsettled.nextPlace(place)) {
    if (distance(unsettled.idAt(place), last) > 0) break
    const shard = unsettled.shardAt(place)
    lastIds[shard] = unsettled.busIdAt(place)
    seen[shard] = 1
    unsettled.take(place)
  }
  unsettled.trim()
  for (let shard = 0; shard < shardCount; shard++) {
    if (seen[shard] !== 1) continue
    seen[shard] = 0
    busChannel.settle(shard, lastIds[shard] as number, outcome, true)
  }
}

// Used by `settleFromOldest` only, for each shard: the last delivery, and 1 if there is one.
const lastIds: number[] = []
const seen: number[] = []
