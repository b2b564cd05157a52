// Writes the header x-received-from, with the same fields as RabbitMQ.

import type { Site } from '../../../shared/links/hops.ts'
import { fieldOfHop, hopsIn, mayHop, receivedFrom } from '../../../shared/links/hops.ts'
import type { FieldEntry, FieldValue } from '../../../shared/message/value.ts'
import {
  boolField,
  clampedCount,
  fieldOf,
  integerOf,
  longField,
  tableField,
  textField,
  textOf,
} from '../../../shared/message/value.ts'
import type { Transform } from '../runtime/ends.ts'
import { HeaderAppender, setHeaders, textTable } from '../runtime/transforms.ts'

export interface ExchangeHop {
  readonly uri: string
  readonly exchange: string
  readonly from: Site
  readonly to: Site
  readonly maxHops: number
}

/** Drops messages that have made too many hops, or have been here before. */
export function addExchangeHop({ exchange, from, maxHops, to, uri }: ExchangeHop): Transform {
  const hop = (redelivered: boolean): FieldValue =>
    tableField([
      ...textTable({ uri, exchange }),
      ['redelivered', boolField(redelivered)],
      ...textTable({ 'cluster-name': from.cluster, vhost: from.vhost }),
    ])
  const first = new HeaderAppender([header([hop(false)])])
  return (message) => {
    if (!message.redelivered && first.append(message)) return true
    const hops = hopsIn(message.headers(), receivedFrom)
    if (!mayHop(hops, maxHops, to)) return false
    setHeaders(message, [header([hop(message.redelivered), ...hops])])
    return true
  }
}

const routeHeaders = ['x-original-exchange', 'x-original-routing-key'] as const

/** A message may go back and forth between queues, so each queue is named once, with a count. */
export function addQueueHop(uri: string, queue: string): Transform {
  const hop = (redelivered: boolean, visits: number): FieldValue =>
    tableField([
      ...textTable({ uri, queue }),
      ['redelivered', boolField(redelivered)],
      ['visit-count', longField(visits)],
    ])
  const isThisQueue = (each: FieldValue): boolean =>
    textOf(fieldOfHop(each, 'uri')) === uri && textOf(fieldOfHop(each, 'queue')) === queue
  const first = new HeaderAppender([header([hop(false, 1)])], { routeHeaders, obstacles: ['CC'] })
  return (message) => {
    if (!message.redelivered && first.append(message)) return true
    const headers = message.headers()
    const hops = hopsIn(headers, receivedFrom)
    const visits = clampedCount(integerOf(fieldOfHop(hops.find(isThisQueue), 'visit-count')) ?? 0)
    const others = hops.filter((each) => !isThisQueue(each))
    const added = [header([hop(message.redelivered, visits + 1), ...others])]
    if (hops.length === 0) {
      added.push([routeHeaders[0], textField(message.exchange())])
      added.push([routeHeaders[1], { type: 'S', value: message.routingKeyBytes() }])
    }
    const cc = fieldOf(headers, 'CC')
    if (cc !== undefined) added.push(['x-original-cc', cc])
    setHeaders(message, added, ['CC'])
    return true
  }
}

function header(hops: readonly FieldValue[]): FieldEntry {
  return [receivedFrom, { type: 'A', value: hops }]
}
