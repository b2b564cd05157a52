// A shovel: it consumes from one source and publishes to one destination.

import { prefetchMax } from '../../../shared/links/keys.ts'
import type { ShovelDefinition } from '../../../shared/links/shovel.ts'
import { failuresGap } from '../../../shared/links/shovel-safety.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { LinkHost } from '../../host/link-host.ts'
import { UriRotation } from '../ends/connect.ts'
import type { RejectionGap } from '../ends/http/destination.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { LinkTask } from '../runtime/link.ts'
import { textTable } from '../runtime/transforms.ts'
import { ExchangeSubscription } from './exchange-subscription.ts'
import { describeEnd, openDestination, openSource } from './shovel-ends.ts'
import { shovelTransforms } from './shovel-transforms.ts'
import { StoredPlace } from './stored-place.ts'
import { StreamProgress } from './stream-progress.ts'
import { StreamRetries } from './stream-retries.ts'

export class Shovel implements LinkTask {
  readonly reconnectDelayMs: number
  private readonly host: LinkHost
  /** Undefined for a static shovel. */
  private readonly vhost: string | undefined
  private readonly name: string
  private readonly vhosts: ReadonlyMap<string, VhostRecord>
  private readonly definition: ShovelDefinition
  private readonly sourceUris: UriRotation
  private readonly destinationUris: UriRotation
  private readonly place: StoredPlace
  private readonly progress: StreamProgress
  private readonly subscription: ExchangeSubscription
  private unroutable = 0
  private unroutableAt: number | undefined
  /** How many messages are still to be moved. A reconnect does not begin the count anew. */
  private quota: { left: number } | undefined

  constructor(
    host: LinkHost,
    vhost: VhostRecord | undefined,
    name: string,
    given: ShovelDefinition,
    vhosts: ReadonlyMap<string, VhostRecord>,
  ) {
    const { deleteAfter, maxRate, prefetch } = given
    this.host = host
    this.vhost = vhost?.name
    this.name = name
    this.vhosts = vhosts
    this.reconnectDelayMs = given.reconnectDelayMs
    this.sourceUris = new UriRotation(given.source.uris)
    this.destinationUris = new UriRotation(given.destination.uris)
    this.quota = typeof deleteAfter === 'number' ? { left: deleteAfter } : undefined
    // A shovel with a limit takes no more from its source than it will forward soon, and it needs
    // confirms to know that its last message has arrived.
    const isLimited = deleteAfter !== 'never' || maxRate !== undefined
    const most = prefetch || prefetchMax
    this.definition = isLimited
      ? {
          ...given,
          ackMode: 'on-confirm',
          prefetch: Math.min(most, maxRate ?? most, this.quota?.left || most),
        }
      : given
    this.place = new StoredPlace(host, vhost?.id, name, given.source)
    this.progress = new StreamProgress(this.place, this.definition.ackMode !== 'no-ack')
    this.subscription = new ExchangeSubscription(host, vhost?.id, name, given.reconnectDelayMs)
  }

  async open(attempt: Attempt): Promise<void> {
    const { definition, name, progress, subscription, vhost } = this
    const { ackMode, deleteAfter, maxRate } = definition
    const { client, source, messages } = await this.sourceUris.open((uri) =>
      openSource(attempt, definition, uri, { name, progress, subscription, vhost }),
    )
    const destination = await this.destinationUris.open((uri) =>
      openDestination(attempt, definition, uri, {
        origin: this.origin(),
        sourceClient: client,
        gapOf: this.rejectionGap,
        onUnroutable: () => this.onUnroutable(attempt),
      }),
    )
    if (deleteAfter === 'queue-length') this.quota ??= { left: messages }
    const { quota } = this
    if (quota?.left === 0) return attempt.finish()
    const transforms = shovelTransforms(definition, this.origin(), this.host)
    const options = { ackMode, maxRate, quota, transforms }
    // A webhook retries by itself.
    if (ackMode !== 'on-confirm' || definition.destination.protocol === 'http')
      return attempt.forward(source, destination, options)
    const retries = new StreamRetries(attempt, destination)
    attempt.defer(() => retries.stop())
    attempt.forward(source, retries, { ...options, transforms: [retries.detect, ...transforms] })
  }

  describe(): JsonObject {
    const { destination, source } = this.definition
    const ends = Object.entries(this.ends()).map(([key, text]) => [key.replaceAll('-', '_'), text])
    return {
      src_protocol: source.protocol,
      dest_protocol: destination.protocol,
      ...Object.fromEntries(ends),
      remaining: this.quota?.left ?? 'unlimited',
      unroutable: this.unroutable,
      ...(this.unroutableAt !== undefined && { unroutable_at: this.unroutableAt }),
    }
  }

  /** A dynamic shovel deletes its own definition. */
  onFinished(): void {
    const { host, name, vhost } = this
    if (vhost === undefined) return
    host.port.command({ op: 'clearParameter', vhost, component: 'shovel', name }, ({ error }) => {
      if (error === undefined) return
      host.log.warn(`shovel '${name}' in vhost '${vhost}' could not delete itself: ${error.text}`)
    })
    host.flushSoon()
  }

  async discard(attempt: Attempt): Promise<void> {
    await this.place.remove()
    await this.subscription.remove(attempt, this.sourceUris.current())
  }

  /** An exchange without a subscriber is no failure, and holding its message would stop all others. */
  private onUnroutable(attempt: Attempt): void {
    this.unroutable++
    this.unroutableAt = this.host.wall()
    attempt.warn(
      'the exchange at its destination has dropped messages that it could route to no queue',
    )
  }

  private readonly rejectionGap: RejectionGap = (message) =>
    failuresGap(this.definition, this.sourceUris.current(), this.vhosts, {
      routingKey: message.routingKey(),
      headers: message.headers(),
    })

  private ends(): Readonly<Record<string, string | undefined>> {
    return {
      ...describeEnd('src', this.definition.source, this.sourceUris.current()),
      ...describeEnd('dest', this.definition.destination, this.destinationUris.current()),
    }
  }

  /** What forward headers say. */
  private origin(): FieldTable {
    return textTable({
      'shovelled-by': this.host.settings.cluster_name,
      'shovel-type': this.vhost === undefined ? 'static' : 'dynamic',
      'shovel-name': this.name,
      'shovel-vhost': this.vhost,
      ...this.ends(),
    })
  }
}
