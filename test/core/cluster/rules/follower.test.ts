import { expect, test } from 'vitest'
import type { Feed } from '../../../../core/cluster/rules/feed.ts'
import { Follower } from '../../../../core/cluster/rules/follower.ts'
import type { FeedBlock } from '../../../../core/store/format/feed-record.ts'

/** A member has missed so many blocks of a leader, and then hears of the next leader. */
async function catchUp(
  missed: number,
  isCandidate = false,
): Promise<{ outcome: string; reads: number }> {
  const bytes = new Uint8Array(64)
  const blockAt = (sequence: number) =>
    ({
      kind: 'block',
      id: sequence > missed ? { epoch: 130, number: 1 } : { epoch: 65, number: sequence + 1 },
      after: sequence > missed ? { epoch: 65, number: missed + 1 } : undefined,
      seen: [sequence - 1],
      bytes,
    }) as Partial<FeedBlock> as FeedBlock
  let reads = 0
  const read = async (sequence: number) => {
    reads++
    return sequence > missed + 1 ? undefined : { sequence, record: blockAt(sequence) }
  }
  const log = {
    id: { epoch: 65, number: 1 },
    seen: [0],
    write: ({ id }: FeedBlock) => void Object.assign(log, { id }),
  }
  const { promise, resolve } = Promise.withResolvers<string>()
  new Follower({
    feed: { streams: [{ read }] } as unknown as Feed,
    log,
    pause: () => new Promise(() => {}),
    isCandidate: () => isCandidate,
    onRead() {},
    onWritten: ({ epoch }) => epoch === 130 && resolve('caught up'),
    onLeftBehind: () => resolve('left behind'),
  }).onCommitted({ epoch: 130, number: 1 })
  return { outcome: await promise, reads }
}

test('a member that has missed the end of an epoch reads it from the feed', async () => {
  expect((await catchUp(10_000)).outcome).toBe('caught up')
})

test('if that takes too much memory, it stops reading and asks for a copy', async () => {
  const { outcome, reads } = await catchUp(400_000)
  expect(outcome).toBe('left behind')
  expect(reads).toBeLessThan(260_000)
})

test('one that takes the lead reads on, since there is no leader to copy from', async () => {
  expect((await catchUp(251_000, true)).outcome).toBe('caught up')
})
