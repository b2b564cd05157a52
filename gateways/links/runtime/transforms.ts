// Changes that links make to messages. What they write is valid until the next message, as a source's is.

import { copyViewed } from '../../../shared/bytes/copy.ts'
import { Scratch } from '../../../shared/bytes/scratch.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { skipValue, writeTable } from '../../../shared/message/field-table.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import {
  PropertyFlag,
  PropertyScan,
  withHeaders,
  withProperties,
} from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { textField } from '../../../shared/message/value.ts'
import type { Transform } from './ends.ts'
import type { LinkMessage } from './message.ts'
import { encodeRoute, Span } from './message.ts'

/** Gives messages another exchange, routing key or both. Undefined keeps what a message has. */
export function routeTo(exchange: string | undefined, routingKey: string | undefined): Transform {
  const given = viewOf(encodeRoute(exchange ?? '', routingKey ?? ''))
  const mixed = viewOf(new Uint8Array(512))
  const givenKeyAt = 1 + given.getUint8(0)
  // HOT: once per message
  return ({ route }) => {
    const { at, view } = route
    const keyAt = exchange === undefined ? 1 + view.getUint8(at) : givenKeyAt
    if (exchange === undefined) copyViewed(view, at, mixed, 0, keyAt)
    else copyViewed(given, 0, mixed, 0, keyAt)
    const key = routingKey === undefined ? view : given
    const from = routingKey === undefined ? at + 1 + view.getUint8(at) : givenKeyAt
    const keySize = 1 + key.getUint8(from)
    copyViewed(key, from, mixed, keyAt, keySize)
    route.point(mixed, 0, keyAt + keySize)
    return true
  }
}

export function setProperties(properties: BasicProperties): Transform {
  return (message) => {
    replaceProps(message, withProperties(message.props.bytes(), properties))
    return true
  }
}

// HOT: once per federated message
export function removeUserId(message: LinkMessage): boolean {
  const { props } = message
  if ((props.view.getUint16(props.at) & PropertyFlag.userId) !== 0) {
    replaceProps(message, withProperties(props.bytes(), {}, PropertyFlag.userId))
  }
  return true
}

export function setHeaders(
  message: LinkMessage,
  headers: FieldTable,
  dropped: readonly string[] = [],
): void {
  const { at, size, view } = message.props
  replaceProps(message, withHeaders(view.bytes, at, size, headers, dropped))
}

/** A table of the texts that are not undefined. */
export function textTable(texts: Readonly<Record<string, string | undefined>>): FieldTable {
  return Object.entries(texts).flatMap(([name, text]) =>
    text === undefined ? [] : [[name, textField(text)] as const],
  )
}

/** The native part goes, since consumers of its protocol would read it instead of the new properties. */
function replaceProps(message: LinkMessage, props: Uint8Array): void {
  message.props.set(props)
  message.native.clear()
}

export interface AppenderOptions {
  /** The names of two more headers, which get the exchange and the routing key of each message. */
  readonly routeHeaders?: readonly string[]
  /** Further headers that a message must not have. */
  readonly obstacles?: readonly string[]
}

/** Two names and two values of 255 bytes each, with their sizes and types. */
const routeHeadersSizeMax = 2 * (256 + 5 + 255)
const longstrType = 0x53
const scan = new PropertyScan()
const scratch = new Scratch(1024)

/**
 * Adds the same headers to many messages, without decoding those that they have. All appenders write into
 * the same memory, so a message may pass only one.
 */
export class HeaderAppender {
  private readonly entries: Span = new Span()
  private readonly names: readonly Uint8Array[]
  private readonly routeNames: readonly ByteView[]

  constructor(headers: FieldTable, { obstacles = [], routeHeaders = [] }: AppenderOptions = {}) {
    const writer = new Writer()
    writeTable(writer, headers)
    this.entries.point(viewOf(writer.bytes), 4, writer.at - 4)
    this.names = [...headers.map(([name]) => name), ...routeHeaders, ...obstacles].map(
      shortstrBytes,
    )
    this.routeNames = routeHeaders.map((name) => viewOf(shortstrBytes(name)))
  }

  // HOT: once per federated message
  /** False if the message has one of the headers already. It is unchanged then. */
  append({ native, props, route }: LinkMessage): boolean {
    const { at, size, view } = props
    scan.scanView(view, at, size)
    const { headersSize, headersSlotAt } = scan
    const headersEnd = headersSlotAt + headersSize
    for (let name = headersSlotAt + 4; name < headersEnd;) {
      if (this.isNameAt(view, name)) return false
      name = skipValue(view, name + 1 + view.getUint8(name), headersEnd, ReplyCode.FRAME_ERROR, 1)
    }
    scratch.reserve(size + 4 + this.entries.size + routeHeadersSizeMax)
    const out = viewOf(scratch.bytes)
    const tableAt = headersSlotAt - at
    copyViewed(view, at, out, 0, headersEnd - at)
    const entriesEnd = this.entries.copyTo(out, tableAt + Math.max(headersSize, 4))
    const tableEnd = this.writeRouteHeaders(route, out, entriesEnd)
    out.setUint16(0, view.getUint16(at) | PropertyFlag.headers)
    out.setUint32(tableAt, tableEnd - tableAt - 4)
    copyViewed(view, headersEnd, out, tableEnd, at + size - headersEnd)
    props.point(out, 0, tableEnd + at + size - headersEnd)
    native.clear()
    return true
  }

  private writeRouteHeaders(route: Span, out: ByteView, at: number): number {
    let from = route.at
    let to = at
    for (const name of this.routeNames) {
      const size = route.view.getUint8(from)
      copyViewed(name, 0, out, to, name.byteLength)
      to += name.byteLength
      out.setUint8(to, longstrType)
      out.setUint32(to + 1, size)
      copyViewed(route.view, from + 1, out, to + 5, size)
      from += 1 + size
      to += 5 + size
    }
    return to
  }

  private isNameAt(view: DataView, at: number): boolean {
    for (const name of this.names) {
      let same = 0
      while (same < name.length && name[same] === view.getUint8(at + same)) same++
      if (same === name.length) return true
    }
    return false
  }
}
