// RabbitMQ's interceptors for incoming messages: they note when, where and from whom a message came. Each protocol
// calls this before a message is routed, unless all of them are off.

import { hostname } from 'node:os'
import type { AddedAnnotation } from '../../shared/amqp10/added-annotations.ts'
import { Writer } from '../../shared/bytes/writer.ts'
import { findField } from '../../shared/message/field-table.ts'
import {
  PropertyFlag,
  PropertyScan,
  withHeaders,
  withProperties,
} from '../../shared/message/properties.ts'
import { receivedTimeAnnotation, receivedTimeHeader } from '../../shared/message/time-stamps.ts'
import type { FieldEntry } from '../../shared/message/value.ts'
import { longField, textField } from '../../shared/message/value.ts'
import { nodeNameOn } from '../../shared/node-name.ts'
import type { Values } from '../host/setting-lookup.ts'
import { flag, text } from '../host/setting-lookup.ts'

/** `true`: what a publisher has set is replaced. `false`: it stays. */
type Overwrite = 'off' | 'true' | 'false'

const routedBy = 'x-routed-by'
const scan = new PropertyScan()

/** Undefined if nothing is added to the messages of this protocol. */
export function incomingInterceptorOf(
  values: Values,
  protocol?: 'mqtt',
): IncomingInterceptor | undefined {
  const time = text(values, 'message_interceptors.incoming.set_header_timestamp.overwrite')
  const node = text(values, 'message_interceptors.incoming.set_header_routing_node.overwrite')
  const namesClient =
    protocol === 'mqtt' &&
    flag(values, 'mqtt.message_interceptors.incoming.set_client_id_annotation.enabled')
  if (time === 'off' && node === 'off' && !namesClient) return undefined
  return new IncomingInterceptor(time as Overwrite, node as Overwrite, namesClient)
}

export class IncomingInterceptor {
  private readonly time: Overwrite
  private readonly node: Overwrite
  private readonly namesClient: boolean
  private readonly nodeName: string = nodeNameOn(hostname())

  constructor(time: Overwrite, node: Overwrite, namesClient: boolean) {
    this.time = time
    this.node = node
    this.namesClient = namesClient
  }

  /** The properties of 0-9-1 with all that is added. They always have headers. `now`: milliseconds since 1970. */
  stampProperties(props: Uint8Array, now: number, clientId = ''): Uint8Array {
    scan.scan(props, 0, props.length)
    const sets = (overwrite: Overwrite, header: string): boolean =>
      overwrite === 'true' || (overwrite === 'false' && !hasHeader(props, header))
    const headers: FieldEntry[] = []
    if (sets(this.time, receivedTimeHeader))
      headers.push([receivedTimeHeader, longField(Math.floor(now))])
    if (sets(this.node, routedBy)) headers.push([routedBy, textField(this.nodeName)])
    if (this.namesClient) headers.push(['x-opt-mqtt-client-id', textField(clientId)])
    return this.withTimestamp(withHeaders(props, 0, props.length, headers), now)
  }

  /** The same for the head of an entry, whose properties begin at `propsAt`. */
  stampHead(head: Uint8Array, propsAt: number, now: number): Uint8Array {
    const writer = new Writer(head.length + 128)
    writer.range(head, 0, propsAt)
    writer.raw(this.stampProperties(head.subarray(propsAt), now))
    return writer.finish()
  }

  /** What a message of AMQP 1.0 gets in place of the headers. As in RabbitMQ, its time is always replaced. */
  annotations(now: number): AddedAnnotation[] {
    const added: AddedAnnotation[] = []
    if (this.time !== 'off') {
      const value = { type: 'timestamp', value: Math.floor(now) } as const
      added.push({ name: receivedTimeAnnotation, value, overwrites: true })
    }
    if (this.node !== 'off') {
      const value = { type: 'utf8', value: this.nodeName } as const
      added.push({ name: routedBy, value, overwrites: this.node === 'true' })
    }
    return added
  }

  /** Sets only the property `timestamp`. */
  withTimestamp(props: Uint8Array, now: number): Uint8Array {
    const hasOwn = ((props[1] as number) & PropertyFlag.timestamp) !== 0
    if (this.time === 'off' || (this.time === 'false' && hasOwn)) return props
    return withProperties(props, { timestamp: Math.floor(now / 1000) })
  }
}

function hasHeader(props: Uint8Array, name: string): boolean {
  return scan.headersAt >= 0 && findField(props, scan.headersAt, Buffer.from(name)) >= 0
}
