// Stops reading groups of sockets, and lets a few of each group go on in each round of the event loop.

import type { Socket } from 'node:net'
import { resumeReading, stopReading } from '../../../shared/system/node-internals.ts'
import type { Pace } from './admission.ts'

/** At most so many sockets of a group go on in one round. */
const releasesMax = 64

/** The sockets of one user, or those of all strangers. */
export class Group {
  readonly user: string | undefined
  readonly reading: Set<Socket> = new Set()
  /** This includes the sockets that are held. */
  size = 0
  /** Those that were held in this round: for the records of others, and for their own. */
  readonly passedOver: Set<Socket> = new Set()
  readonly served: Set<Socket> = new Set()
  /** Those that were held in earlier rounds, in the order in which they go on. */
  readonly waiting: Set<Socket> = new Set()
  /** So many go on in the next round. The cost of each shows only when it is read, so this grows slowly. */
  releases: number = releasesMax
  isReleasing = false

  constructor(user?: string) {
    this.user = user
  }
}

/** One for each listener. The sockets are those of TCP, also where TLS is on top of them. */
export class SocketHolds {
  readonly strangers: Group = new Group()
  private readonly pace: Pace
  private readonly users = new Map<string, Group>()
  private readonly groups = new WeakMap<Socket, Group>()
  private readonly onClose: (this: Socket) => void

  constructor(pace: Pace) {
    const leave = (socket: Socket): void => this.leave(socket)
    this.pace = pace
    this.onClose = function () {
      leave(this)
    }
  }

  /** Undefined if the socket is closed. */
  groupOf(socket: Socket): Group | undefined {
    return this.groups.get(socket)
  }

  /** If the socket was added before, it counts as being read again. */
  addStranger(socket: Socket): void {
    this.remove(socket)
    this.join(socket.on('close', this.onClose), this.strangers)
  }

  /** The socket goes on, and is never held again. */
  remove(socket: Socket): void {
    this.leave(socket.off('close', this.onClose))
  }

  onLoggedIn(socket: Socket, user: string): void {
    if (this.groupOf(socket) === undefined) return
    this.leave(socket)
    const group = this.users.get(user) ?? new Group(user)
    this.users.set(user, group)
    this.join(socket, group)
  }

  /** Holds a socket for its own records. */
  hold(socket: Socket, group: Group): void {
    group.releases = 1
    this.stop(socket, group, group.served)
  }

  holdAll(group: Group): void {
    for (const socket of group.reading) this.stop(socket, group, group.passedOver)
  }

  private stop(socket: Socket, group: Group, list: Set<Socket>): void {
    stopReading(socket)
    if (!group.reading.delete(socket)) return
    list.add(socket)
    if (!group.isReleasing) this.planReleases(group)
  }

  /** `pace` might run a step at once, and libuv would then go on reading in this round. */
  private planReleases(group: Group): void {
    group.isReleasing = true
    setImmediate(() => this.pace('read', () => this.releaseSome(group)))
  }

  /** Sockets are read in the order of their release, so the same ones must not be first again. */
  private releaseSome(group: Group): void {
    const { passedOver, served, waiting } = group
    for (const list of [passedOver, served]) {
      for (const socket of list) waiting.add(socket)
      list.clear()
    }
    let left = group.releases
    for (const socket of waiting) {
      if (left-- === 0) break
      waiting.delete(socket)
      group.reading.add(socket)
      resumeReading(socket)
    }
    group.releases = Math.min(2 * group.releases, releasesMax)
    group.isReleasing = false
    if (waiting.size > 0) this.planReleases(group)
  }

  private join(socket: Socket, group: Group): void {
    this.groups.set(socket, group)
    group.size++
    group.reading.add(socket)
  }

  private leave(socket: Socket): void {
    const group = this.groupOf(socket)
    if (group === undefined) return
    this.groups.delete(socket)
    if (!group.reading.delete(socket)) resumeReading(socket)
    // A closed socket must not stay in line, since it keeps alive all that it has sent.
    for (const list of [group.passedOver, group.served, group.waiting]) list.delete(socket)
    if (--group.size === 0 && group.user !== undefined) this.users.delete(group.user)
  }
}
