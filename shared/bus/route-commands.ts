// Commands by which operators ask where messages would go. None of them changes anything.

import type { FieldTable } from '../message/value.ts'

export type RouteCommand =
  | {
      /** Routes a message that nobody gets. */
      readonly op: 'tryRoute'
      readonly vhost: string
      readonly exchange: string
      readonly head: TriedHead
      readonly bodySize: number
      readonly subscribers: SubscriberView
    }
  | {
      /** The same for any message that dies in the queue. */
      readonly op: 'tryDeadLetters'
      readonly vhost: string
      readonly queue: string
      readonly subscribers: SubscriberView
    }
  | {
      /** Which of the queues with these ids would refuse a message of that size now. */
      readonly op: 'findFullQueues'
      readonly ids: readonly number[]
      readonly bodySize: number
    }
  | {
      /** Whose dead letters or unrouted messages can come to a queue or exchange. */
      readonly op: 'listDependants'
      readonly vhost: string
      readonly kind: 'queue' | 'exchange'
      readonly name: string
    }

/** The parts of an entry before its body (see wire.ts). */
export interface TriedHead {
  readonly bytes: Uint8Array
  readonly exchangeAndKeySize: number
  readonly extraSize: number
  readonly propsSize: number
}

/** What is told of MQTT subscribers with QoS 0. `hidden`: the route is as if there were none. */
export type SubscriberView = 'hidden' | 'withoutFilters' | 'withFilters'

/** A place that a message would come to. */
export interface RouteStep {
  /** The index of the step that leads here, which is an earlier one; undefined for the first. */
  readonly from: number | undefined
  /** `name`: the default exchange has found it by a routing key. */
  readonly by: 'start' | 'binding' | 'name' | 'alternate' | 'dead_letter'
  /** `subscribers` are those of MQTT with QoS 0, and a `requester` waits for a direct reply. Neither has a name. */
  readonly kind: 'exchange' | 'queue' | 'subscribers' | 'requester'
  readonly name: string
  /** Those that lead here. Empty also if there are too many to look at. */
  readonly bindings: readonly MatchedBinding[]
  /** `maybe`: that depends on chance, on earlier messages, or on what is not known of the message. */
  readonly when: 'always' | 'maybe' | 'if_dead'
  readonly result: StepResult
  /** Why it is open what follows this step. */
  readonly doubt?: 'chance' | 'duplicate' | 'key' | 'content' | undefined
  readonly delayMs?: number | undefined
  /** Only with `dead_letter`. */
  readonly death?: TriedDeath | undefined
}

export type StepResult =
  /** An exchange passes it on, at once or after a delay. */
  | 'passed'
  | 'delayed'
  | 'taken'
  /** It has come here by another step already, which counts alone. */
  | 'again'
  | 'no_binding'
  | 'missing'
  | 'internal'
  | 'too_costly'
  | 'full'
  /** Only a key from CC or BCC matches a subscription of QoS 0. That counts as a route, but nobody gets the message. */
  | 'other_topic'
  /** A dead letter has died in this queue before, and no consumer has rejected it since. */
  | 'cycle'

export interface MatchedBinding {
  readonly routingKey: string
  readonly arguments: FieldTable
  /** The key from CC or BCC that it matches, unless it matches the routing key. */
  readonly furtherKey?: string | undefined
}

export interface TriedDeath {
  readonly reason: 'rejected' | 'expired' | 'maxlen'
  /** Undefined: the message keeps its keys. */
  readonly routingKey: string | undefined
  /** What becomes of the dead letter if no queue takes it; undefined: one does, or may. */
  readonly loss: 'dropped' | 'kept' | undefined
}

export interface TriedRoute {
  /** What a publisher would hear: a confirm, a return, a nack, or an error that ends its channel. */
  readonly outcome: 'routed' | 'unroutable' | 'nacked' | 'refused'
  /** The names of those that would get the message, that might, and that would refuse it. */
  readonly queues: readonly string[]
  readonly possibleQueues: readonly string[]
  readonly fullQueues: readonly string[]
  readonly hasSubscribers: boolean
  /** Each is followed by all that it leads to. */
  readonly steps: readonly RouteStep[]
  /** There are more steps than these. */
  readonly isCut: boolean
}

export interface Dependant {
  /** A policy is listed by itself only while nothing has the setting from it. */
  readonly kind: 'queue' | 'exchange' | 'policy'
  readonly name: string
  readonly setting: 'dead-letter-exchange' | 'alternate-exchange'
  /** The value of the setting. */
  readonly exchange: string
  /** The policy that it comes from; undefined: it is an argument. */
  readonly policy: string | undefined
}

export interface RouteReplies {
  readonly tryRoute: TriedRoute
  readonly tryDeadLetters: TriedRoute
  readonly findFullQueues: { readonly ids: readonly number[] }
  readonly listDependants: { readonly items: readonly Dependant[] }
}
