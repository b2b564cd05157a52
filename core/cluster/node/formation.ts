// How a node with an empty data directory learns the members of its cluster. If any seed is a member already,
// its list holds. A new cluster is formed only when all seeds answer, and all of them have the same seeds.
// Each founder then places the groups by itself, and all come to the same result.

import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Config } from '../../../shared/config/schema.ts'
import type { Log } from '../../../shared/log.ts'
import type { MemberList, NodeAddress } from '../rules/member-list.ts'
import { findNode, firstList, namesOf } from '../rules/member-list.ts'
import type { Founder } from '../rules/replica-placement.ts'
import { placeFirst } from '../rules/replica-placement.ts'
import type { Seeds } from './cluster-plan.ts'
import { lookUpSeeds, readSeeds } from './cluster-plan.ts'
import { readFrame } from './frames.ts'
import type { NodeLinks } from './node-links.ts'

/** The answer to a request for the members. A node that is no member sends the list that it would begin with. */
export interface MembersAnswer {
  readonly isMember: boolean
  readonly list: MemberList
  readonly founder?: Founder
}

/** What this node would bring to a new cluster. */
export interface Founding extends Omit<Founder, 'name'> {
  readonly groups: number
}

const retryMs = 200
/** Nodes that are started together find each other within this time, so nothing is logged before. */
const quietMs = 2000

export class Formation {
  /** Why the node is no member yet. */
  reason = 'it looks for the other nodes'
  answer: MembersAnswer = { isMember: false, list: firstList([]) }
  private readonly config: Config
  private readonly log: Log
  private readonly founding: Founding
  private readonly founders: Map<string, Founder> = new Map()
  private readonly listed: Seeds | undefined
  /** The latest list that a member has sent. */
  private known: MemberList | undefined

  constructor(config: Config, log: Log, founding: Founding) {
    this.founding = founding
    this.config = config
    this.log = log
    this.listed = readSeeds(config)
  }

  async findOwn(): Promise<NodeAddress> {
    return (await this.retry(() => this.seeds())).own
  }

  /** Resolves when this node is a member. */
  findMembers(links: NodeLinks): Promise<MemberList> {
    return this.retry(() => this.ask(links))
  }

  private async seeds(): Promise<Seeds> {
    return this.listed ?? lookUpSeeds(this.config)
  }

  /** Throws with the reason if this node is no member yet. */
  async ask(links: NodeLinks): Promise<MemberList> {
    const { own } = links
    const { nodes } = await this.seeds()
    const { groups, zone, stored } = this.founding
    const first = firstList(nodes, groups, Number(this.config['cluster.replicas']))
    const founder = { name: own.name, zone, stored }
    this.answer = { isMember: false, list: first, founder }
    const others = new Map(
      [...nodes, ...(this.known?.nodes ?? [])].map((node) => [node.name, node]),
    )
    others.delete(own.name)
    const objections = await Promise.all(
      [...others.values()].map((node) => this.askOne(links, node)),
    )
    const list = this.known ?? first
    const member = findNode(list, own.name)
    if (member === undefined) {
      throw new Error(
        `the cluster of ${namesOf(list)} has to let it in: run \`warren cluster join ${own.name}\` there`,
      )
    }
    if (member.port !== own.port)
      throw new Error(`the member ${own.name} has the port ${member.port}, and not ${own.port}`)
    if (this.known !== undefined) return list
    const size =
      this.listed?.nodes.length ?? this.config['cluster_formation.target_cluster_size_hint']
    if (nodes.length !== size) objections.push(`DNS names ${nodes.length} nodes instead of ${size}`)
    if (objections.some(Boolean)) throw new Error(objections.filter(Boolean).join('; '))
    return placeFirst(
      list,
      nodes.map(({ name }) => this.founders.get(name) ?? founder),
    )
  }

  /** Returns why no new cluster can be formed with that node. */
  private async askOne(links: NodeLinks, node: NodeAddress): Promise<string | undefined> {
    const timeoutMs = this.config['cluster.failure_timeout']
    try {
      const socket = await links.open(node, { purpose: 'members', node: links.own }, timeoutMs)
      socket.setTimeout(timeoutMs, () => socket.destroy())
      const { isMember, list, founder } = await readFrame<MembersAnswer>(socket).finally(() =>
        socket.destroy(),
      )
      if (isMember && list.version > (this.known?.version ?? -1)) this.known = list
      if (founder !== undefined) this.founders.set(node.name, founder)
      if (isDeepStrictEqual(list, this.answer.list)) return undefined
      if (isDeepStrictEqual(list.nodes, this.answer.list.nodes))
        return `${node.name} has cluster.leaders = ${list.holders.length} and cluster.replicas = ${list.replicas}`
      return `${node.name} has other nodes or ports (${namesOf(list)})`
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException
      return `${node.name} cannot be reached (${message || code})`
    }
  }

  private async retry<T>(attempt: () => Promise<T>): Promise<T> {
    for (let logged = ''; ; await delay(retryMs)) {
      try {
        return await attempt()
      } catch (error) {
        this.reason = (error as Error).message
        if (this.reason === logged || performance.now() < quietMs) continue
        logged = this.reason
        this.log.warn(`this node is no member of a cluster yet: ${logged}`)
      }
    }
  }
}
