// What operators have asked of the cluster. The list of members shows that only later, so two requests at the
// same time would both be judged by the old state: two drains could take all nodes, for example.

import type { ClusterMember, NodeAction } from '../../shared/cluster.ts'
import { actionRefusal } from '../../shared/cluster.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { badRequest, notFound, unavailable } from './api-error.ts'
import { memberNamed } from './cluster.ts'

/** A drain that does not show within this time is taken as lost. */
const drainMs = 5000
/** A commit may have to wait for an election in JetStream, which takes up to 9 s. */
const commitMs = 15_000

export class AskedActions {
  private readonly host: HttpHost
  private readonly drainedAt: Map<string, number> = new Map()
  /** The join or leave that is being committed, in words. */
  private pending: string | undefined

  constructor(host: HttpHost) {
    this.host = host
  }

  /** Resolves when a join or leave is committed, or when any other action has begun. */
  async carryOut(action: NodeAction, node: string): Promise<void> {
    const { host } = this
    if (host.members.length === 0) throw badRequest('This node is in no cluster')
    const expected = host.members.map((member) => this.withAskedDrain(member))
    const refusal = actionRefusal(expected, action, node)
    if (refusal !== undefined) {
      const isKnown = action === 'join' || memberNamed(host, node) !== undefined
      throw isKnown ? badRequest(refusal) : notFound(refusal)
    }
    if (action === 'join' || action === 'leave') return this.changeMembers(action, node)
    if (action === 'drain') this.drainedAt.set(node, performance.now())
    else if (action === 'revive') this.drainedAt.delete(node)
    host.act(action, node)
  }

  private withAskedDrain(member: ClusterMember): ClusterMember {
    const at = this.drainedAt.get(member.name) ?? Number.NEGATIVE_INFINITY
    return performance.now() - at < drainMs ? { ...member, drained: true } : member
  }

  private async changeMembers(action: 'join' | 'leave', node: string): Promise<void> {
    const { host } = this
    if (this.pending !== undefined) throw badRequest(`${this.pending} is not complete yet`)
    const change = `The ${action} of node ${node}`
    const deadline = performance.now() + commitMs
    const isCommitted = (): boolean => {
      const member = memberNamed(host, node)
      if (action === 'join') return member !== undefined
      // A node that is up has to give away its replicas first, which may take hours.
      return member === undefined || (member.isLeaving === true && member.role !== 'down')
    }
    this.pending = change
    host.act(action, node)
    await new Promise<void>((resolve) =>
      host.whenMoved(() => {
        const waits = !isCommitted() && performance.now() < deadline
        if (!waits) resolve()
        return waits
      }),
    )
    this.pending = undefined
    if (isCommitted()) return
    throw unavailable(
      `${change} was not committed within ${commitMs / 1000} s, but may still be. See \`warren cluster status\` and the log of the leader`,
    )
  }
}
