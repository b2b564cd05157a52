// Each node pings each other one. A ping and its answer both carry the status of their sender.

import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import { wallNow } from '../../../shared/bus/wall-clock.ts'
import { monotonicNow } from '../../../shared/clock.ts'
import type { SettingDigests } from '../../../shared/cluster.ts'
import { differingSettings } from '../../../shared/cluster.ts'
import type { Log } from '../../../shared/log.ts'
import type { ClusterClock } from '../rules/cluster-clock.ts'
import { findNode } from '../rules/member-list.ts'
import type { GroupReport, Membership, NodeStatus } from '../rules/membership.ts'
import { newsOf, withoutReplica } from '../rules/membership.ts'
import { AddressFinder } from './address-finder.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { readFrame, writeFrame } from './frames.ts'
import type { SentBytes } from './link-watch.ts'
import type { NodeLinks } from './node-links.ts'

export interface PingParts {
  readonly plan: ClusterPlan
  readonly links: NodeLinks
  /** By group. */
  readonly memberships: readonly Membership[]
  readonly clock: ClusterClock
  readonly log: Log
  readonly settings: SettingDigests
  /** The status of this node in the first group, and what differs in the others. */
  readonly status: () => NodeStatus
  readonly otherGroups: () => readonly GroupReport[]
  /** Whether this node leads a group that the other holds, or the registry. It then needs a lease, or the other's lag. */
  readonly isFollower: (name: string) => boolean
  /** Called for the status of any node, also of one that is not known as a member. */
  readonly onStatus: (status: NodeStatus) => void
  readonly onNews: () => void
}

interface Ping {
  readonly status: NodeStatus
  readonly otherGroups: readonly GroupReport[]
  /** The wall clock of the sender. */
  readonly time: number
  /** The time that the sender goes by. */
  readonly agreedTime: number
  /** The sender's process, and how many statuses it has sent before. */
  readonly order: { readonly process: string; readonly number: number }
  /** The IP addresses at which the sender reaches other nodes. */
  readonly addresses: Readonly<Record<string, string>>
  /** How much the sender has written to its links. */
  readonly sentBytes: SentBytes
  readonly padding?: Uint8Array | undefined
}

/** The large parts of a status. A ping has only those that have changed since the last one on its connection. */
const lastingKeys = ['members', 'cluster', 'process'] as const

const intervalMs = 200
/** A node that is no follower is pinged only so often within the timeout, or large clusters would do little else. */
const pingsPerTimeout = 3
/**
 * A network with a wrong MTU passes small packets and drops full ones, which messages need. So the first ping of a
 * connection, and one in so many afterwards, is larger than a jumbo frame.
 */
const pingsPerLargeOne = 25
const largePadding = new Uint8Array(9000)

export class Pings {
  private readonly parts: PingParts
  private readonly finder: AddressFinder
  /** The last line that was logged about each node. */
  private readonly logged: Map<string, string> = new Map()
  /** For each node that does not answer, the lines that were logged. For a dead machine, two of them take turns. */
  private readonly warnings: Map<string, Set<string>> = new Map()
  /** For each node, ends the pause before the next ping. */
  private readonly wakers: Map<string, () => void> = new Map()
  private readonly watched: Set<string> = new Set()
  private readonly latest: Map<string, Ping> = new Map()
  /** By node. Only few of its pings are worth a look at all groups. */
  private readonly news: Map<string, string> = new Map()
  private readonly lastSent: WeakMap<Socket, NodeStatus> = new WeakMap()
  private readonly lastReceived: WeakMap<Socket, NodeStatus> = new WeakMap()
  private sent = 0

  constructor(parts: PingParts) {
    this.parts = parts
    this.finder = new AddressFinder(parts.links, parts.plan)
  }

  /** Begins to ping the members that are not pinged yet. */
  start(): void {
    const { members, own } = this.parts.plan
    for (const { name } of members.nodes)
      if (name !== own.name && !this.watched.has(name)) void this.watch(name)
  }

  /** The status of this node has changed, and the others should not wait for the next ping to hear it. */
  sendNow(): void {
    for (const wake of this.wakers.values()) wake()
  }

  /** Answers the pings of another node until the connection fails. */
  async answer(socket: Socket): Promise<void> {
    for (;;) {
      const { status, order } = await this.receive(socket)
      // It may have connected while the other one was down. Its next connection is refused with the reason.
      if (await this.parts.links.holders.isHeldByOther(status.name, order.process))
        throw new Error('two processes have the same name')
      void this.finder.tryAddress(status.name, remoteAddressOf(socket))
      await this.send(socket)
    }
  }

  private async watch(name: string): Promise<void> {
    const { links, memberships, plan, onNews } = this.parts
    this.watched.add(name)
    for (let node = findNode(plan.members, name); node; node = findNode(plan.members, name)) {
      try {
        const since = performance.now()
        await this.ping(name, await this.finder.openPings(node))
        // A node that does not know yet that it is a member closes the connection at once.
        if (performance.now() - since < intervalMs) await delay(intervalMs / 4)
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException
        if (code === 'ECONNREFUSED') for (const membership of memberships) membership.forget(name)
        const [now, reason] = [performance.now(), message || `${code}`]
        const isHeard = memberships[0]?.alive(now).some((each) => each.name === name)
        const isUnreachable = memberships[0]?.unreachable(now).includes(name)
        if (!isHeard) {
          links.drop(name)
          this.warnOnce(name, `node ${name} is down: ${reason}`)
          onNews()
        } else if (isUnreachable)
          this.warnOnce(
            name,
            `node ${name} is up, but its port ${node.port} cannot be reached from here: ${reason}`,
          )
        await delay(isHeard && !isUnreachable ? intervalMs / 10 : intervalMs)
      }
    }
    this.watched.delete(name)
    links.addresses.delete(name)
    this.parts.clock.forget(name)
  }

