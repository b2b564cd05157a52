// What clients declare as definitions files have it: exchanges, queues and bindings.

import type { FieldTable } from '../message/value.ts'

export interface DeclaredExchange {
  /** Only of one that exists. */
  readonly id?: number
  readonly vhost: string
  readonly name: string
  readonly type: string
  readonly durable: boolean
  readonly autoDelete: boolean
  readonly internal: boolean
  readonly arguments: FieldTable
}

/** Its type is the argument `x-queue-type`. */
export interface DeclaredQueue {
  /** Only of one that exists. */
  readonly id?: number
  readonly vhost: string
  readonly name: string
  readonly durable: boolean
  readonly autoDelete: boolean
  readonly arguments: FieldTable
}

export interface DeclaredBinding {
  readonly vhost: string
  readonly source: string
  readonly destinationKind: 'queue' | 'exchange'
  readonly destination: string
  readonly routingKey: string
  readonly arguments: FieldTable
}

/** One of them. */
export type Declaration =
  | { readonly exchange: DeclaredExchange }
  | { readonly queue: DeclaredQueue }
  | { readonly binding: DeclaredBinding }
