// Reads SUBSCRIBE and UNSUBSCRIBE. One of them may have 65,535 filters, for which mqtt-packet would stop the thread
// for a tenth of a second. Here each filter is read only when its turn has come.
//
//   packet id | MQTT 5: properties | for each filter: size u16, bytes, and in SUBSCRIBE a byte of options

import { Buffer } from 'node:buffer'
import type { PacketDecoder } from './decoder.ts'
import { checkFilters } from './packet-check.ts'

/** A filter as the client has written it. In an UNSUBSCRIBE, all options are 0. */
export interface RequestedFilter {
  readonly name: string
  readonly qos: number
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  readonly retainHandling: number
}

export interface FilterPacket {
  readonly cmd: 'subscribe' | 'unsubscribe'
  readonly messageId: number
  /** 0 if there is none. */
  readonly subscriptionId: number
  /** They can be read once. */
  readonly filters: Iterable<RequestedFilter>
}

/** Checks the whole packet, whose packet id is at `body`. Throws DecodeError. */
export function parseFilterPacket(
  cmd: FilterPacket['cmd'],
  { bytes, packetEnd, version }: PacketDecoder,
  body: number,
): FilterPacket {
  const isSubscribe = cmd === 'subscribe'
  const { filtersAt, ...ids } = checkFilters(isSubscribe, version, bytes, body, packetEnd)
  // The memory of the chunk is used again.
  const copy = Buffer.from(bytes.subarray(filtersAt, packetEnd))
  return { cmd, ...ids, filters: readFilters(copy, isSubscribe) }
}

function* readFilters(bytes: Buffer, haveOptions: boolean): Generator<RequestedFilter> {
  for (let at = 0; at < bytes.length;) {
    const from = at + 2
    at = from + bytes.readUInt16BE(at)
    const name = bytes.toString('utf8', from, at)
    const options = haveOptions ? bytes.readUInt8(at++) : 0
    yield {
      name,
      qos: options & 3,
      noLocal: (options & 4) !== 0,
      retainAsPublished: (options & 8) !== 0,
      retainHandling: options >> 4,
    }
  }
}
