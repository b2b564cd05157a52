import { describe, expect, test } from 'vitest'
import { Outcome, Record } from '../../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import { textField } from '../../../../shared/message/value.ts'
import { makeEntry } from '../../../shared/bus/fake-shard.ts'
import { StompRig } from './session-rig.ts'

const entry = makeEntry('\0\x01k', '\0\0', Buffer.from('x'))

function send(body: string, more = ''): string {
  return `SEND\ndestination:/queue/q\n${more}\n${body}\0\n`
}

describe('a subscription', () => {
  test.each([
    ['may not have more than 512 bytes', `id:${'ä'.repeat(257)}`],
    ['Processing error', `id:s\nx-stream-filter:${','.repeat(10_000)}`],
  ])('is refused if a header would be multiplied: %s', (reason, headers) => {
    const rig = new StompRig().login()
    rig.write(`SUBSCRIBE\n${headers}\ndestination:/amq/queue/q\n\n\0`)
    expect(rig.text()).toContain(reason)
    expect(rig.askedOf('consume')).toEqual([])
  })

  test('gets the right headers when large and small ones take turns', () => {
    const rig = new StompRig().login()
    rig.write('SUBSCRIBE\nid:s\ndestination:/amq/queue/q\n\n\0')
    const values = ['a', 'b'.repeat(5000), 'a', 'c'.repeat(5000), 'b'.repeat(5000)]
    for (const [id, value] of values.entries()) {
      const props = Buffer.from(encodeProperties({ headers: [['h', textField(value)]] }))
      rig.deliver(Number(rig.askedOf('consume')[0]?.['consumer']), id, {
        ...entry,
        props: props.toString('latin1'),
      })
    }
    rig.drain()
    expect(rig.text().match(/(?<=^h:).*/gm)).toEqual(values)
  })

  test('with ack:client settles a range by one record', () => {
    const rig = new StompRig().login()
    rig.write('SUBSCRIBE\nid:s\ndestination:/amq/queue/q\nack:client\n\n\0')
    const slot = Number(rig.askedOf('consume')[0]?.['consumer'])
    for (let id = 0; id < 5; id++) rig.deliver(slot, id, entry)
    rig.drain()
    const ids = [...rig.text().matchAll(/^ack:(.*)$/gm)].map(([, id = '']) => id)
    rig.write(`ACK\nid:${ids[3]}\n\n\0NACK\nid:${ids[4]}\nrequeue:false\n\n\0`)
    const settled = rig.ofType(Record.settle).map((fields) => fields.slice(1))
    expect(settled).toEqual([
      [3, Outcome.complete, 1],
      [4, Outcome.discard, 1],
    ])
  })

  test('is made behind what was sent before, wherever that goes', () => {
    const rig = new StompRig({ shards: 3 })
    rig.login()
    rig.answers.set('fence', () => undefined)
    rig.write(`${send('x')}SUBSCRIBE\nid:s\ndestination:/topic/t\n\n\0`)
    expect(rig.bodies()).toEqual(['x'])
    expect(rig.askedOf('queueDeclare')).toEqual([])
    rig.answer('fence', {})
    expect(rig.askedOf('queueDeclare')).toHaveLength(1)
    expect(rig.askedOf('consume')).toHaveLength(1)
  })
})

