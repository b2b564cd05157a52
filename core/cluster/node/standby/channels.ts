// Several conversations on one connection, so that changes keep coming while a copy is under way.

import type { Socket } from 'node:net'
import { readFrame, writeFrame } from '../frames.ts'

export interface Channel {
  /** Resolves when the system has taken the value. */
  send(value: unknown): Promise<void>
  /** Throws with the reason when the channel has ended. */
  receive<T>(): Promise<T>
  close(reason?: string): void
}

/** A value for a channel, or its end. Channel 0 has heartbeats. */
type Frame = readonly [channel: number, value: unknown, endReason?: string]

/** A promoted standby names all its queues in one frame. */
const frameBytesMax: number = 256 * 1024 * 1024
const heartbeatMs = 1000

interface Inbox {
  /** The reader waits until this is taken, so a slow receiver slows the sender down. */
  waiting?: { readonly value: unknown; readonly onTaken: () => void } | undefined
  wake?: () => void
  endReason?: string
}

export class Channels {
  private readonly socket: Socket
  private readonly inboxes: Map<number, Inbox> = new Map()
  private lastId = 0
  private endReason: string | undefined

  /** Only one side opens channels. The other one has `onChannel`, and sends heartbeats. */
  constructor(socket: Socket, onChannel?: (channel: Channel) => void) {
    this.socket = socket
    void this.read(onChannel).catch((error: Error) => this.close(error.message))
    if (onChannel === undefined) return
    const timer = setInterval(() => {
      if (socket.writableLength === 0) this.post([0, null])
    }, heartbeatMs)
    socket.once('close', () => clearInterval(timer))
  }

  get isOpen(): boolean {
    return this.endReason === undefined
  }

  open(opening: unknown): Channel {
    const id = ++this.lastId
    this.post([id, opening])
    return this.channel(id)
  }

  close(reason = 'the connection was closed'): void {
    this.endReason ??= reason
    this.socket.destroy()
    for (const id of this.inboxes.keys()) this.end(id, reason)
  }

  private channel(id: number): Channel {
    const inbox: Inbox = {}
    this.inboxes.set(id, inbox)
    if (this.endReason !== undefined) this.end(id, this.endReason)
    return {
      send: async (value) => {
        if (inbox.endReason !== undefined) throw new Error(inbox.endReason)
        await writeFrame(this.socket, [id, value] satisfies Frame)
      },
      receive: async <T>() => {
        while (inbox.waiting === undefined) {
          if (inbox.endReason !== undefined) throw new Error(inbox.endReason)
          await new Promise<void>((resolve) => {
            inbox.wake = resolve
          })
        }
        const { value, onTaken } = inbox.waiting
        inbox.waiting = undefined
        onTaken()
        return value as T
      },
      close: (reason = 'the other side has closed the channel') => {
        if (inbox.endReason === undefined) this.post([id, null, reason])
        this.end(id, reason)
      },
    }
  }

  private end(id: number, reason: string): void {
    const inbox = this.inboxes.get(id)
    if (inbox === undefined) return
    this.inboxes.delete(id)
    inbox.endReason = reason
    inbox.waiting?.onTaken()
    inbox.wake?.()
  }

  /** A write that fails also ends the reading, which tells all channels. */
  private post(frame: Frame): void {
    writeFrame(this.socket, frame).catch(() => {})
  }

  private async read(onChannel: ((channel: Channel) => void) | undefined): Promise<void> {
    for (;;) {
      const [id, value, endReason] = await readFrame<Frame>(this.socket, frameBytesMax)
      if (onChannel !== undefined && id > this.lastId) {
        this.lastId = id
        onChannel(this.channel(id))
      }
      const inbox = this.inboxes.get(id)
      if (endReason !== undefined) this.end(id, endReason)
      else if (inbox !== undefined) {
        await new Promise<void>((onTaken) => {
          inbox.waiting = { value, onTaken }
          inbox.wake?.()
        })
      }
    }
  }
}

/** Opens a channel for a single answer. */
export async function ask<T>(channels: Channels, opening: unknown): Promise<T> {
  const channel = channels.open(opening)
  return channel.receive<T>().finally(() => channel.close())
}
