// Single situations of a member, on the streams and in the time of the simulator.

import { expect, test, vi } from 'vitest'
import { Member } from '../../../core/cluster/rules/member.ts'
import { buildBlock, feedStart, restoredEpoch } from '../../../core/store/format/feed-record.ts'
import { Random } from '../random.ts'
import { MemoryFeeds, salt } from './memory-feed.ts'
import { MemoryLog } from './memory-log.ts'
import { SimProcess, VirtualTime } from './virtual-time.ts'

function startMember(
  log = new MemoryLog(() => {}),
  time = new VirtualTime(),
  feeds = new MemoryFeeds(time, new Random(1)),
) {
  const process = new SimProcess(time)
  feeds.faults = 0
  const parts = {
    number: 1,
    members: () => [1, 2, 3],
    feed: feeds.of(1, process),
    log,
    syncsPerPurge: 1,
    salt,
    pause: (ms: number) => process.pause(ms),
    random: () => 1,
    onLead: vi.fn(),
    onDeposed: vi.fn(),
    onCommitted: vi.fn(),
    onLeftBehind: vi.fn(),
    onFeedLost: vi.fn(),
  }
  return { ...parts, time, feeds, member: new Member(parts) }
}

test.each(['idle', 'silent'])(
  'a follower catches up without pauses while the other stream is %s',
  async (other) => {
    const { time, feeds, feed, member, log } = startMember()
    if (other === 'silent')
      for (const stream of feed.streams.slice(1)) stream.read = () => new Promise(() => {})
    let id = feedStart
    for (let count = 0; count < 320; count++) {
      const after = count % 160 === 0 ? id : undefined
      id = after ? { epoch: id.epoch + 66, number: 1 } : { ...id, number: id.number + 1 }
      feeds.streams[0]?.append(buildBlock(salt, { id, seen: [count, 0], after }, []).bytes, count)
    }
    member.onNotice({ about: 'committed', id })
    // It takes 4 ms to read 16 records.
    await time.pass(100)
    expect(log.blocks.length).toBe(320)
  },
)

test.each([
  { epoch: 66, seen: [500, 3], leads: false },
  { epoch: 66, seen: [0, 1], leads: false },
  { epoch: restoredEpoch, seen: [0, 0], leads: true },
])(
  'only a member that has read nothing leads on empty streams ($seen)',
  async ({ epoch, seen, leads }) => {
    const log = new MemoryLog(() => {})
    log.write(buildBlock(salt, { id: { epoch, number: 7 }, seen, after: undefined }, []))
    const { time, member, onLead, onFeedLost } = startMember(log)
    void member.lead()
    await time.pass(100)
    expect(onLead).toHaveBeenCalledTimes(leads ? 1 : 0)
    expect(onFeedLost.mock.calls.length === 0).toBe(leads)
  },
)

test('the fences of earlier starts do not hide that the streams were lost', async () => {
  const log = new MemoryLog(() => {})
  log.write(buildBlock(salt, { id: { epoch: 66, number: 3 }, seen: [3, 1], after: undefined }, []))
  const { time, feeds } = startMember()
  for (let starts = 0; starts < 6; starts++) {
    const { member, onLead, onFeedLost } = startMember(log, time, feeds)
    void member.lead()
    await time.pass(100)
    expect(onLead).not.toHaveBeenCalled()
    expect(onFeedLost).toHaveBeenCalled()
    member.stop()
  }
})

test('a leader does not commit a block behind a fence that was purged', async () => {
  const { time, feeds, feed, member, onLead, onCommitted, onDeposed } = startMember()
  void member.lead()
  await time.pass(100)
  const [stream, stored] = [feed.streams[0], feeds.streams[0]]
  if (stream === undefined || stored === undefined) throw new Error('there is no stream')
  // The block is behind a record that its leader has never seen, and which is gone by the time it asks.
  stream.append = async (bytes) => {
    for (const record of [new Uint8Array(), bytes]) stored.append(record, undefined)
    stored.purge(stored.last)
    return { outcome: 'refused', last: stored.last }
  }
  onLead.mock.calls[0]?.[0].add(Int32Array.of(1 << 8))
  await time.pass(1000)
  expect(onCommitted).not.toHaveBeenCalled()
  expect(onDeposed).toHaveBeenCalledOnce()
})

test('a purge is repeated until it is done', async () => {
  const { time, feed, member } = startMember()
  const purge = vi.fn().mockResolvedValueOnce(false).mockResolvedValue(true)
  for (const stream of feed.streams.slice(0, 1)) stream.purge = purge
  void member.lead()
  await time.pass(100)
  for (const other of [2, 3]) member.onNotice({ about: 'synced', member: other, seen: [1, 1] })
  await time.pass(2000)
  expect(purge).toHaveBeenCalledTimes(2)
})