describe('a SEND', () => {
  test('like the one before is the same message', () => {
    const rig = new StompRig().login()
    rig.write(send('a', 'foo:bar\n') + send('b', 'foo:bar\n') + send('c', 'foo:baz\n'))
    const [a, b, c] = rig.published()
    expect(b).toEqual({ ...a, body: Buffer.from('b') })
    expect(c?.props).not.toBe(a?.props)
  })

  test('with a receipt is answered by its confirm, one without is not confirmed', () => {
    const rig = new StompRig().login()
    rig.write(send('a') + send('b', 'receipt:one\n') + send('c') + send('d', 'receipt:two\n'))
    expect(rig.text()).toBe('')
    const [channel = 0] = rig.ofType(Record.publish)[0] ?? []
    rig.shards[0]?.writeWords(Record.confirm, [channel, 1, 0])
    rig.drain()
    expect(rig.text()).toBe('RECEIPT\nreceipt-id:one\n\n\0\n')
    rig.shards[0]?.writeWords(Record.confirm, [channel, 1, 1])
    rig.drain()
    expect(rig.text()).toMatch(/^ERROR\nmessage:Message rejected\n(.*\n)*receipt-id:two\n/)
    expect(rig.ended).toBe(false)
  })

  test('that a shard refuses ends the connection with its text', () => {
    const rig = new StompRig().login()
    rig.write(send('a'))
    const [channel = 0] = rig.ofType(Record.publish)[0] ?? []
    const error = { scope: 'channel', code: 403, text: 'ACCESS_REFUSED - no' }
    rig.shards[0]?.event({ event: 'channelError', channel, error })
    rig.drain()
    expect(rig.text()).toMatch(/^ERROR\nmessage:access_refused\n(.*\n)*\nno\0\n$/)
    expect(rig.ended).toBe(true)
  })
})

test.each([
  [[1, 0, 0], /^RECEIPT\nreceipt-id:done\n/],
  [[0, 1, 0], /^ERROR\n(.*\n)*receipt-id:done\n/],
])('a COMMIT is answered by the confirms of its own messages (nacks: %j)', (nacks, answer) => {
  const rig = new StompRig().login()
  rig.write(`${send('earlier', 'receipt:one\n')}BEGIN\ntransaction:t\n\n\0`)
  rig.write(`${send('a', 'transaction:t\n').repeat(2)}COMMIT\ntransaction:t\nreceipt:done\n\n\0`)
  const [channel = 0] = rig.ofType(Record.publish)[0] ?? []
  for (const nack of nacks) {
    expect(rig.text()).not.toContain('done')
    rig.shards[0]?.writeWords(Record.confirm, [channel, 1, nack])
    rig.drain()
  }
  expect(rig.text()).toMatch(answer)
})

describe('a DISCONNECT', () => {
  test('is answered when the receipts before it are out, though the client has closed its side', () => {
    const rig = new StompRig().login()
    rig.write(`${send('a', 'receipt:one\n')}DISCONNECT\nreceipt:bye\n\n\0`)
    expect(rig.text()).toBe('')
    expect(rig.askedOf('closeConnection')).toEqual([])
    // The host ends a connection that its client has closed, unless the session is at something.
    expect(rig.session.blocked).toBe(true)
    const [channel = 0] = rig.ofType(Record.publish)[0] ?? []
    rig.shards[0]?.writeWords(Record.confirm, [channel, 1, 0])
    rig.drain()
    rig.settle()
    expect(rig.text()).toBe('RECEIPT\nreceipt-id:one\n\n\0\nRECEIPT\nreceipt-id:bye\n\n\0\n')
    expect(rig.ended).toBe(true)
  })
})

test('the last ACK after an UNSUBSCRIBE outlasts a full ring', () => {
  const rig = new StompRig().login()
  rig.write('SUBSCRIBE\nid:1\ndestination:/queue/q\nack:client\n\n\0')
  rig.deliver(Number(rig.askedOf('consume')[0]?.['consumer']), 1, entry)
  rig.drain()
  const id = /\nack:(.*)/.exec(rig.text())?.[1]
  rig.write('UNSUBSCRIBE\nid:1\n\n\0')
  rig.fill()
  rig.write(`ACK\nid:${id}\n\n\0`)
  expect(rig.ofType(Record.settle)).toHaveLength(1)
  expect(rig.askedOf('closeChannel')).toHaveLength(1)
})

test('a SEND with the head of the one before may not be larger than the limit', () => {
  const rig = new StompRig({ settings: { max_message_size: 100 } }).login()
  rig.write(send('small') + send('x'.repeat(101)))
  expect([rig.bodies(), rig.text()]).toEqual([['small'], expect.stringContaining('ERROR')])
})
