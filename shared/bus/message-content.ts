// A message as it is shown to somebody who looks at it.

import type { BasicProperties } from '../message/properties.ts'

export interface MessageContent {
  readonly exchange: string
  readonly routingKey: string
  readonly properties: BasicProperties
  /** The first bytes of the body, and how many there are in all. */
  readonly body: Uint8Array
  readonly bodySize: number
}