  /** Returns when the connection fails, and the next attempt to connect tells why. Throws if no ping is answered. */
  private async ping(name: string, socket: Socket): Promise<void> {
    const { clock, links, plan, isFollower } = this.parts
    const seldomMs = Math.min(Math.max(intervalMs, plan.timeoutMs / pingsPerTimeout), 1000)
    const silence = new Error('it accepts connections, but answers no large ping: check the MTU')
    socket.setTimeout(plan.timeoutMs + intervalMs, () => socket.destroy(silence))
    let answers = 0
    try {
      for (; ; answers++) {
        const [sentAt, from] = [performance.now(), monotonicNow()]
        const pause = new Promise<void>((resolve) => {
          this.wakers.set(name, resolve)
          setTimeout(resolve, isFollower(name) ? intervalMs : seldomMs)
        })
        await this.send(socket, answers % pingsPerLargeOne === 0 ? largePadding : undefined)
        const { time, agreedTime, status, order } = await this.receive(socket, sentAt)
        links.holders.onAnswer(name, order.process)
        clock.hear(name, time, from, monotonicNow(), agreedTime - time)
        this.noteUp(name, status)
        await pause
      }
    } catch {
      socket.destroy()
      links.holders.onPingsEnded(name)
      if (answers === 0 && socket.errored === silence) throw silence
    }
  }

  private send(socket: Socket, padding?: Uint8Array): Promise<void> {
    const [whole, otherGroups] = [this.parts.status(), this.parts.otherGroups()]
    const [status, last] = [{ ...whole }, this.lastSent.get(socket)]
    for (const key of lastingKeys)
      if (last && last[key] === whole[key]) Object.assign(status, { [key]: undefined })
    this.lastSent.set(socket, whole)
    const order = { process: this.parts.links.process, number: this.sent++ }
    const times = { time: Date.now(), agreedTime: wallNow() }
    const { addresses, watch } = this.parts.links
    const links = { addresses: Object.fromEntries(addresses), sentBytes: watch.sentBytes() }
    return writeFrame(socket, {
      order,
      status,
      otherGroups,
      padding,
      ...links,
      ...times,
    } satisfies Ping)
  }

  private async receive(socket: Socket, sentAt?: number): Promise<Ping> {
    const read = await readFrame<Ping>(socket)
    const last = this.lastReceived.get(socket)
    for (const key of lastingKeys)
      Object.assign(read.status, { [key]: read.status[key] ?? last?.[key] })
    this.lastReceived.set(socket, read.status)
    const ping = this.newest(read)
    this.parts.onStatus(ping.status)
    const [reports, now] = [[ping.status, ...ping.otherGroups], performance.now()]
    for (const [group, membership] of this.parts.memberships.entries())
      membership.hear({ ...ping.status, ...withoutReplica, ...reports[group] }, now, sentAt)
    const news = newsOf(ping.status, reports)
    if (news !== this.news.get(ping.status.name)) this.parts.onNews()
    this.news.set(ping.status.name, news)
    for (const [name, address] of Object.entries(ping.addresses))
      void this.finder.tryAddress(name, address)
    this.closeDeadLinks(ping)
    return ping
  }

  private closeDeadLinks({ status: { name }, sentBytes }: Ping): void {
    const { links, log } = this.parts
    if (links.watch.closeDead(name, sentBytes, performance.now()))
      log.warn(
        `a connection with node ${name} has died although that node is up, so it is opened again: check the firewalls between them`,
      )
  }

  /** The pings of a node and its answers come by two connections, so one may overtake the other. */
  private newest(ping: Ping): Ping {
    const { order, status } = ping
    const latest = this.latest.get(status.name)
    if (latest?.order.process === order.process && latest.order.number > order.number) return latest
    this.latest.set(status.name, ping)
    return ping
  }

  private warnOnce(name: string, line: string): void {
    const warnings = this.warnings.get(name) ?? new Set()
    if (!warnings.has(line)) this.note(name, 'warn', line)
    this.warnings.set(name, warnings.add(line))
  }

  private noteUp(name: string, { process }: NodeStatus): void {
    this.warnings.delete(name)
    const keys = differingSettings(this.parts.settings, process.settings)
    const flaws: string[] = []
    if (this.parts.clock.differsFromOwn(name)) flaws.push('its clock differs by seconds')
    if (keys.length > 0) flaws.push(`its settings differ: ${keys.join(', ')}`)
    if (flaws.length === 0) this.note(name, 'info', `node ${name} is up`)
    else this.note(name, 'warn', `node ${name} is up, but ${flaws.join(', and ')}`)
  }

  private note(name: string, level: 'info' | 'warn', line: string): void {
    if (this.logged.get(name) !== line) this.parts.log[level](line)
    this.logged.set(name, line)
  }
}
