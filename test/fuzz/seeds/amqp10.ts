// What clients of AMQP 1.0 send.

import { composite } from '../../../gateways/amqp10/codec/composite.ts'
import type { CompositeFields, CompositeKind } from '../../../gateways/amqp10/codec/spec.ts'
import { Descriptor } from '../../../gateways/amqp10/codec/spec.ts'
import type { AmqpValue, Described } from '../../../shared/amqp10/value.ts'
import {
  binary,
  bool,
  list,
  NULL,
  stringMap,
  symbol,
  symbolMap,
  uint,
  ulong,
  utf8,
} from '../../../shared/amqp10/value.ts'
import {
  AMQP_HEADER,
  dataMessage,
  frameBytes,
  SASL_HEADER,
  section,
} from '../../support/amqp10-peer.ts'
import type { Dialect } from '../input.ts'
import { password, user } from '../input.ts'
import { amqp10Variants } from '../variants.ts'

type Attach = Partial<CompositeFields<'attach'>>

const frame = <K extends CompositeKind>(kind: K, fields: CompositeFields<K>): Buffer =>
  frameBytes(0, 0, kind, fields)
const described = (descriptor: AmqpValue, value: AmqpValue): Described => ({
  type: 'described',
  descriptor,
  value,
})
const windows = { nextOutgoingId: 0, incomingWindow: 99, outgoingWindow: 99 }
const time: AmqpValue = { type: 'timestamp', value: 1_700_000_000_000 }

/** A message with every section. */
export const fullMessage: Buffer = Buffer.concat([
  section(0x70, list([bool(true), { type: 'ubyte', value: 4 }, uint(1000), bool(true), uint(1)])),
  section(0x71, symbolMap({ 'x-d': uint(1) })),
  section(
    0x72,
    symbolMap({
      'x-cc': list([utf8('c')]),
      'x-stream-filter-value': utf8('f'),
      'x-a': { type: 'array', element: 0x70, value: [uint(300)] },
      'x-m': stringMap({ k: time }),
    }),
  ),
  section(
    0x73,
    list([
      { type: 'uuid', value: Buffer.alloc(16, 1) },
      binary(Buffer.from(user)),
      utf8('/exchanges/amq.topic/t'),
      utf8('subject'),
      utf8('/queues/r'),
      ulong(7),
      symbol('text/plain'),
      symbol('gzip'),
      time,
      time,
      utf8('group'),
      uint(1),
    ]),
  ),
  section(0x74, stringMap({ n: uint(300), d: { type: 'double', value: 0.5 }, s: utf8('v') })),
  dataMessage('payload'),
  section(0x78, symbolMap({ 'x-f': NULL })),
])

export function sender(address: string | undefined, more: Attach = {}): Buffer {
  const target = composite('target', address === undefined ? {} : { address: utf8(address) })
  const source = composite('source', {})
  return frame('attach', {
    name: 's',
    handle: 0,
    role: false,
    source,
    target,
    initialDeliveryCount: 0,
    ...more,
  })
}

function receiver(
  handle: number,
  fields: CompositeFields<'source'>,
  more: Attach = {},
  linkCredit = 20,
): Buffer[] {
  const source = composite('source', fields)
  return [
    frame('attach', { name: `r${handle}`, handle, role: true, source, ...more }),
    frame('flow', { ...windows, nextIncomingId: 0, handle, deliveryCount: 0, linkCredit }),
  ]
}

export function transfer(
  deliveryId: number,
  bytes: Uint8Array,
  more: Partial<CompositeFields<'transfer'>> = {},
): Buffer {
  return frameBytes(
    0,
    0,
    'transfer',
    { handle: 0, deliveryId, deliveryTag: Buffer.of(1), ...more },
    bytes,
  )
}

export function fromStream(
  filters: Readonly<Record<string, AmqpValue>>,
  credit?: number,
): Buffer[] {
  const all = Object.entries({ 'rabbitmq:stream-offset-spec': utf8('first'), ...filters })
  const filter = all.map(
    ([name, value]) =>
      [symbol(name.replace('amqp:sql', 'sql')), described(symbol(name), value)] as const,
  )
  return receiver(2, { address: utf8('/queues/s'), filter }, {}, credit)
}

