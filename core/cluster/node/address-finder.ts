// Finds a node whose IP address has changed, as that of a pod does at each restart. DNS may give the old address
// for half a minute. But the node connects to the others, and these tell each other where they reach it.

import type { Socket } from 'node:net'
import { isIP } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { NodeAddress } from '../rules/member-list.ts'
import { findNode } from '../rules/member-list.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import type { NodeLinks } from './node-links.ts'

type Plan = Pick<ClusterPlan, 'members' | 'timeoutMs'>

/** The name gets this head start, since an operator may have chosen a network by it. */
const nameFirstMs = 1000
const foundElsewhere = new Error('it has another address')

export class AddressFinder {
  private readonly links: NodeLinks
  private readonly plan: Plan
  /** By node, the last connection that was begun for pings. */
  private readonly attempts: Map<string, Socket> = new Map()
  /** Pairs of a node and an address that are being tried. */
  private readonly tried: Set<string> = new Set()

  constructor(links: NodeLinks, plan: Plan) {
    this.links = links
    this.plan = plan
  }

  /** Opens a connection for pings, and begins again if the node is found at another address meanwhile. */
  async openPings(node: NodeAddress): Promise<Socket> {
    const keep = (socket: Socket): void => void this.attempts.set(node.name, socket)
    try {
      return await this.links.open(node, { purpose: 'pings' }, this.plan.timeoutMs, keep)
    } catch (error) {
      if (error === foundElsewhere) return this.openPings(node)
      throw error
    }
  }

  /** The address is used only if that node answers there, since it may be that of a proxy or of a NAT gateway. */
  async tryAddress(name: string, address: string): Promise<void> {
    const { links, plan, tried } = this
    const node = findNode(plan.members, name)
    if (node === undefined || name === links.own.name || links.addresses.has(name)) return
    const pair = `${name} ${address}`
    if (isIP(node.host) !== 0 || isIP(address) === 0 || tried.has(pair)) return
    tried.add(pair)
    await delay(nameFirstMs)
    // If this fails, the attempts by the node's name go on, and tell why it cannot be reached.
    if (!links.addresses.has(name)) await this.probe({ ...node, host: address }).catch(() => {})
    tried.delete(pair)
  }

  private async probe(node: NodeAddress): Promise<void> {
    const socket = await this.links.open(node, { purpose: 'pings' }, this.plan.timeoutMs)
    socket.destroy()
    const attempt = this.attempts.get(node.name)
    if (attempt?.connecting) attempt.destroy(foundElsewhere)
  }
}
