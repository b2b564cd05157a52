// A client of a broker that has exchanges and queues: this node (local/), or another one (amqp091/). Shovels
// and federation do the same with both.

import type { OpOf } from '../../../shared/bus/control.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import type { Site } from '../../../shared/links/hops.ts'
import type { AckMode } from '../../../shared/links/keys.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Destination, Source } from '../runtime/ends.ts'

type DeclarationName =
  | 'queueDeclare'
  | 'queueBind'
  | 'queueUnbind'
  | 'queueDelete'
  | 'exchangeDeclare'
  | 'exchangeBind'
  | 'exchangeUnbind'
  | 'exchangeDelete'

export type DeclarationOf<K extends DeclarationName> = Omit<OpOf<K>, 'connection'>
export type Declaration = { [K in DeclarationName]: DeclarationOf<K> }[DeclarationName]

/** The answer to `queueDeclare`. Other declarations give an empty name. */
export interface Declared {
  readonly queue: string
  readonly messages: number
  readonly consumers: number
}

/** The argument that marks the queues and exchanges which links declare for themselves. */
export const purposeArgument = 'x-internal-purpose'

export interface ConsumeOptions {
  readonly queue: string
  readonly tag: string
  readonly prefetch: number
  readonly ackMode: AckMode
  readonly arguments: FieldTable
  /** Hears the reason if the broker refuses the consumer. The attempt fails then. */
  readonly onRefused?: ((text: string) => void) | undefined
  /** Hears when the broker has accepted the consumer. */
  readonly onStarted?: (() => void) | undefined
}

export interface PublishOptions {
  readonly ackMode: AckMode
  /** The queue that all messages are routed to, if there is one. When it is deleted, the link fails. */
  readonly queue: string | undefined
  /**
   * Without `queue`: hears of each message that its exchange could not route. Those with a delay are left out, since
   * an exchange would return them at once, although a queue may be bound before their time.
   */
  readonly onUnroutable?: () => void
}

/** It serves one source or one destination. */
export interface BrokerClient {
  readonly site: Site & { readonly vhost: string }
  readonly isWarren: boolean
  /** Rejects with BrokerError. Several may be on their way at once. */
  declare(declaration: Declaration): Promise<Declared>
  /** The source can be started again after it was stopped. */
  openSource(options: ConsumeOptions): Promise<Source>
  openDestination(options: PublishOptions): Promise<Destination>
}

/** A broker has refused something. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError'
  readonly code: number

  constructor(where: string, { code, text }: { readonly code: number; readonly text: string }) {
    super(`${where}: ${text}`)
    this.code = code
  }
}

/** Gives undefined where `request` is refused with this reply code. */
export async function unlessRefused<T>(code: number, request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (error instanceof BrokerError && error.code === code) return undefined
    throw error
  }
}

type Resource = DeclarationOf<'queueDeclare'> | DeclarationOf<'exchangeDeclare'>

export function lookUp(client: BrokerClient, resource: Resource): Promise<Declared | undefined> {
  return unlessRefused(ReplyCode.NOT_FOUND, client.declare({ ...resource, passive: true }))
}

/** What is there already is used, whatever its type and arguments are. */
export async function declareIfMissing(
  client: BrokerClient,
  resource: Resource,
): Promise<Declared> {
  return (await lookUp(client, resource)) ?? client.declare(resource)
}

export function durableQueue(queue: string, table: FieldTable): DeclarationOf<'queueDeclare'> {
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  return { op: 'queueDeclare', queue, ...flags, arguments: table }
}

/** It gets its name from the broker, and goes with the connection. */
export function temporaryQueue(): DeclarationOf<'queueDeclare'> {
  return { ...durableQueue('', []), durable: false, exclusive: true }
}

export function deleteQueue(client: BrokerClient, queue: string): Promise<Declared> {
  return client.declare({ op: 'queueDelete', queue, ifUnused: false, ifEmpty: false })
}

export function cancelledText(queue: string): string {
  return `the consumer was cancelled: queue '${queue}' was deleted or is not available`
}

export function unroutableText(queue: string | undefined): string {
  return `queue '${queue}' does not exist any more`
}