export function manage(
  ...requests: (readonly [method: string, path: string, body?: AmqpValue])[]
): Buffer[] {
  const paired: Attach = {
    name: 'm',
    sndSettleMode: 1,
    properties: [[symbol('paired'), bool(true)]],
  }
  const me = { address: utf8('me') }
  return [
    sender('/management', { ...paired, source: composite('source', me) }),
    ...receiver(
      1,
      { address: utf8('/management') },
      { ...paired, target: composite('target', me) },
    ),
    ...requests.map(([method, path, body = NULL], id) => {
      const properties = list([ulong(id), NULL, utf8(path), utf8(method), utf8('$me')])
      return transfer(id, Buffer.concat([section(0x73, properties), section(0x77, body)]), {
        settled: true,
      })
    }),
  ]
}

const settle = (first: number, state: Described): Buffer =>
  frame('disposition', { role: true, first, last: first, settled: true, state })
const fromQueue = receiver(1, { address: utf8('/queues/q') })
const publish = [sender(undefined), transfer(0, fullMessage)]
const durable = { durable: bool(true), arguments: stringMap({ 'x-max-length': uint(1) }) }
const sql =
  "p.subject LIKE 's_b%' ESCAPE '!' AND (n * 2 % 7 > -d OR s IN ('v')) AND NOT h.priority IS NULL"

export const amqp10: Dialect = {
  service: 'amqp',
  login: [
    SASL_HEADER,
    frameBytes(1, 0, 'saslInit', {
      mechanism: 'PLAIN',
      initialResponse: Buffer.from(`\0${user}\0${password}`),
    }),
    AMQP_HEADER,
    frame('open', {
      containerId: 'c',
      hostname: 'vhost:/',
      maxFrameSize: 1024,
      idleTimeOut: 60_000,
    }),
    frame('begin', windows),
  ],
  repair(bytes) {
    if (bytes.length > 8) bytes.writeUInt32BE(bytes.length)
    return bytes
  },
  variants: amqp10Variants,
  consume: [...fromQueue, ...fromStream({})],
  publish,
  conversations: {
    outcomes: [
      ...fromQueue,
      sender('/queues/q'),
      transfer(0, section(0x77, stringMap({ k: list([time]) }))),
      settle(0, described(ulong(Descriptor.released), list([]))),
      settle(
        1,
        composite('modified', {
          deliveryFailed: true,
          messageAnnotations: [[symbol('x-k'), uint(1)]],
        }),
      ),
      settle(2, composite('rejected', {})),
      transfer(1, section(0x76, list([uint(1)]))),
      settle(3, described(ulong(Descriptor.accepted), list([]))),
      frame('flow', {
        ...windows,
        handle: 1,
        deliveryCount: 4,
        linkCredit: 5,
        drain: true,
        echo: true,
      }),
    ],
    pieces: [
      sender('/exchange/amq.topic/t'),
      transfer(0, fullMessage.subarray(0, 40), { more: true }),
      transfer(0, fullMessage.subarray(40)),
      transfer(1, fullMessage.subarray(0, 9), { more: true }),
      transfer(1, Buffer.of(), { aborted: true }),
    ],
    sql: [...fromStream({ 'amqp:sql-filter': utf8(sql) }), ...publish],
    filters: [
      ...fromStream({
        'rabbitmq:stream-filter': list([utf8('f')]),
        'amqp:properties-filter': symbolMap({ subject: utf8('&p:sub') }),
        'amqp:application-properties-filter': stringMap({ s: utf8('v') }),
      }),
      ...publish,
    ],
    queues: manage(
      ['PUT', '/queues/a', stringMap(durable)],
      ['GET', '/queues/a'],
      ['DELETE', '/queues/a/messages'],
      ['DELETE', '/queues/a'],
      ['PUT', '/auth/tokens', binary(Buffer.from(password))],
    ),
    bindings: manage(
      ['PUT', '/exchanges/e', stringMap({ type: utf8('topic'), ...durable })],
      [
        'POST',
        '/bindings',
        stringMap({ source: utf8('e'), destination_queue: utf8('q'), binding_key: utf8('k') }),
      ],
      ['GET', '/bindings?src=e&dstq=q&key=k'],
      ['DELETE', '/bindings/src=e;dstq=q;key=k;args='],
      ['DELETE', '/exchanges/e'],
    ),
    closing: [
      ...receiver(1, { dynamic: true, capabilities: ['temporary-queue'] }),
      Buffer.of(0, 0, 0, 8, 2, 0, 0, 0),
      frame('detach', { handle: 1, closed: true }),
      frame('end', {}),
      frame('close', {}),
    ],
    refused: [
      sender('/queues/missing'),
      frameBytes(1, 0, 'saslResponse', { response: Buffer.of(1) }),
    ],
  },
}
