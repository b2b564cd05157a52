// All links of a node. It follows what is declared, and starts and stops links until those that run are
// those that are defined.

import { createHash } from 'node:crypto'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { LinkQuestion, LinkStatus } from '../../../shared/links/status.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { TopologyMirror } from '../../../shared/topology/topology-mirror.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { LinkPlan } from './link.ts'
import { Link } from './link.ts'

/** Knows which links of one kind are defined. It is asked whenever a runtime parameter has changed. */
export interface LinkPlanner {
  plans(topology: Topology): Iterable<LinkPlan>
  /** Hears of each change after it was applied. True if `plans` has to be asked again. */
  onChange?(change: TopologyChange, topology: Topology): boolean
}

/**
 * Decides on which node of a cluster a link runs. Every node has all definitions, and makes the same key of
 * each. If two nodes run a link for a moment, they share its messages as any two consumers do.
 */
export interface LinkPlacement {
  runsHere(key: string): boolean
  /** `onMoved` is to be called when answers have changed, as after the loss of a node. */
  watch(onMoved: () => void): void
}

export const singleNode: LinkPlacement = { runsHere: () => true, watch: () => undefined }

/** Changes that come within this time are looked at together. */
const reconcileDelayMs = 20
const alwaysRelevant: readonly TopologyChange['change'][] = [
  'parameterSet',
  'parameterCleared',
  'vhostDeleted',
]

export class Links {
  private readonly host: LinkHost
  private readonly planners: readonly LinkPlanner[]
  private readonly placement: LinkPlacement
  private readonly mirror: TopologyMirror = new TopologyMirror()
  private readonly running: Map<string, Link> = new Map()
  private readonly closing: Map<string, Promise<void>> = new Map()
  private timer: NodeJS.Timeout | undefined
  private isStopped = false

  constructor(host: LinkHost, planners: readonly LinkPlanner[], placement: LinkPlacement) {
    this.host = host
    this.planners = planners
    this.placement = placement
    const { port } = host
    port.onTopologyChanged = (changes) => this.onChanges(changes)
    port.onQuestion = (bytes) => {
      const question = unpack<LinkQuestion | object>(bytes)
      // Other questions are about clients, and this gateway has none.
      return 'links' in question ? pack(this.answer(question)) : new Uint8Array(0)
    }
    placement.watch(() => this.reconcileSoon())
    this.readTopology()
  }

  /** Resolves when all links have settled what they had sent, and have closed their ends. */
  async stop(): Promise<void> {
    this.isStopped = true
    for (const [key, link] of this.running) this.close(key, link, 'stopped')
    await Promise.all(this.closing.values())
  }

  private readTopology(): void {
    this.host.port.request(
      registryShard,
      { op: 'readTopology' },
      {
        onReply: (answer) => {
          if (answer.error === undefined) this.mirror.onPart(answer.changes)
          if (this.mirror.isWhole) this.reconcile()
          else this.readTopology()
        },
      },
    )
    this.host.flushSoon()
  }

  private onChanges(changes: readonly TopologyChange[]): void {
    this.mirror.onChanges(changes)
    for (const change of changes) {
      if (alwaysRelevant.includes(change.change)) this.reconcileSoon()
      for (const planner of this.planners) {
        if (planner.onChange?.(change, this.mirror.topology)) this.reconcileSoon()
      }
    }
  }

  private reconcileSoon(): void {
    this.timer ??= setTimeout(() => this.reconcile(), reconcileDelayMs)
  }

  private reconcile(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    if (this.isStopped || !this.mirror.isWhole) return
    const plans = new Map<string, LinkPlan>()
    const limited = new Set<string>()
    for (const planner of this.planners) {
      for (const plan of planner.plans(this.mirror.topology)) {
        plans.set(JSON.stringify([plan.kind, plan.vhost, plan.identity]), plan)
        if (plan.limitReached !== undefined) limited.add(groupOf(plan))
      }
    }
    for (const [key, link] of this.running) {
      const plan = plans.get(key)
      // A link that a limit has left out may still be defined, so the messages that wait for it have to stay.
      if (plan === undefined && !limited.has(groupOf(link.plan))) this.close(key, link, 'removed')
      else if (plan === undefined || !this.runsHere(key, plan) || !link.adopt(plan))
        this.close(key, link, 'stopped')
    }
    for (const [key, plan] of plans) {
      if (this.running.has(key) || !this.runsHere(key, plan)) continue
      const id = createHash('sha256').update(key).digest('hex').slice(0, 12)
      this.running.set(key, new Link(this.host, id, plan, this.closing.get(key)))
    }
  }

  /** A link without a vhost is defined in the configuration of this node alone. */
  private runsHere(key: string, { vhost }: LinkPlan): boolean {
    return vhost === undefined || this.placement.runsHere(key)
  }

  private close(key: string, link: Link, ending: 'stopped' | 'removed'): void {
    this.running.delete(key)
    const closed = link.stop(ending).then(() => {
      if (this.closing.get(key) === closed) this.closing.delete(key)
    })
    this.closing.set(key, closed)
  }

  private answer({ links: kind, restart, step }: LinkQuestion): LinkStatus[] | null {
    if (!this.mirror.isWhole) return null
    // Whoever has just changed a definition should see its effect.
    if (this.timer !== undefined) this.reconcile()
    const links = [...this.running.values()].filter(
      ({ plan }) => kind === 'all' || plan.kind === kind,
    )
    links.find(({ id }) => id === restart)?.restart()
    if (step !== undefined) for (const link of links) link.take(step)
    return links.map((link) => link.status())
  }
}

function groupOf({ kind, vhost }: LinkPlan): string {
  return JSON.stringify([kind, vhost])
}
