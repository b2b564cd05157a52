import { describe, expect, test } from 'vitest'
import { BusChannel } from '../../../gateways/bus/bus-channel.ts'
import { Wait } from '../../../gateways/bus/bus-connection.ts'
import { UnackedTags } from '../../../gateways/bus/unacked-tags.ts'
import { Alarm, fewSlabsBit, NodeWord } from '../../../shared/bus/link.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { Outcome, Record } from '../../../shared/bus/wire.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import { EMPTY_TABLE } from '../../../shared/message/value.ts'
import { BusRig } from './bus-rig.ts'

const events = { onError: (): void => undefined }
const noProperties = Buffer.alloc(2)

/** Publishes to queue `name`; the channel then has its link where that queue lies. */
function publish(channel: BusChannel, name: string, body = 'x'): boolean {
  channel.ingress('', name)
  const names = Buffer.concat([shortstrBytes(''), shortstrBytes(name)])
  const head = Buffer.concat([names, noProperties])
  return channel.publish(0, head, names.length, 0, 2, Buffer.from(body), 0, body.length)
}

/** A queue that lies on `shard`. */
function queueOn(rig: BusRig, shard: number): string {
  for (let i = 0; ; i++) {
    const channel = new BusChannel(rig.bus, events)
    const found = channel.ingress('', `q${i}`).shard
    channel.close(() => undefined)
    rig.settle()
    rig.requests()
    if (found === shard) return `q${i}`
  }
}

function declare(rig: BusRig, channel: BusChannel): void {
  const { slot } = rig.bus
  const op = { op: 'queueDelete', connection: slot, queue: 'a', ifUnused: false, ifEmpty: false }
  channel.request(0, op as never, () => undefined)
}

describe('a request', () => {
  test('goes at once where nothing can be overtaken', () => {
    const rig = new BusRig({ shards: 2 }).open()
    declare(rig, new BusChannel(rig.bus, events))
    rig.settle()
    expect(rig.requests()).toEqual(['queueDelete@0'])
  })

  test('waits for what was published: a shard may have sent it on to another', () => {
    const rig = new BusRig({ shards: 2 }).open()
    const queue = queueOn(rig, 1)
    const channel = new BusChannel(rig.bus, events)
    publish(channel, queue)
    declare(rig, channel)
    declare(rig, channel)
    rig.settle()
    expect(rig.requests()).toEqual(['fence@1', 'queueDelete@0', 'queueDelete@0'])
  })

  test('waits for settlements on other shards, not on its own', () => {
    const rig = new BusRig({ shards: 3 }).open()
    const channel = new BusChannel(rig.bus, events)
    channel.settle(0, 1, Outcome.complete, false)
    channel.settle(2, 1, Outcome.complete, false)
    declare(rig, channel)
    rig.settle()
    expect(rig.requests()).toEqual(['fence@2', 'queueDelete@0'])
  })

  test('that names the channel needs no fence where there is one shard', () => {
    const rig = new BusRig().open()
    const channel = new BusChannel(rig.bus, events)
    publish(channel, 'q')
    channel.get('q', true, { onReply: () => undefined })
    rig.settle()
    publish(channel, 'q')
    declare(rig, channel)
    rig.settle()
    expect(rig.requests()).toEqual(['get@0', 'fence@0', 'queueDelete@0'])
  })

  test('comes behind a publish and a settlement that wait for room', () => {
    const rig = new BusRig().open()
    const channel = new BusChannel(rig.bus, events)
    rig.fill()
    channel.settle(0, 7, Outcome.complete, false)
    publish(channel, 'q')
    declare(rig, channel)
    rig.settle()
    expect(rig.ofType(Record.settle)).toHaveLength(1)
    expect(rig.bodies()).toEqual(['x'])
    expect(rig.requests()).toEqual(['fence@0', 'queueDelete@0'])
  })

  test('of a channel that is closed is nobody’s, and holds nobody up', () => {
    const rig = new BusRig().open()
    const channel = new BusChannel(rig.bus, events)
    rig.answers.set('queueDelete', () => undefined)
    const said: string[] = []
    const op = { op: 'queuePurge', connection: rig.bus.slot, queue: 'q' } as const
    channel.request(0, op, () => said.push('answer'))
    expect(rig.bus.waits).toBe(Wait.channelReply)
    expect(channel.isAwaiting()).toBe(true)
    channel.close(() => said.push('closed'))
    expect(rig.bus.waits).toBe(0)
    rig.settle()
    expect(said).toEqual(['closed'])
  })
})

