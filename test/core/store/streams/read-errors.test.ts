// Readers of a stream on a disk that refuses one call: they wait, and then give each message once.

import { afterEach, expect, test, vi } from 'vitest'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { ReaderReply, ReaderRequest } from '../../../../core/store/streams/stream-reader-wire.ts'
import { StreamReaders } from '../../../../core/store/streams/stream-readers.ts'
import { StreamWriter } from '../../../../core/store/streams/stream-writer.ts'
import { Key, OffsetType } from '../../../../gateways/stream/codec/commands.ts'
import { Arena, createArena } from '../../../../shared/bus/arena.ts'
import { pack } from '../../../../shared/bus/control.ts'
import { createDoorbell, Doorbell } from '../../../../shared/bus/doorbell.ts'
import { Lane } from '../../../../shared/bus/lane.ts'
import { createRing, RingReader, RingWriter } from '../../../../shared/bus/ring.ts'
import type { StreamEnd } from '../../../../shared/stream/chunk.ts'
import { chunkHeaderBytes } from '../../../../shared/stream/chunk.ts'
import { StreamRig } from '../../../gateways/stream/session/session-rig.ts'
import { text, u8, u16, u32 } from '../../../support/stream-peer.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterEach(() => {
  vi.restoreAllMocks()
  removeFolders()
})

test.each([
  ['the reader thread', readInThread],
  ['a subscription', subscribe],
])('%s goes on where the disk has refused a call', (_, read) => {
  const { folder, end } = fourSegments()
  for (let failing = 1, calls = 1; failing <= calls; failing++) {
    calls = 0
    const open = new Set<number>()
    const call = (): Disk => {
      if (++calls !== failing) return nodeDisk
      throw Object.assign(new Error('refused'), { code: 'EMFILE', syscall: 'any' })
    }
    const disk: Disk = {
      ...nodeDisk,
      list: (path) => call().list(path),
      size: (fd) => call().size(fd),
      read: (...args) => call().read(...args),
      open: (path) => {
        const fd = call().open(path)
        open.add(fd)
        return fd
      },
      close: (fd) => {
        open.delete(fd)
        nodeDisk.close(fd)
      },
    }
    expect.soft(read(disk, folder, end), `call ${failing}`).toEqual([0, 1, 2, 3])
    expect.soft(open.size).toBe(1)
    for (const fd of open) disk.close(fd)
  }
})

function fourSegments(): { folder: string; end: StreamEnd } {
  const folder = newFolder()
  const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 1, filterBytes: 16 }
  const writer = new StreamWriter(nodeDisk, folder, settings)
  for (let i = 0; i < 4; i++) {
    const message = Buffer.from(`\x00\x53\x75\xa0\x05body${i}`, 'latin1')
    const bytes = Buffer.concat([Buffer.alloc(chunkHeaderBytes), u32(message.length), message])
    writer.append(bytes, chunkHeaderBytes, 4 + message.length, 1, 1, 0, 0, 1000)
  }
  writer.commit(1000)
  writer.close()
  return { folder, end: writer.end() }
}

function readInThread(disk: Disk, folder: string, end: StreamEnd): number[] {
  const [requests, replies] = [createRing(4096), createRing(4096)]
  const bell = new Doorbell(createDoorbell())
  const offsets: number[] = []
  const readers = new StreamReaders({
    in: new RingReader(requests),
    out: new Lane(new RingWriter(replies), bell),
    arena: new Arena(createArena(16 * 1024 * 1024)),
    slabOwner: 1,
    spareSlabs: 0,
    messageBytesMax: 100,
    disk,
    onDamage: () => offsets.push(-1),
    onPacked: () => {},
  })
  const lane = new Lane(new RingWriter(requests), bell)
  const open = { cursor: 1, stream: 1, folder, queue: 'q', kind: 'timestamp', value: 0, end }
  lane.control(ReaderRequest.control, 0, pack(open))
  lane.short(ReaderRequest.allow, 1, 10, 0)
  lane.flush()
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  for (let i = 1; i < 10 && readers.turn() !== 'idle'; i++) clock.mockReturnValue(500 * i)
  const ring = new RingReader(replies)
  ring.look()
  for (let i = ring.next(); i >= 0; i = ring.next()) {
    const [head = 0, , offset = 0] = ring.words.subarray(i)
    if ((head & 255) === ReaderReply.entry) offsets.push(offset)
  }
  return offsets
}

function subscribe(files: Disk, folder: string, end: StreamEnd): number[] {
  const rig = new StreamRig().login()
  Object.assign(rig.host, { files })
  rig.answers.set('streamSubscribe', () => ({ id: 1, folder, end }))
  rig.send(Key.subscribe, u32(4), u8(1), text('q'), u16(OffsetType.first), u16(10), u32(0))
  rig.now += 1000
  if (rig.session.deadline() <= rig.now) rig.session.onDeadline(rig.now)
  rig.drain()
  return [...`${rig.output()}`.matchAll(/body(\d)/g)].map(([, digit]) => Number(digit))
}
