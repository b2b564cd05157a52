// Two journals with a link between them, and a scripted shard behind each.

import { expect, test } from 'vitest'
import { recordOf, wordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import { PeerJournal } from '../../../../core/cluster/failover/peer-journal.ts'
import { EntryFlag, Judged, Record } from '../../../../shared/bus/wire.ts'
import type { Item } from './journal-rig.ts'
import { itemsOf, send, withEntry } from './journal-rig.ts'

const names = new Map(Object.entries(Record).map(([name, type]) => [type as number, name]))

class Side {
  readonly journal: PeerJournal
  private requests: number[] = []

  constructor(shard: number, peer: number) {
    this.journal = new PeerJournal(shard, peer)
  }

  forward(body: string, flags = 0): void {
    send(this.journal.fromShard, 0, withEntry(Record.forward, [1, flags, 0], body))
  }

  say(type: number, ...fields: number[]): void {
    if (type === Record.ask) send(this.journal.fromShard, 0, withEntry(type, [...fields, 1], ''))
    else send(this.journal.fromShard, 0, { record: recordOf(type, fields) })
  }

  ask(request: number, said: object): void {
    send(this.journal.fromShard, Record.control, { request, said })
  }

  /** Answers the requests that `got` has returned last. */
  reply(said: object = {}): void {
    for (const request of this.requests)
      send(this.journal.fromShard, Record.reply, { request, said })
  }

  /** What its shard has been sent since the last call, in short. */
  got(): string[] {
    const items = itemsOf(this.journal.toShard)
    this.requests = items.flatMap(({ request }) => request ?? [])
    return items.map(describe)
  }
}

function describe({ record, request, said = {} }: Item): string {
  if (record === undefined)
    return 'peer' in said
      ? String(said.peer)
      : `reply ${request}${'reply' in said ? ' failed' : ''}`
  const name = names.get(record[0] as number)
  if (name === 'forward') return record.subarray(46).toString()
  return `${name} ${wordOf(record, 1)}${name === 'ask' ? '' : ` ${wordOf(record, 2)}`}`
}

/** Gives both a new link. The result carries what they have written over it. */
function connect(...sides: [Side, Side]): () => void {
  const readers = sides.map(({ journal }) => {
    journal.detach()
    return journal.attach()
  })
  return () => {
    for (const from of [0, 1, 0])
      readers[1 - from]?.push(Buffer.concat(sides[from]?.journal.toPeer.take() ?? []))
  }
}

test('the next leader gets what was not answered, and a fence stays behind it', () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  const toOld = connect(here, old)
  for (const body of ['a', 'b']) here.forward(body)
  here.ask(5, { peer: 'fence' })
  toOld()
  old.say(Record.forwarded, 1, 0)
  toOld()
  here.journal.detach()
  here.forward('c')
  const toNext = connect(here, next)
  toNext()
  expect(next.got()).toEqual(['b', 'fence', 'c'])
  next.say(Record.forwarded, 2, 0)
  next.reply()
  toNext()
  expect(here.got()).toEqual(['forwarded 1 0', 'forwarded 2 0', 'reply 5'])
})

test('answers for an earlier leader confirm nothing to the next one', () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  const toOld = connect(here, old)
  for (const body of ['a', 'b']) old.forward(body)
  old.ask(5, { peer: 'fence' })
  toOld()
  here.got()
  const toNext = connect(here, next)
  for (const body of ['c', 'd']) next.forward(body)
  next.ask(5, { peer: 'fence' })
  toNext()
  here.reply()
  here.say(Record.forwarded, 3, 0)
  toNext()
  expect(next.got()).toEqual(['forwarded 1 0'])
})

test('messages of QoS 2 are refused instead of repeated, after their publishers have been warned', () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  connect(here, old)
  here.forward('a')
  here.forward('once', EntryFlag.once)
  here.forward('b')
  here.journal.detach()
  expect(here.got()).toEqual(['outcomeUnknown'])
  // Its publisher may have been idle at that warning, and then needs another.
  here.forward('would overtake', EntryFlag.once)
  const toNext = connect(here, next)
  here.forward('before the shard has heard that', EntryFlag.once)
  expect(here.got()).toEqual(['outcomeUnknown'])
  here.reply()
  here.forward('later', EntryFlag.once)
  toNext()
  expect(next.got()).toEqual(['a', 'b', 'later'])
  next.say(Record.forwarded, 3, 0)
  toNext()
  const [taken, refused] = ['forwarded 1 0', 'forwarded 1 1']
  expect(here.got()).toEqual([taken, refused, taken, 'forwarded 2 1', taken])
})

test("an operator's command that was under way fails instead of running twice", () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  connect(here, old)
  here.ask(5, { peer: 'command' })
  here.journal.detach()
  here.ask(6, { peer: 'command' })
  connect(here, next)()
  expect([here.got(), next.got()]).toEqual([['reply 5 failed'], ['command']])
})

test('a deduplicating exchange forgets the ids whose messages a dead leader was dispatching', () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  const toOld = connect(here, old)
  for (const question of [7, 8]) old.say(Record.ask, question)
  toOld()
  here.say(Record.judged, 1, Judged.first)
  const toNext = connect(here, next)
  here.say(Record.judged, 2, Judged.first)
  next.say(Record.ask, 7)
  toNext()
  here.say(Record.judged, 3, Judged.first)
  toNext()
  next.say(Record.firstEnded, 7, 0)
  toNext()
  expect(next.got()).toEqual([`judged 7 ${Judged.first}`])
  expect(here.got().slice(2)).toEqual([
    'firstEnded 1 1',
    'firstEnded 2 1',
    'ask 3',
    'firstEnded 3 0',
  ])
})

