// Attacks of a user with an account: tens of thousands of bindings and subscriptions.

import { generate } from 'mqtt-packet'
import { password, user } from '../fuzz/input.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import { pause } from '../support/wait.ts'
import {
  bind,
  converse,
  converseMany,
  converseOn,
  declare,
  publish,
  sendAsUser,
  times,
} from './conversations.ts'
import type { Attack, Target } from './target.ts'

const wildcards = (i: number): string =>
  [...i.toString(2).padStart(12, '0')].map((bit) => (bit === '0' ? '*' : 'a')).join('.')
const bindWildcards = (): Buffer[] => times(4096, (i) => bind('amq.topic', `#.${wildcards(i)}.b`))

export const costlyRoutes: Attack = async (target) => {
  const withLongKey = (exchange: string, i: number): Buffer =>
    publish(exchange, `${'a.'.repeat(100)}${i}`, { h: i })
  const frames = [
    declare('q'),
    ...bindWildcards(),
    ...times(20_000, (i) => bind('amq.headers', '', { 'x-match': 'any', [`h${i}`]: null })),
    ...times(300, (i) => withLongKey('amq.topic', i)),
    ...times(5000, (i) => withLongKey('amq.headers', i)),
  ]
  await sendAsUser(target, frames)
  return '300 keys of 100 words against 4096 bindings with 13 wildcards; 5000 messages against 20,000 bindings of headers'
}

export const costlyDelayedRoute: Attack = async (target) => {
  const delaying = { exchange: 'later', type: 'fanout', arguments: { 'x-delayed-exchange': true } }
  const keys = times(250, (i) => `${'a.'.repeat(120)}${i}`)
  await sendAsUser(target, [
    declare('q'),
    ...bindWildcards(),
    encodeMethod(1, 'exchange.declare', delaying),
    encodeMethod(1, 'exchange.bind', { source: 'later', destination: 'amq.topic' }),
    publish('later', '', { 'x-delay': 100, CC: keys }),
  ])
  await pause(3000)
  return 'a delayed message with 250 keys of 120 words against 4096 bindings with 13 wildcards'
}

export const subscribeTo = (filters: readonly string[]): Buffer =>
  generate({
    cmd: 'subscribe',
    messageId: 1,
    subscriptions: filters.map((topic) => ({ topic, qos: 0 })),
  })

export const connectAs = (clientId: string, clean = true): Buffer =>
  generate({ cmd: 'connect', clientId, clean, username: user, password: Buffer.from(password) })
export const ping: Buffer = generate({ cmd: 'pingreq' })
export const pong = '\xd0\0'

/** Sends the packets in a clean session, which waits for no disk, and leaves when they are answered. */
export async function visit(target: Target, ...packets: Buffer[]): Promise<void> {
  const socket = await converse(target, 'mqtt', [connectAs('c'), ...packets, ping], pong)
  socket.destroy()
  // The broker removes the subscriptions meanwhile.
  await pause(2000)
}

export const deepFilters: Attack = async (target) => {
  await visit(target, subscribeTo(times(2000, (i) => `${i}${'/a'.repeat(999)}`)))
  return 'one packet with 2000 MQTT filters of 1000 levels'
}

const retain = (topic: string, payload: string): Buffer =>
  generate({ cmd: 'publish', topic, payload, qos: 0, dup: false, retain: true })

/** Subscribes with 500 clients at one moment, and waits until each has got `last`. */
async function subscribeTogether(target: Target, last: string): Promise<void> {
  const sockets = await converseMany(500, target, 'mqtt', (i) => [connectAs(`c${i}`), ping], pong)
  await Promise.all(sockets.map((socket) => converseOn(socket, [subscribeTo(['#'])], last)))
}

export const largeRetained: Attack = async (target) => {
  await visit(target, retain('firmware', 'the end'.padStart(2e6)))
  await subscribeTogether(target, 'the end')
  return '500 MQTT clients that subscribe to a retained message of 2 MB at one moment'
}

export const retainedToMany: Attack = async (target) => {
  await visit(target, ...times(2000, (i) => retain(`lamp/${1000 + i}`, 'on')))
  await subscribeTogether(target, 'lamp/2999')
  return '500 MQTT clients that subscribe to 2000 retained messages at one moment'
}

export const manyFilters: Attack = async (target) => {
  const filters = times(50_000, (i) => `a/${i}/#`)
  const unsubscribe = generate({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: filters })
  await visit(target, subscribeTo(filters), unsubscribe, subscribeTo(filters))
  return 'packets with 50,000 MQTT filters: subscribe, unsubscribe, subscribe and leave'
}

export const wideRoutes: Attack = async (target) => {
  const queues = times(3000, (i) => [
    encodeMethod(1, 'queue.declare', { queue: `q${i}`, arguments: { 'x-max-length': 1 } }),
    encodeMethod(1, 'queue.bind', { queue: `q${i}`, exchange: 'amq.topic', routingKey: 'order.*' }),
  ])
  const messages = times(10_000, (i) =>
    encodePublish(1, { exchange: 'amq.topic', routingKey: `order.${i}` }, Buffer.of()),
  )
  await sendAsUser(target, [...queues.flat(), ...messages])
  return '10,000 messages with different keys to the same 3000 queues'
}
