// What attackers with an account send, and how they wait until the broker has done it.

import assert from 'node:assert'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { amqp091 } from '../fuzz/seeds/amqp091.ts'
import type { FieldTable } from '../support/amqp-wire.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import type { ListenerName, Target } from './target.ts'

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i))

/** Sends the frames, and waits until the answers have `last` in them. The socket stays open. */
export function converse(
  target: Target,
  listener: ListenerName,
  frames: Buffer[],
  last: string,
): Promise<Socket> {
  return converseOn(target.dial(listener).setEncoding('latin1'), frames, last)
}

export async function converseOn(socket: Socket, frames: Buffer[], last: string): Promise<Socket> {
  let tail = ''
  const answered = new Promise<void>((resolve) => {
    socket.on('data', (text) => {
      if ((tail + text).includes(last)) resolve()
      tail = (tail + text).slice(-200)
    })
  })
  socket.write(Buffer.concat(frames))
  await Promise.race([answered, once(socket, 'end').then(() => assert.fail(tail))])
  return socket
}

/** Opens so many connections, one after the other. */
export async function converseMany(
  count: number,
  target: Target,
  listener: ListenerName,
  framesOf: (i: number) => readonly Buffer[],
  last: string,
): Promise<Socket[]> {
  const sockets: Socket[] = []
  for (let i = 0; i < count; i++)
    sockets.push(await converse(target, listener, [...framesOf(i)], last))
  return sockets
}

export const declare = (queue: string): Buffer => encodeMethod(1, 'queue.declare', { queue })

export const bind = (exchange: string, routingKey: string, args: FieldTable = {}): Buffer =>
  encodeMethod(1, 'queue.bind', { queue: 'q', exchange, routingKey, arguments: args })

/** Declares the queues `q0`, `q1` and so on, and binds them to `amq.fanout`. */
export const fanOutTo = (queues: number): Buffer[] =>
  times(queues, (i) => [
    declare(`q${i}`),
    encodeMethod(1, 'queue.bind', { queue: `q${i}`, exchange: 'amq.fanout' }),
  ]).flat()

export const publish = (
  exchange: string,
  routingKey: string,
  headers: FieldTable = {},
  channel = 1,
): Buffer => encodePublish(channel, { exchange, routingKey }, Buffer.of(), { headers })

export const numbered = (count: number, value: number): FieldTable =>
  Object.fromEntries(times(count, (i) => [`k${i.toString(36).padStart(3, '0')}`, value]))

/** Sends frames of AMQP 0-9-1 after a login, and waits until the broker has handled them. */
export async function sendAsUser(target: Target, frames: readonly Buffer[]): Promise<void> {
  await converse(
    target,
    'amqp',
    [...amqp091.login, ...frames, declare('the last one')],
    'the last one',
  )
}
