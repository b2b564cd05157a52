// Another broker as one end of a link, by AMQP 0-9-1.

import type { LinkUri } from '../../../../shared/links/uri.ts'
import type { Method, MethodKind } from '../../../amqp091/codec/method.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { BrokerClient, Declaration } from '../broker-client.ts'
import { openSocket } from '../client-socket.ts'
import { Amqp091Connection, declarationChannel, messageChannel } from './connection.ts'
import { Amqp091Destination } from './destination.ts'
import { Amqp091Source } from './source.ts'

/** Each method has the same fields as its declaration. */
const methodKinds: Readonly<Record<Declaration['op'], MethodKind>> = {
  queueDeclare: 'queue.declare',
  queueBind: 'queue.bind',
  queueUnbind: 'queue.unbind',
  queueDelete: 'queue.delete',
  exchangeDeclare: 'exchange.declare',
  exchangeBind: 'exchange.bind',
  exchangeUnbind: 'exchange.unbind',
  exchangeDelete: 'exchange.delete',
}

export async function openAmqp091(
  attempt: Attempt,
  uri: LinkUri,
  vhost: string,
): Promise<Amqp091Connection> {
  const connection = await openSocket(
    attempt,
    uri,
    (socket) => new Amqp091Connection(socket),
    'amqp_client.ssl_options',
  )
  await connection.open(vhost)
  return connection
}

export async function connectAmqp091(
  attempt: Attempt,
  uri: LinkUri,
  vhost: string,
): Promise<BrokerClient> {
  const connection = await openAmqp091(attempt, uri, vhost)
  return {
    site: { cluster: connection.clusterName, vhost },
    isWarren: connection.isWarren,
    declare: async (declaration) => {
      const method = { ...declaration, kind: methodKinds[declaration.op], noWait: false } as Method
      const answer = await connection.request(declarationChannel, method)
      return answer.kind === 'queue.declare-ok'
        ? { queue: answer.queue, messages: answer.messageCount, consumers: answer.consumerCount }
        : { queue: '', messages: 0, consumers: 0 }
    },
    openSource: (options) => Amqp091Source.open(connection, options),
    openDestination: async (options) => {
      await connection.openChannel(messageChannel)
      if (options.ackMode === 'on-confirm') {
        await connection.call(messageChannel, { kind: 'confirm.select', noWait: false })
      }
      return new Amqp091Destination(connection, options)
    },
  }
}
