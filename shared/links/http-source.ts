// The definition of an HTTP source: the value of a runtime parameter of the component `http-source`.
// docs/messaging/webhooks.md explains the keys.

import { DefinitionError, Keys } from './keys.ts'
import { readSecrets } from './signature.ts'

export interface HttpSourceDefinition {
  readonly secrets: readonly Uint8Array[]
  readonly signature: 'standard' | 'github'
  readonly exchange: string
  readonly routingKey: string
  /** The request's headers that become headers of the message, in lower case. */
  readonly headers: readonly string[]
  readonly bodyBytesMax: number
}

/** Throws DefinitionError. */
export function readHttpSource(json: unknown): HttpSourceDefinition {
  const keys = new Keys(json)
  const [queue, exchange] = [keys.name('queue'), keys.name('exchange')]
  if ((queue === undefined) === (exchange === undefined)) {
    throw new DefinitionError('either queue or exchange is required')
  }
  const headers = keys.any('headers') === undefined ? [] : keys.texts('headers')
  const source: HttpSourceDefinition = {
    secrets: readSecrets(keys, 'secret'),
    signature: keys.oneOf('signature', ['standard', 'github']) ?? 'standard',
    exchange: exchange ?? '',
    routingKey: queue ?? keys.name('routing-key') ?? '',
    headers: headers.map((name) => name.toLowerCase()),
    bodyBytesMax: keys.integer('max-size', 1) ?? 1024 * 1024,
  }
  keys.finish()
  return source
}
