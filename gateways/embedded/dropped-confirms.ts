// Takes single confirms out of what a client of AMQP 0-9-1 is sent. A later confirm with `multiple` would
// cover the dropped one, so from then on the channel gets its confirms one by one.

import type { FramePiece } from './frames.ts'

// Where the fields are in a frame of `basic.ack` or `basic.nack`.
const channelAt = 1
const tagAt = 11
const flagsAt = 19

interface ChannelConfirms {
  /** The last delivery tag that the session has confirmed. It confirms in order. */
  last: number
  readonly dropped: Set<number>
}

export class DroppedConfirms {
  private readonly channels = new Map<number, ChannelConfirms>()

  drop(channel: number, tag: number): void {
    this.channels.get(channel)?.dropped.add(tag)
  }

  /** What is sent in place of a piece. Sessions write a method frame in one piece. */
  filter({ name, bytes }: FramePiece): Buffer {
    if (name === 'channel.open-ok') {
      this.channels.set(bytes.readUInt16BE(channelAt), { last: 0, dropped: new Set() })
    }
    const isConfirm = name === 'basic.ack' || name === 'basic.nack'
    const channel = isConfirm ? this.channels.get(bytes.readUInt16BE(channelAt)) : undefined
    if (channel === undefined) return bytes
    const first = channel.last + 1
    channel.last = Number(bytes.readBigUInt64BE(tagAt))
    if (channel.dropped.size === 0) return bytes
    const frames: Buffer[] = []
    for (let tag = first; tag <= channel.last; tag++) {
      if (channel.dropped.has(tag)) continue
      const single = Buffer.from(bytes)
      single.writeBigUInt64BE(BigInt(tag), tagAt)
      single[flagsAt] = 0
      frames.push(single)
    }
    return Buffer.concat(frames)
  }
}
