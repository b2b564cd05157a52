// Reads addresses. Those of version 2 are `/queues/:q`, `/exchanges/:e` and `/exchanges/:e/:k`,
// with each part percent-encoded.

import { queues, unquote } from '../../../shared/amqp10/address-parts.ts'

/** The exchange and routing key that a target address stands for. */
export interface TargetAddress {
  readonly exchange: string
  readonly routingKey: string
  /** The queue that `/queues/:q` names. It must exist. */
  readonly queue: string | undefined
}

const exchanges = '/exchanges/'

/** Reads a target address of version 2. Undefined if it is malformed. */
export function parseTarget(address: string): TargetAddress | undefined {
  if (address.startsWith(queues)) {
    const queue = unquote(address.slice(queues.length))
    if (queue === undefined || queue === '') return undefined
    return { exchange: '', routingKey: queue, queue }
  }
  if (!address.startsWith(exchanges)) return undefined
  const parts = address.slice(exchanges.length).split('/')
  const [name = '', key = ''] = parts
  const exchange = unquote(name)
  const routingKey = unquote(key)
  const nameless = name === '' || name === 'amq.default'
  if (parts.length > 2 || nameless || exchange === undefined || routingKey === undefined) {
    return undefined
  }
  return { exchange, routingKey, queue: undefined }
}

/** Reads the queue from a source address of version 2. Undefined if it is malformed. */
export function parseSource(address: string): string | undefined {
  if (!address.startsWith(queues)) return undefined
  const queue = unquote(address.slice(queues.length))
  return queue === '' ? undefined : queue
}

/** Whether an address begins like one of version 2. It may still be malformed. */
export function isVersion2(address: string): boolean {
  return address.startsWith(queues) || address.startsWith(exchanges)
}

/** What an address of version 1 names. These are the addresses of RabbitMQ 3. */
export interface AddressV1 {
  readonly kind: 'exchange' | 'queue'
  readonly name: string
  /** Undefined if each message has its own, in its subject. */
  readonly routingKey: string | undefined
  /**
   * Whether the queue is to be declared, as for `/queue/q` and `q`. That of `/amq/queue/q` must
   * exist.
   */
  readonly declares: boolean
}

/** Reads an address of version 1. Undefined if it is malformed. */
export function parseAddressV1(address: string): AddressV1 | undefined {
  if (!address.startsWith('/')) return named('queue', address, true)
  const [, kind, ...rest] = address.split('/')
  const [first, second] = rest.map((part) => unquote(part))
  switch (kind) {
    case 'exchange':
      if (rest.length > 2 || first === undefined || first === '') return undefined
      return { kind: 'exchange', name: first, routingKey: second, declares: false }
    case 'topic':
      if (rest.length !== 1 || first === undefined) return undefined
      return { kind: 'exchange', name: 'amq.topic', routingKey: first, declares: false }
    case 'queue':
      if (rest.length === 0) {
        return { kind: 'queue', name: '', routingKey: undefined, declares: false }
      }
      return rest.length === 1 ? named('queue', first, true) : undefined
    case 'amq': {
      const name = unquote(rest[1] ?? '')
      return rest.length === 2 && rest[0] === 'queue' ? named('queue', name, false) : undefined
    }
    default:
      return undefined
  }
}

function named(kind: 'queue', name: string | undefined, declares: boolean): AddressV1 | undefined {
  if (name === undefined || name === '') return undefined
  return { kind, name, routingKey: name, declares }
}

/** The names of reply queues (direct reply-to) begin with this. */
export const replyPrefix = 'amq.rabbitmq.reply-to.'
