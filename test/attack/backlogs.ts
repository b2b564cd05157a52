// Attacks of a user who lets large messages pile up, and then has them all delivered at one moment.

import { amqp091, declarations } from '../fuzz/seeds/amqp091.ts'
import { stomp } from '../fuzz/seeds/stomp.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import { eventually, pause } from '../support/wait.ts'
import {
  converseMany,
  converseOn,
  declare,
  fanOutTo,
  numbered,
  publish,
  sendAsUser,
  times,
} from './conversations.ts'
import type { Attack, Target } from './target.ts'

const what = '400 messages with 8000 headers'

/** Their headers differ, so that no conversion is shared. The last one has the text `number 1399`. */
function messagesFor(queue: string): Buffer[] {
  const frames = publish('', queue, { n: 'number 0000', ...numbered(8000, 1) }).toString('latin1')
  return times(400, (i) =>
    Buffer.from(frames.replace('number 0000', `number ${1000 + i}`), 'latin1'),
  )
}

/** Subscribes with 40 STOMP clients, runs `then`, and waits for the last message. */
async function consume(
  target: Target,
  headersOf: (i: number) => string,
  then?: () => Promise<void>,
): Promise<void> {
  const sockets = await converseMany(40, target, 'stomp', () => stomp.login, 'CONNECTED')
  const readers = sockets.map((socket, i) =>
    converseOn(socket, [Buffer.from(`SUBSCRIBE\nid:1\n${headersOf(i)}\n\n\0`)], 'number 1399'),
  )
  await Promise.all([Promise.race(readers), then?.()])
  await pause(1000)
}

export const headerBacklog: Attack = async (target) => {
  await sendAsUser(target, [declare('q'), ...messagesFor('q')])
  await consume(target, () => 'destination:/amq/queue/q')
  return `a queue of ${what} to 40 STOMP consumers`
}

export const headerReplays: Attack = async (target) => {
  await sendAsUser(target, [...declarations, ...messagesFor('s')])
  // An offset beyond the end would stand for the end.
  await eventually(
    'the stream has all messages',
    async () => (await target.api.get('/queues/%2F/s')).body.messages >= 400,
  )
  await consume(
    target,
    (i) =>
      `destination:/amq/queue/s\nack:client\nprefetch-count:10\nx-stream-offset:offset=${10 * i}`,
  )
  return `a stream of ${what} to 40 STOMP consumers at different offsets`
}

export const headerCommit: Attack = async (target) => {
  await sendAsUser(target, [declare('q')])
  const frames = [encodeMethod(1, 'tx.select'), ...messagesFor('q'), encodeMethod(1, 'tx.commit')]
  await consume(
    target,
    () => 'destination:/amq/queue/q',
    () => sendAsUser(target, frames),
  )
  return `a transaction of ${what} to 40 STOMP consumers`
}

export const headerRedeliveries: Attack = async (target) => {
  const quorum = { queue: 'q', durable: true, arguments: { 'x-queue-type': 'quorum' } }
  await sendAsUser(target, [encodeMethod(1, 'queue.declare', quorum), ...messagesFor('q')])
  const frames = [
    ...amqp091.login,
    encodeMethod(1, 'basic.qos', { prefetchCount: 10 }),
    encodeMethod(1, 'basic.consume', { queue: 'q' }),
  ]
  const sockets = await converseMany(40, target, 'amqp', () => frames, 'number')
  await pause(500)
  for (const socket of sockets)
    socket.write(encodeMethod(1, 'basic.nack', { multiple: true, requeue: true }))
  await pause(3000)
  return `${what} that 40 consumers of a quorum queue give back at one moment`
}

/** `isBacklog`: the messages are there before their consumers. */
export const bodiesToQueues =
  (isBacklog: boolean): Attack =>
  async (target) => {
    const message = (text: string): Buffer =>
      encodePublish(1, { exchange: 'amq.fanout' }, Buffer.from(text.padStart(50_000)))
    const messages = [...times(19, () => message('')), message('the end')]
    await sendAsUser(target, [...fanOutTo(300), ...(isBacklog ? messages : [])])
    const sockets = await converseMany(
      300,
      target,
      'amqp',
      () => [...amqp091.login, declare('ready')],
      'ready',
    )
    const consumed = sockets.map((socket, i) =>
      converseOn(socket, [encodeMethod(1, 'basic.consume', { queue: `q${i}` })], 'the end'),
    )
    if (!isBacklog) await pause(1000).then(() => sendAsUser(target, messages))
    await Promise.all(consumed)
    return `20 ${isBacklog ? 'waiting' : 'new'} messages of 50 KB to each of 300 consumers`
  }
