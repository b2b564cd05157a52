// The order in which the gateways of a starting node open their ports. AMQP comes first, so that it is served when a
// health check is answered. Of the gateways that share a port, one makes sure that it is free, and the others join it.

import type { GatewayPlan } from './gateway-plan.ts'

interface Slot {
  readonly plan: GatewayPlan
  readonly serving: boolean
}

/** The gateways for AMQP, which most clients use. The others start when these have loaded their code. */
export function firstGateways<S extends Slot>(slots: readonly S[]): readonly S[] {
  const amqp = slots.filter(({ plan }) => plan.services.includes('amqp'))
  return amqp.length > 0 ? amqp : slots
}

export function firstToListen<S extends Slot>(slots: readonly S[]): S[] {
  return firstGateways(slots).filter(({ plan }) => plan.joins === undefined)
}

/** Those that have waited for `served` to open its ports. */
export function nextToListen<S extends Slot>(slots: readonly S[], served: S): S[] {
  const first = firstGateways(slots)
  const isLastOfFirst = first.includes(served) && first.every(({ serving }) => serving)
  const opened = served.plan.joins === undefined ? served.plan.services : []
  return slots.filter((slot) => {
    const { joins } = slot.plan
    return joins === undefined ? isLastOfFirst && !first.includes(slot) : opened.includes(joins)
  })
}
