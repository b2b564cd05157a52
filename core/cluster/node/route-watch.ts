// Finds the nodes whose nats-server has no route to that of this node, although both nodes are up. JetStream works
// on through a third server, and so calls all of them in sync until that one stops. nats-server passes a message on
// over one route only, so a beat from another node proves that there is a route to it.

import type { NodeStatus } from '../rules/membership.ts'
import { ConditionTimer } from './condition-timer.ts'

/** Nodes send a beat each second, and a server that has started makes its routes within a few seconds. */
const silenceMs = 10_000
/** Looks are at most about so far apart. */
const gapMs = 2000

export class RouteWatch {
  /** The names of the nodes to which there is no route. */
  unrouted: readonly string[] = []
  private readonly silences: Map<string, ConditionTimer> = new Map()

  /** `heard` has the nodes whose beats have come since the last look. Returns those that were not `unrouted` then. */
  look(
    others: readonly Pick<NodeStatus, 'name' | 'nodeProblem'>[],
    heard: ReadonlySet<string>,
    now: number,
  ): string[] {
    // A node that waits for its own server sends no beats.
    const silent = others.filter(({ name, nodeProblem }) => !nodeProblem && !heard.has(name))
    const names = silent.map(({ name }) => name)
    for (const name of this.silences.keys()) if (!names.includes(name)) this.silences.delete(name)
    const before = this.unrouted
    this.unrouted = names.filter((name) => {
      const timer = this.silences.getOrInsertComputed(name, () => new ConditionTimer(gapMs))
      return timer.observe(true, now) >= silenceMs
    })
    return this.unrouted.filter((name) => !before.includes(name))
  }
}
