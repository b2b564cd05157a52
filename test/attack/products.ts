// Attacks of a user who keeps to every limit, but makes the broker multiply two of them: headers times consumers,
// headers times bindings, patterns times queues, and keys times keys.

import assert from 'node:assert'
import type { AmqpValue, Described } from '../../shared/amqp10/value.ts'
import { list, NULL, ulong, utf8 } from '../../shared/amqp10/value.ts'
import { hashBytes, hashText } from '../../shared/placement.ts'
import { amqp10, fromStream } from '../fuzz/seeds/amqp10.ts'
import { declarations } from '../fuzz/seeds/amqp091.ts'
import { stomp } from '../fuzz/seeds/stomp.ts'
import { frameBytes } from '../support/amqp10-peer.ts'
import { collidingKeys } from '../support/colliding-keys.ts'
import { pause } from '../support/wait.ts'
import { bind, converse, declare, numbered, publish, sendAsUser, times } from './conversations.ts'
import { paced } from './requests.ts'
import type { Attack, Target } from './target.ts'

async function subscribeMany(target: Target): Promise<void> {
  const frame = Buffer.from('SUBSCRIBE\nid:1\ndestination:/topic/t\nreceipt:r\n\n\0')
  await paced(300, 300, () => converse(target, 'stomp', [...stomp.login, frame], 'RECEIPT'))
}

export const bodiesToMany: Attack = async (target) => {
  await subscribeMany(target)
  const message = Buffer.from(`SEND\ndestination:/topic/t\nreceipt:r\n\n${'a'.repeat(1_000_000)}\0`)
  await paced(3, 1, () => converse(target, 'stomp', [...stomp.login, message], 'RECEIPT'))
  await pause(2000)
  return '3 messages of 1 MB to 300 STOMP subscribers'
}

export const headersToMany: Attack = async (target) => {
  await subscribeMany(target)
  await sendAsUser(
    target,
    times(3, (i) => publish('amq.topic', 't', numbered(8000, i))),
  )
  await pause(2000)
  return '3 messages with 8000 headers to 300 STOMP subscribers'
}

export const headersAgainstBindings: Attack = async (target) => {
  const distinct = publish('amq.headers', '', numbered(8000, 1)).toString('latin1')
  await sendAsUser(target, [
    declare('q'),
    ...times(5000, (i) => bind('amq.headers', `${i}`, { same: 1 })),
    ...times(1000, (i) => bind('amq.headers', '', { table: { i } })),
    Buffer.from(distinct.replaceAll(/k\w{3}/g, 'same'), 'latin1'),
    publish('amq.headers', '', { table: numbered(8000, 1) }),
  ])
  return 'a header that is repeated 8000 times against 5000 bindings, and a table of 8000 fields against 1000'
}

const longName = (): string => times(250, () => (Math.random() < 0.5 ? 'a' : 'b')).join('')
/** With those names, this takes about the most that a pattern may. */
const costlyPattern = '(?:[ab]?){100}a[ab]{40}[cd]'

const putPolicy = ({ api }: Target, name: string, pattern: string) =>
  api.put(`/policies/%2F/${name}`, { pattern, definition: { 'max-length': 1 } })

export const costlyPolicy: Attack = async (target) => {
  await sendAsUser(
    target,
    times(1000, () => declare(longName())),
  )
  assert.equal((await putPolicy(target, 'costly', costlyPattern)).status, 400)
  let count = 0
  while ((await putPolicy(target, `p${count}`, '[ab]{20}[cd]')).status === 201) assert(++count < 10)
  return `a costly pattern for 1000 long names, which is refused, and ${count} that use up the budget`
}

export const policiesOnMany: Attack = async (target) => {
  const put = (name: string, pattern: string) => putPolicy(target, name, pattern)
  await sendAsUser(
    target,
    times(2000, (i) => declare(i < 30 ? longName() : `orders.${i}.eu`)),
  )
  for (let i = 0; i < 100; i++) assert.equal((await put(`p${i}`, `s\\.${i}\\.\\w+$`)).status, 201)
  assert.equal((await put('evil', costlyPattern)).status, 201)
  assert((await put('evil', '(a?b?){1000}a[ab]{200}[cd]')).status < 500)
  return '100 policies for 2000 queues, and two with costly patterns for 30 long names'
}

export const hashCollisions: Attack = async (target) => {
  const keys = collidingKeys(14, hashText(''), (hash, block) => hashBytes(block, 0, 8, hash))
  await sendAsUser(target, [declare('q'), ...keys.map((key) => bind('amq.direct', key))])
  return `${keys.length} binding keys with the same FNV hash`
}

/** Thomas Wang's hash, which V8 uses without a seed for the small integers in a Map. */
function integerHash(value: number): number {
  let hash = ~value + (value << 15)
  hash = Math.imul(hash ^ (hash >>> 12), 5)
  hash = Math.imul(hash ^ (hash >>> 4), 2057)
  return hash ^ (hash >>> 16)
}

export const numberCollisions: Attack = async (target) => {
  let value = 0
  const nextValue = (): number => {
    do value++
    while ((integerHash(value) & 0x7fff) !== 0)
    return value
  }
  const bindings = times(8, () => {
    const fields = Object.keys(numbered(8000, 1)).map((key) => [key, nextValue()])
    const frame = bind('amq.headers', '', { 'x-match': 'any', ...Object.fromEntries(fields) })
    return Buffer.from(frame.toString('latin1').replaceAll(/k\w{3}I/g, 'sameI'), 'latin1')
  })
  await sendAsUser(target, [declare('q'), ...bindings])
  return '8 bindings that each repeat a header with 8000 integers of the same hash'
}

export const costlyFilters: Attack = async (target) => {
  const message = publish('', 's', { s: 'a'.repeat(2000) })
  await sendAsUser(target, [...declarations, ...times(1000, () => message)])
  const sql = times(40, () => `s LIKE '%${'a'.repeat(80)}_b%'`).join(' OR ')
  const reading = fromStream({ 'amqp:sql-filter': utf8(sql) }, 1000)
  target.dial('amqp').write(Buffer.concat([...amqp10.login, ...reading]))
  await pause(5000)
  return 'an SQL filter with 40 times LIKE on a stream of 1000 messages that nearly match'
}

export const growingFrames: Attack = async (target) => {
  await sendAsUser(target, [declare('q'), ...times(1000, () => publish('', 'q'))])
  const nulls: AmqpValue = { type: 'array', element: 0x40, value: new Array(16_000).fill(NULL) }
  const state: Described = { type: 'described', descriptor: ulong(0x24), value: list([nulls]) }
  const disposition = frameBytes(0, 0, 'disposition', { role: true, first: 0, state })
  await target.exchange('amqp', Buffer.concat([...amqp10.login, ...times(500, () => disposition)]))
  for (const frame of [
    `SUBSCRIBE\nid:${'a'.repeat(500_000)}\ndestination:/amq/queue/q\n\n\0`,
    `SEND\ndestination:/topic/t\nexpiration:${'1'.repeat(3_000_000)}\n\n\0`,
  ]) {
    target
      .dial('stomp')
      .pause()
      .write(Buffer.concat([...stomp.login, Buffer.from(frame)]))
    await pause(1000)
  }
  return '500 AMQP 1.0 frames of 16,000 nulls; a STOMP id of 500 KB for 1000 messages; an expiration of 3 million digits'
}
