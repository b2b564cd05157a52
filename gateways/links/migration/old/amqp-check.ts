// Logs in at the old broker by AMQP 0-9-1 before a migration starts, since all publishes would wait for one that
// cannot. The links do not run yet, so this is a handshake of its own.

import type { Socket } from 'node:net'
import { Writer } from '../../../../shared/bytes/writer.ts'
import type { Config } from '../../../../shared/config/schema.ts'
import type { LinkUri } from '../../../../shared/links/uri.ts'
import { FrameDecoder, FrameKind } from '../../../amqp091/codec/frame.ts'
import type { Method } from '../../../amqp091/codec/method.ts'
import { decodeMethod, encodeMethodFrame } from '../../../amqp091/codec/method.ts'
import { clientProperties, goodbye, protocolHeader } from '../../ends/amqp091/connection.ts'
import { connectTimeoutMs, dial, explainSocketError } from '../../ends/dial.ts'
import { saslLogin } from '../../ends/sasl.ts'

interface Check<T> {
  readonly uri: LinkUri
  readonly vhost: string
  /** Of the connection. */
  readonly name: string
  whileOpen(): Promise<T>
}

const frameMax = 131_072

/** Rejects with an error for operators. */
export async function checkAmqp<T>(settings: Config, check: Check<T>): Promise<T> {
  const { uri } = check
  let close = (): unknown => undefined
  const defer = (cleanUp: () => unknown): void => {
    close = cleanUp
  }
  try {
    const socket = await dial({ host: { settings }, defer }, uri, 'amqp_client.ssl_options')
    socket.setTimeout(connectTimeoutMs(uri), () => socket.destroy(new Error('it does not answer')))
    return await visit(socket, check).catch((error: unknown) => {
      throw new Error(`cannot log in at ${uri.shown}: ${explainSocketError(error)}`)
    })
  } finally {
    close()
  }
}

async function visit<T>(socket: Socket, { name, uri, vhost, whileOpen }: Check<T>): Promise<T> {
  const send = (method: Method): void => {
    const writer = new Writer(64)
    encodeMethodFrame(writer, 0, method)
    socket.write(writer.finish())
  }
  const results: T[] = []
  socket.write(protocolHeader)
  for await (const method of methodsFrom(socket)) {
    if (method.kind === 'connection.start') {
      const login = saslLogin(uri, 'amqp091', method.mechanisms.split(' '))
      const properties = { clientProperties: clientProperties(name), locale: 'en_US' }
      send({ kind: 'connection.start-ok', ...properties, ...login })
    } else if (method.kind === 'connection.tune') {
      send({ ...method, kind: 'connection.tune-ok', heartbeat: 0 })
      send({ kind: 'connection.open', virtualHost: vhost })
    } else if (method.kind === 'connection.open-ok') {
      results.push(await whileOpen())
      send({ kind: 'connection.close', ...goodbye })
    } else if (method.kind === 'connection.close') throw new Error(method.replyText)
    else if (method.kind === 'connection.close-ok') break
  }
  if (results.length === 0) throw new Error('it has closed the connection')
  return results[0] as T
}

async function* methodsFrom(socket: Socket): AsyncGenerator<Method> {
  const decoder = new FrameDecoder(frameMax)
  const next = (): FrameKind => {
    try {
      return decoder.next()
    } catch {
      throw new Error('that port does not speak AMQP 0-9-1')
    }
  }
  for await (const chunk of socket) {
    decoder.push(chunk)
    for (let kind = next(); kind !== FrameKind.needMore; kind = next()) {
      const { argsAt, argsSize, bytes, classId, methodId } = decoder
      if (kind === FrameKind.method) yield decodeMethod(classId, methodId, bytes, argsAt, argsSize)
    }
  }
}
