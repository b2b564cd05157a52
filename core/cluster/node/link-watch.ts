// Finds connections between two nodes that have died although the nodes still hear each other, as when a firewall
// forgets them. TCP would take a quarter of an hour to notice. A timeout would not do either, since a connection is
// also silent while it is idle or held back. So the pings say how much was sent on each one.

import type { Socket } from 'node:net'
import { ConditionTimer } from './condition-timer.ts'

/** By the id of a link: how many bytes one of its ends has sent. */
export type SentBytes = Readonly<Record<string, number>>

interface WatchedLink {
  readonly node: string
  readonly socket: Socket
  readonly stall: ConditionTimer
  bytesRead: number
}

/** If the other end is closed, only its last bytes can still be under way. */
const closedMs = 3000

export class LinkWatch {
  private readonly links: Map<string, WatchedLink> = new Map()
  private readonly stallMs: number

  /** `stallMs`: for how long bytes may be missing. */
  constructor(stallMs: number) {
    this.stallMs = stallMs
  }

  add(id: string, node: string, socket: Socket): void {
    this.links.set(id, { node, socket, stall: new ConditionTimer(1000), bytesRead: 0 })
    socket.once('close', () => this.links.delete(id))
  }

  sentBytes(): SentBytes {
    return Object.fromEntries(
      this.links.entries().map(([id, { socket }]) => [id, socket.bytesWritten]),
    )
  }

  /** Closes the links on which nothing arrives of what `node` has sent. Returns whether there were any. */
  closeDead(node: string, sentByNode: SentBytes, now: number): boolean {
    let isAnyDead = false
    for (const [id, link] of this.links) {
      if (link.node !== node) continue
      const { bytesRead, readableLength, readableEnded } = link.socket
      const sent = sentByNode[id]
      // A socket whose reader is behind has bytes in its buffer, and takes no more from the system.
      const isStarved = readableLength === 0 && !readableEnded && bytesRead === link.bytesRead
      link.bytesRead = bytesRead
      const stalledMs = link.stall.observe(
        isStarved && (sent === undefined || sent > bytesRead),
        now,
      )
      if (stalledMs < (sent === undefined ? closedMs : this.stallMs)) continue
      link.socket.destroy()
      isAnyDead = true
    }
    return isAnyDead
  }
}
