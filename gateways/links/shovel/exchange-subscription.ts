// The queue in which the messages of `src-exchange` wait for a shovel, also while it is disconnected. Its name and its
// binding are stored here, since AMQP cannot list either.

import { randomBytes } from 'node:crypto'
import { ReplyCode } from '../../../shared/errors.ts'
import type { QueueEnd } from '../../../shared/links/shovel.ts'
import { shovelDefaultVhost } from '../../../shared/links/shovel.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, longField, textField } from '../../../shared/message/value.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { BrokerClient, Declared } from '../ends/broker-client.ts'
import {
  declareIfMissing,
  deleteQueue,
  durableQueue,
  purposeArgument,
  temporaryQueue,
  unlessRefused,
} from '../ends/broker-client.ts'
import { connectBroker } from '../ends/connect.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { keepRenewing } from '../runtime/renewal.ts'
import type { StoredRow } from '../runtime/stored-row.ts'
import { shovelRow } from '../runtime/stored-row.ts'

interface Row {
  readonly queue: string
  readonly exchange: string
  readonly routingKey: string
}

/** A queue whose shovel could not delete it must not fill its broker for ever. */
const expiresMs = 7 * 24 * 3600 * 1000
const usualArguments: FieldTable = [
  [purposeArgument, textField('shovel')],
  ['x-queue-type', textField('classic')],
  ['x-expires', longField(expiresMs)],
]

export class ExchangeSubscription {
  private readonly row: StoredRow<Row>
  private readonly name: string
  private readonly reconnectDelayMs: number
  /** The row goes with its vhost, before the shovel hears of that. */
  private queue: string | undefined

  /** `vhostId` is undefined for a static shovel. */
  constructor(host: LinkHost, vhostId: number | undefined, name: string, reconnectDelayMs: number) {
    this.row = shovelRow(host, 'queue', vhostId, name)
    this.name = name
    this.reconnectDelayMs = reconnectDelayMs
  }

  async open(
    attempt: Attempt,
    client: BrokerClient,
    uri: LinkUri,
    end: QueueEnd,
  ): Promise<Declared> {
    const { exchange = '', queueArguments, routingKey = '' } = end
    const stored = await this.row.read()
    const row = { queue: stored?.queue ?? this.newName(), exchange, routingKey }
    this.queue = row.queue
    if (stored === undefined) await this.row.write(row)
    const usual = usualArguments.filter(([key]) => fieldOf(queueArguments, key) === undefined)
    const queue = durableQueue(row.queue, [...usual, ...queueArguments])
    const lasting = await unlessRefused(ReplyCode.ACCESS_REFUSED, declareIfMissing(client, queue))
    const declared = lasting ?? (await client.declare(temporaryQueue()))
    if (lasting === undefined) {
      attempt.warn(
        `it may not declare the queue '${row.queue}' at its source, so it misses messages while it is disconnected`,
      )
    }
    const bind = async (): Promise<number> => {
      await client.declare({ op: 'queueBind', ...row, queue: declared.queue, arguments: [] })
      return 1
    }
    await bind()
    if (
      stored !== undefined &&
      (stored.exchange !== exchange || stored.routingKey !== routingKey)
    ) {
      const unbind = { op: 'queueUnbind', ...stored, arguments: [] } as const
      // The default exchange has no bindings, and the user may have lost access to the old one.
      await unlessRefused(ReplyCode.ACCESS_REFUSED, client.declare(unbind))
      await this.row.write(row)
    }
    keepRenewing(attempt, uri.shown, this.reconnectDelayMs, bind)
    return declared
  }

  /** Deletes the queue with its messages, if there is one at `uri`. */
  async remove(attempt: Attempt, uri: LinkUri): Promise<void> {
    const queue = this.queue ?? (await this.row.read())?.queue
    if (queue === undefined) return
    await this.row.write(undefined)
    await deleteQueue(await connectBroker(attempt, uri, shovelDefaultVhost), queue)
  }

  /** Shovels of other brokers and vhosts may have the same name. */
  private newName(): string {
    return `shovel: ${[...this.name].slice(0, 50).join('')} ${randomBytes(9).toString('base64url')}`
  }
}
