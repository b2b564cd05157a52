// The streams that subscriptions of a gateway thread read: how far each may be read, and the files
// and buffers that the subscriptions share.

import type { GatewayPort, StreamEvents } from '../../../shared/bus/gateway-port.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import type { LogFiles } from '../../../shared/stream/log-cursor.ts'
import { LogCursor } from '../../../shared/stream/log-cursor.ts'
import type { ReadAt } from '../../../shared/stream/read-window.ts'
import { ReadWindow } from '../../../shared/stream/read-window.ts'
import { SharedFiles } from '../../../shared/stream/shared-files.ts'
import type { StreamAddress } from '../../bus/remote-cursor.ts'
import { RemoteBatches, RemoteCursor } from '../../bus/remote-cursor.ts'
import { ChunkCache } from './chunk-cache.ts'

/** How much is read from a file at once. It holds many small chunks. */
const windowBytes: number = 64 * 1024

export type Cursor = LogCursor | RemoteCursor

export interface StreamFiles extends StreamAddress {
  readonly folder: string
}

/** A reader of a stream. */
export interface Follower {
  /** The stream has more to read. */
  sendChunks(): void
  /** See the event `streamsMoved`. */
  onMoved(): void
}

/** A stream that is read. */
export class FollowedStream implements StreamEvents {
  readonly id: number
  readonly shard: number
  readonly folder: string
  readonly followers: Set<Follower>
  end: StreamEnd

  constructor({ id, shard, folder }: StreamFiles, end: StreamEnd) {
    this.id = id
    this.shard = shard
    this.folder = folder
    this.end = end
    this.followers = new Set()
  }

  onAdvanced(next: number, lastChunk: number, base: number, position: number): void {
    this.end = { next, lastChunk, base, position }
    for (const follower of this.followers) follower.sendChunks()
  }

  onMoved(shard: number): void {
    if (shard === this.shard) for (const follower of this.followers) follower.onMoved()
  }
}

/** All streams that a gateway thread reads. */
export class FollowedStreams {
  readonly window: ReadWindow
  readonly largeChunks: ChunkCache
  private readonly files: SharedFiles
  private readonly batches: RemoteBatches
  private readonly port: GatewayPort
  private readonly streams: Map<number, FollowedStream>

  constructor(port: GatewayPort, files: LogFiles) {
    this.port = port
    this.streams = new Map()
    this.files = new SharedFiles(files, (fd) => this.forget(fd))
    this.batches = new RemoteBatches(port, (fd) => this.forget(fd))
    const readAt: ReadAt = (fd, bytes, at, size, position) =>
      (fd < -1 ? this.batches : files).read(fd, bytes, at, size, position)
    this.window = new ReadWindow(readAt, windowBytes)
    this.largeChunks = new ChunkCache(readAt)
  }

  /** `wake` is called when a cursor that has waited for the leader of a cluster can go on. */
  openCursor(stream: StreamFiles, wake: () => void): Cursor {
    return this.port.remoteStreams.has(stream.shard)
      ? new RemoteCursor(this.batches, stream, wake)
      : new LogCursor(this.files, stream.folder)
  }

  /** `follower` reads the stream from now on. What lies before `end` is safely on disk. */
  follow(files: StreamFiles, end: StreamEnd, follower: Follower): FollowedStream {
    const { id } = files
    let stream = this.streams.get(id)
    if (stream === undefined) {
      stream = new FollowedStream(files, end)
      this.streams.set(id, stream)
      this.port.streams.set(id, stream)
    }
    stream.end = end
    stream.followers.add(follower)
    return stream
  }

  unfollow(stream: FollowedStream, follower: Follower): void {
    stream.followers.delete(follower)
    if (stream.followers.size > 0) return
    this.streams.delete(stream.id)
    this.port.streams.delete(stream.id)
  }

  private forget(fd: number): void {
    this.window.forget(fd)
    this.largeChunks.forget(fd)
  }
}

const byPort = new WeakMap<GatewayPort, FollowedStreams>()

/** The streams of this thread. */
export function followedStreams(port: GatewayPort, files: LogFiles): FollowedStreams {
  let found = byPort.get(port)
  if (found === undefined) {
    found = new FollowedStreams(port, files)
    byPort.set(port, found)
  }
  return found
}
