// What the API tells of the ways of messages.

import type { Binding } from './types.ts'

export interface RouteStep {
  /** The index of the step that leads here. */
  readonly from?: number
  readonly by: 'start' | 'binding' | 'name' | 'alternate' | 'dead_letter'
  readonly type: 'exchange' | 'queue' | 'subscribers' | 'requester'
  readonly name: string
  readonly when: 'always' | 'maybe' | 'if_dead'
  readonly result: string
  readonly depends_on?: string
  readonly bindings: readonly Binding[]
  readonly dead_letter?: { readonly routing_key?: string; readonly loss?: string }
  readonly reason: string
  readonly text: string
}

export interface RouteSteps {
  /** Each is followed by all that it leads to. */
  readonly steps: readonly RouteStep[]
  readonly truncated: boolean
}

export interface Route extends RouteSteps {
  readonly outcome: 'routed' | 'unroutable' | 'nacked' | 'refused'
  readonly text: string
}