describe('a channel', () => {
  test('keeps the way of its first publish', () => {
    const rig = new BusRig({ shards: 3 }).open()
    const [first, second] = [queueOn(rig, 2), queueOn(rig, 1)]
    const channel = new BusChannel(rig.bus, events)
    publish(channel, first)
    publish(channel, second)
    rig.settle()
    expect(rig.records.filter(({ entry }) => entry !== undefined).map((r) => r.shard)).toEqual([
      2, 2,
    ])
  })

  test('may have to do with one shard only', () => {
    const rig = new BusRig({ shards: 3 }).open()
    const channel = new BusChannel(rig.bus, events, { shard: 1 })
    channel.close(() => undefined)
    rig.settle()
    expect(rig.requests()).toEqual(['closeChannel@1'])
  })

  test('asks whether there may be one more, where somebody wants to know', () => {
    const rig = new BusRig({ shards: 2 }).open()
    const error = { scope: 'connection', code: 530, text: 'NOT_ALLOWED - too many' }
    rig.answers.set('openChannel', ({ shard }) => (shard === 0 ? { error } : {}))
    const texts: (string | undefined)[] = []
    const options = {
      onOpened: ({ error }: Answer<'openChannel'>) => texts.push(error?.text),
    }
    new BusChannel(rig.bus, events, options)
    expect(rig.bus.waits).toBe(Wait.channelReply)
    rig.settle()
    expect(texts).toEqual(['NOT_ALLOWED - too many'])
  })

  test('gives up what it has not published when it is closed', () => {
    const rig = new BusRig().open()
    const channel = new BusChannel(rig.bus, events)
    rig.fill()
    publish(channel, 'q', 'y'.repeat(5_000_000))
    const used = rig.port.arena.used()
    channel.close(() => undefined)
    rig.settle()
    expect(rig.bodies()).toEqual([])
    // All but the slab that is being written.
    expect(used).toBe(3)
    expect(rig.port.arena.used()).toBe(1)
  })

  test('may tell its client of an alarm and read on', () => {
    const rig = new BusRig().open()
    const { bus } = rig
    let alarms = 0
    const onAlarm = (): void => {
      alarms++
      bus.waits &= ~Wait.alarm
    }
    const channel = new BusChannel(bus, { ...events, onAlarm })
    Atomics.store(rig.port.nodeWords, NodeWord.alarms, Alarm.disk)
    publish(channel, 'q')
    expect(alarms).toBe(1)
    expect(bus.waits).toBe(0)
  })

  test('tells of an alarm that holds back a message which was waiting already', () => {
    const { bus, port } = new BusRig({ isBridged: true }).open()
    let isTold = false
    const onAlarm = (): void => {
      isTold = true
    }
    const channel = new BusChannel(bus, { ...events, onAlarm })
    // The shard does not answer, so the window becomes full.
    while (bus.waits === 0) publish(channel, 'q', 'x'.repeat(100_000))
    bus.resume()
    expect(isTold).toBe(false)
    Atomics.store(port.nodeWords, NodeWord.alarms, Alarm.memory | fewSlabsBit)
    bus.resume()
    expect(isTold).toBe(true)
  })

  test('settles a range by one record for each shard', () => {
    const rig = new BusRig({ shards: 3 }).open()
    const channel = new BusChannel(rig.bus, events)
    const unacked = new UnackedTags()
    for (const [tag, shard, id] of [
      [1, 0, 5],
      [2, 2, 1],
      [3, 0, 6],
      [4, 2, 2],
    ] as const) {
      unacked.add(tag, shard, id, 0)
    }
    expect(channel.settleRange(unacked, 3, Outcome.complete)).toBe(true)
    expect(channel.settleRange(unacked, 3, Outcome.complete)).toBe(false)
    rig.settle()
    const { slot } = channel
    expect(
      rig.records.filter(({ type }) => type === Record.settle).map((r) => [r.shard, ...r.fields]),
    ).toEqual([
      [0, slot, 6, Outcome.complete, 1],
      [2, slot, 1, Outcome.complete, 1],
    ])
  })

  test('puts what a consumer says of a message behind what it has settled before', () => {
    const rig = new BusRig({ shards: 2 }).open()
    const channel = new BusChannel(rig.bus, events)
    channel.modify(1, 3, Outcome.requeue, EMPTY_TABLE)
    declare(rig, channel)
    rig.settle()
    expect(rig.requests()).toEqual(['modify@1', 'fence@1', 'queueDelete@0'])
  })
})
