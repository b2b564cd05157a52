// Queues that the broker creates for a single link (dynamic nodes).

import { randomBytes } from 'node:crypto'
import { queueAddress } from '../../../shared/amqp10/address-parts.ts'
import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import { symbol, ulong, utf8 } from '../../../shared/amqp10/value.ts'
import type { CompositeFields } from '../codec/spec.ts'
import { Descriptor } from '../codec/spec.ts'

/** The capabilities by which a client says which kind of queue it wants. */
export const temporaryQueue = 'temporary-queue'
export const volatileQueue = 'rabbitmq:volatile-queue'

/** The lifetime-policy `delete-on-close`: the queue is deleted with the link. */
export const dynamicNodeProperties: AmqpMap = [
  [
    symbol('lifetime-policy'),
    {
      type: 'described',
      descriptor: ulong(Descriptor.deleteOnClose),
      value: { type: 'list', value: [] },
    },
  ],
]

/**
 * A name that nobody can guess. Container and link are part of it, so that people recognise it
 * (3.5.4).
 */
export function dynamicQueueName(containerId: string, link: string): string {
  const secret = randomBytes(16).toString('base64url')
  const own = `amq.dyn-${containerId}-${link}-${secret}`
  return Buffer.byteLength(containerId + link) < 150 ? own : `amq.dyn.gen-${secret}`
}

/** The fields of the source or target of a temporary queue that was created for a link. */
export function temporaryTerminus(queue: string): CompositeFields<'target'> {
  return {
    address: utf8(queueAddress(queue)),
    durable: 0,
    expiryPolicy: 'link-detach',
    timeout: 0,
    dynamic: true,
    dynamicNodeProperties,
    capabilities: [temporaryQueue],
  }
}