test('a registry says what is declared only when it has read all of it, and before anything else', () => {
  const [registry, other] = [new Side(0, 1), new Side(1, 0)]
  const carry = connect(registry, other)
  other.forward('early')
  registry.ask(1, { peer: 'apply' })
  carry()
  expect([registry.got(), other.got()]).toEqual([['reply 1'], ['digestTopology']])
  other.reply({ peer: 'describeTopology' })
  carry()
  expect(registry.got()).toEqual([])
  registry.ask(2, { peer: 'recover' })
  registry.ask(3, { peer: 'apply' })
  expect(registry.got()).toEqual(['describeTopology'])
  registry.reply({ peer: 'catchUp' })
  registry.ask(4, { peer: 'apply' })
  carry()
  expect([registry.got(), other.got()]).toEqual([['early'], ['catchUp']])
  other.reply()
  carry()
  expect([registry.got(), other.got()]).toEqual([['reply 2', 'reply 3'], ['apply']])
})

test('a registry uses only the digests of the shard on its latest link', () => {
  const [registry, old, next] = [new Side(0, 1), new Side(1, 0), new Side(1, 0)]
  const toOld = connect(registry, old)
  old.got()
  old.reply({ peer: 'describeTopology', queueDigests: ['old'] })
  toOld()
  const toNext = connect(registry, next)
  registry.ask(1, { peer: 'recover' })
  expect([registry.got(), next.got(), next.journal.awaitsShard]).toEqual([
    [],
    ['digestTopology'],
    true,
  ])
  next.reply({ peer: 'describeTopology', queueDigests: ['next'] })
  toNext()
  expect(itemsOf(registry.journal.toShard)).toMatchObject([{ said: { queueDigests: ['next'] } }])
})

test('a leader that hands over has answered all that it has got, so nothing arrives twice', () => {
  const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
  const toOld = connect(here, old)
  here.forward('a')
  old.journal.leave()
  expect(old.journal.isQuiet).toBe(false)
  toOld()
  here.forward('b')
  toOld()
  expect([old.got(), old.journal.isQuiet]).toEqual([['a'], false])
  old.say(Record.forwarded, 1, 0)
  toOld()
  expect(old.journal.isQuiet).toBe(true)
  connect(here, next)()
  expect(next.got()).toEqual(['b'])
})

test('messages and declarations that were held keep their order', () => {
  const [registry, other] = [new Side(0, 1), new Side(1, 0)]
  const carry = connect(registry, other)
  other.got()
  other.reply({ peer: 'describeTopology' })
  carry()
  registry.ask(1, { peer: 'recover' })
  registry.got()
  registry.reply({ peer: 'catchUp' })
  registry.ask(2, { peer: 'apply' })
  registry.forward('to the new queue')
  registry.ask(3, { peer: 'apply' })
  registry.say(Record.ask, 7)
  carry()
  expect(other.got()).toEqual(['catchUp'])
  other.reply()
  carry()
  expect(other.got()).toEqual(['apply', 'to the new queue', 'apply', 'ask 5'])
})

test('a repeated question is not judged while its earlier copy holds the id', () => {
  const [here, owner] = [new Side(1, 2), new Side(2, 1)]
  const carry = connect(here, owner)
  for (const question of [7, 8]) here.say(Record.ask, question)
  carry()
  for (let i = 0; i < 2; i++) connect(here, owner)()
  owner.say(Record.judged, 1, Judged.openDuplicate)
  owner.say(Record.judged, 1, Judged.firstIsSafe)
  owner.say(Record.judged, 2, Judged.first)
  expect(owner.got()).toEqual(['ask 1', 'ask 2', 'firstEnded 2 1', 'ask 5', 'ask 6'])
})

test.each(['before', 'after'])(
  'the next leader learns the id of a message that is safe %s it answers',
  (when) => {
    const [here, old, next] = [new Side(1, 2), new Side(2, 1), new Side(2, 1)]
    const toOld = connect(here, old)
    for (const question of [6, 7, 8, 9]) here.say(Record.ask, question)
    toOld()
    for (const number of [1, 2, 3, 4]) old.say(Record.judged, number, Judged.first)
    old.journal.leave()
    toOld()
    here.got()
    here.say(Record.firstEnded, 6, 0)
    here.journal.detach()
    here.say(Record.firstEnded, 9, 1)
    if (when === 'before') here.say(Record.firstEnded, 7, 0)
    const toNext = connect(here, next)
    toNext()
    next.say(Record.judged, 1, Judged.first)
    next.say(Record.judged, 2, Judged.openDuplicate)
    next.say(Record.judged, 2, Judged.firstIsSafe)
    toNext()
    if (when === 'after') here.say(Record.firstEnded, 7, 0)
    here.say(Record.firstEnded, 8, 0)
    toNext()
    connect(here, next)()
    expect([here.got(), next.got()]).toEqual([[], ['ask 1', 'ask 2', 'firstEnded 1 0']])
  },
)
