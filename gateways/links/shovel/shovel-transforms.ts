// What a shovel changes in each message.

import { hopsIn } from '../../../shared/links/hops.ts'
import type { ShovelDefinition } from '../../../shared/links/shovel.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, longField, tableField, textOf } from '../../../shared/message/value.ts'
import type { Clock } from '../../host/protocol.ts'
import type { Transform } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { encodeRoute } from '../runtime/message.ts'
import { HeaderAppender, routeTo, setHeaders, setProperties } from '../runtime/transforms.ts'

/** `origin` describes the shovel. */
export function shovelTransforms(
  { addsForwardHeaders, addsTimestamp, destination, publishProperties, source }: ShovelDefinition,
  origin: FieldTable,
  clock: Clock,
): Transform[] {
  const transforms: Transform[] = []
  if (Object.keys(publishProperties).length > 0) transforms.push(setProperties(publishProperties))
  // A destination of AMQP 1.0 puts the rest into the sections of its messages.
  if (destination.protocol === 'amqp10') return transforms
  if ('queue' in destination) {
    const { exchange, queue, routingKey } = destination
    if (source.protocol === 'amqp10' && (queue ?? routingKey) === undefined)
      transforms.push(useAnnotatedKey)
    transforms.push(queue === undefined ? routeTo(exchange, routingKey) : routeTo('', queue))
  }
  if (addsForwardHeaders) transforms.push(addForwardHeader(tableField(origin)))
  if (addsTimestamp) {
    transforms.push((message) => {
      setHeaders(message, [['x-shovelled-timestamp', longField(Math.floor(clock.wall() / 1000))]])
      return true
    })
  }
  return transforms
}

/** RabbitMQ and Warren tell receivers of AMQP 1.0 the routing key by an annotation. */
function useAnnotatedKey(message: LinkMessage): boolean {
  const key = textOf(fieldOf(message.headers(), 'x-routing-key'))
  if (key !== undefined && Buffer.byteLength(key) <= 255) message.route.set(encodeRoute('', key))
  return true
}

function addForwardHeader(hop: FieldValue): Transform {
  const name = 'x-shovelled'
  const first = new HeaderAppender([[name, { type: 'A', value: [hop] }]])
  return (message) => {
    if (first.append(message)) return true
    setHeaders(message, [[name, { type: 'A', value: [hop, ...hopsIn(message.headers(), name)] }]])
    return true
  }
}
