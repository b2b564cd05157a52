// What operators have asked of the cluster a moment ago. The list of members shows that only later, so two
// requests at the same time would both be judged by the old state: two drains could take all nodes, and the
// second of two joins would be accepted but not carried out.

import type { ClusterMember, NodeAction } from '../../shared/cluster.ts'
import { actionRefusal } from '../../shared/cluster.ts'

/** An action that does not show within this time is taken as lost. */
const reportMs = 5000

interface AskedAction {
  readonly action: NodeAction
  readonly node: string
  readonly at: number
}

export class AskedActions {
  private readonly drainedAt: Map<string, number> = new Map()
  private joinOrLeave: AskedAction | undefined

  /** Remembers the action, or returns why it is refused. */
  admit(members: readonly ClusterMember[], asked: AskedAction): string | undefined {
    const { action, node, at } = asked
    const changesMembers = action === 'join' || action === 'leave'
    const expected = members.map((member) => this.withAskedDrain(member, at))
    const refusal =
      actionRefusal(expected, action, node) ??
      (changesMembers ? this.overlapRefusal(members, asked) : undefined)
    if (refusal !== undefined) return refusal
    if (changesMembers) this.joinOrLeave = asked
    else if (action === 'drain') this.drainedAt.set(node, at)
    else if (action === 'revive') this.drainedAt.delete(node)
    return undefined
  }

  private withAskedDrain(member: ClusterMember, now: number): ClusterMember {
    const at = this.drainedAt.get(member.name) ?? Number.NEGATIVE_INFINITY
    return now - at < reportMs ? { ...member, drained: true } : member
  }

  private overlapRefusal(
    members: readonly ClusterMember[],
    { node, at }: AskedAction,
  ): string | undefined {
    const last = this.joinOrLeave
    if (last === undefined || last.node === node || at - last.at >= reportMs) return undefined
    const isMember = members.some(({ name }) => name === last.node)
    if (isMember === (last.action === 'join')) return undefined
    return `The ${last.action} of node ${last.node} is not complete yet`
  }
}
