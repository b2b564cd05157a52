// What the link of a federated exchange declares at its upstream. The names are those that RabbitMQ uses.
//
//   upstream exchange --(copies of the bindings here)--> internal exchange A or B --> queue --> link
//
// AMQP cannot list bindings, so a link that connects does not know which old ones are left. It binds a new
// internal exchange, and then deletes the old one. The queue misses no message meanwhile.

import { createHash } from 'node:crypto'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { fieldOfHop, hasVisited, hopsIn } from '../../../shared/links/hops.ts'
import type { UpstreamDefinition } from '../../../shared/links/upstream.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { canonicalTable } from '../../../shared/message/field-equality.ts'
import type { FieldEntry } from '../../../shared/message/value.ts'
import { integerOf, longField, tableField, textField } from '../../../shared/message/value.ts'
import { mapKey } from '../../../shared/text-map.ts'
import type { BindingRecord, ExchangeRecord } from '../../../shared/topology/records.ts'
import type { BrokerClient, DeclarationOf, Declared } from '../ends/broker-client.ts'
import {
  BrokerError,
  declareIfMissing,
  deleteQueue,
  durableQueue,
  lookUp,
  purposeArgument,
  unlessRefused,
} from '../ends/broker-client.ts'
import { connectBroker } from '../ends/connect.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { lastingName } from '../runtime/lasting-name.ts'
import { textTable } from '../runtime/transforms.ts'

const purpose: FieldEntry = [purposeArgument, textField('federation')]
/** The argument with the hops of a binding. */
const boundFrom = 'x-bound-from'
/** So many bindings are sent without waiting for an answer. */
const bindingsPerRoundTrip = 200

type Suffix = 'A' | 'B'
type Binding = Pick<BindingRecord, 'routingKey' | 'arguments'>

export interface FederatedExchange {
  readonly attempt: Attempt
  readonly exchange: ExchangeRecord
  readonly upstream: UpstreamDefinition
  readonly uri: LinkUri
}

export class UpstreamResources {
  client: BrokerClient
  /** What is bound to the exchange here beside its declared bindings. */
  subscriptions: readonly Binding[] = []
  /** The names of the upstream exchange and of the queue. */
  readonly source: string
  readonly queue: string
  private readonly link: FederatedExchange
  private readonly clusterName: string
  private suffix: Suffix = 'A'
  /** The bindings of the current internal exchange, by `identityOf`. */
  private bound: Map<string, Binding> = new Map()

  private constructor(link: FederatedExchange, client: BrokerClient, ownName: string) {
    const { name, vhost } = link.exchange
    this.link = link
    this.client = client
    this.clusterName = link.attempt.host.settings.cluster_name
    this.source = link.upstream.exchange ?? name
    const parts = [ownName]
    if (client.site.vhost !== vhost.name) parts.push(vhost.name, name)
    else if (this.source !== name) parts.push(name)
    this.queue = shortened(`federation: ${this.source} -> ${parts.join(':')}`)
  }

  static async declare(link: FederatedExchange): Promise<UpstreamResources> {
    const resources = new UpstreamResources(
      link,
      await connect(link),
      await lastingName(link.attempt.host),
    )
    await declareIfMissing(resources.client, resources.sourceExchange())
    const { consumers } = await resources.declareQueue()
    if (consumers > 0) throw new Error(resources.takenText())
    const hasA = await lookUp(resources.client, resources.internalExchange('A'))
    const hasB = await lookUp(resources.client, resources.internalExchange('B'))
    // If both are there, a switch was interrupted, and neither may go before the other is complete.
    if (!hasA || hasB) await resources.switchTo('A')
    if (hasA) await resources.switchTo('B')
    return resources
  }

  /** Makes the bindings at the upstream equal to those here. */
  async updateBindings(): Promise<void> {
    const before = this.bound
    const wanted = new Map<string, Binding>()
    for (const binding of [...this.link.exchange.outbound.values(), ...this.subscriptions]) {
      const identity = identityOf(binding)
      const copy = before.get(identity) ?? this.copyOf(binding)
      if (copy !== undefined) wanted.set(identity, copy)
    }
    this.bound = wanted
    await this.send('exchangeBind', without(wanted, before))
    await this.send('exchangeUnbind', without(before, wanted))
  }

  /** Makes all bindings again, and gives the number of requests. Rejects if one of the exchanges is gone. */
  async renew(): Promise<number> {
    for (const exchange of [this.sourceExchange(), this.internalExchange(this.suffix)]) {
      await this.client.declare({ ...exchange, passive: true })
    }
    // `bound` is asked for each batch, so that what `updateBindings` has removed meanwhile does not come back.
    for (const batch of batchesOf([...this.bound.keys()])) {
      await this.send(
        'exchangeBind',
        batch.flatMap((identity) => this.bound.get(identity) ?? []),
      )
    }
    return 2 + this.bound.size
  }

  /** The internal exchange is auto-delete, so it goes with the queue. */
  async delete(): Promise<void> {
    await deleteQueue(this.client, this.queue)
  }

  /** Two links on one queue would get half of the messages each, and remove each other's bindings. */
  private takenText(): string {
    return (
      `the upstream queue '${this.queue}' has a consumer already. That is a broken connection of this link which ` +
      'the upstream has not noticed yet, a second upstream for the same place, or another broker with this ' +
      'cluster_name: give each its own'
    )
  }

  private async declareQueue(): Promise<Declared> {
    const { attempt, upstream } = this.link
    const { expiresMs, messageTtlMs, queueType } = upstream
    const table: FieldEntry[] = [purpose, ['x-queue-type', textField(queueType)]]
    if (expiresMs !== undefined) table.push(['x-expires', longField(expiresMs)])
    if (messageTtlMs !== undefined) table.push(['x-message-ttl', longField(messageTtlMs)])
    const queue = durableQueue(this.queue, table)
    const declared = await unlessRefused(ReplyCode.PRECONDITION_FAILED, this.client.declare(queue))
    if (declared !== undefined) return declared
    attempt.host.log.warn(
      `${attempt.title}: the upstream queue '${this.queue}' keeps its old expires, message-ttl and ` +
        'queue-type, since it may have messages; delete it there to get the new ones',
    )
    return declareIfMissing(this.client, queue)
  }

  private async switchTo(suffix: Suffix): Promise<void> {
    const { queue } = this
    const internal = this.internalExchange(suffix)
    try {
      await declareIfMissing(this.client, internal)
    } catch (error) {
      // A broker without federation does not know the type, and some close the connection for that.
      const code = error instanceof BrokerError ? error.code : undefined
      if (code === ReplyCode.COMMAND_INVALID) this.client = await connect(this.link)
      else if (code !== ReplyCode.PRECONDITION_FAILED) throw error
      await this.client.declare({ ...internal, type: 'fanout', arguments: [purpose] })
    }
    const { exchange } = internal
    await this.client.declare({ op: 'queueBind', queue, exchange, routingKey: '', arguments: [] })
    this.suffix = suffix
    this.bound = new Map()
    await this.updateBindings()
    const old = `${queue} ${suffix === 'A' ? 'B' : 'A'}`
    await this.client.declare({ op: 'exchangeDelete', exchange: old, ifUnused: false })
  }

  private async send(op: 'exchangeBind' | 'exchangeUnbind', bindings: Binding[]): Promise<void> {
    const ends = { source: this.source, destination: `${this.queue} ${this.suffix}` }
    for (const batch of batchesOf(bindings)) {
      await Promise.all(batch.map((binding) => this.client.declare({ op, ...ends, ...binding })))
    }
  }

  /** The binding with one more hop. Undefined if it has gone far enough, or has come from the upstream. */
  private copyOf({ arguments: table, routingKey }: Binding): Binding | undefined {
    // MQTT and STOMP can bind with keys that AMQP cannot carry.
    if (!fitsShortstr(routingKey)) return undefined
    const { maxHops } = this.link.upstream
    const { name, vhost } = this.link.exchange
    const hops = hopsIn(table, boundFrom)
    const allowed = integerOf(fieldOfHop(hops[0], 'hops'))
    const left = allowed === undefined ? maxHops : Math.min(Number(allowed) - 1, maxHops)
    if (left <= 0 || hasVisited(hops, this.client.site)) return undefined
    const exchange = `${vhost.name}:${name} ${this.suffix}`
    const hop = tableField([
      ...textTable({ 'cluster-name': this.clusterName, vhost: vhost.name, exchange }),
      ['hops', { type: 's', value: left }],
    ])
    const others = table.filter(([key]) => key !== boundFrom)
    return { routingKey, arguments: [...others, [boundFrom, { type: 'A', value: [hop, ...hops] }]] }
  }

  private sourceExchange(): DeclarationOf<'exchangeDeclare'> {
    const { arguments: table, autoDelete, durable, internal, type } = this.link.exchange
    const flags = { passive: false, durable, autoDelete, internal }
    return { op: 'exchangeDeclare', exchange: this.source, type, ...flags, arguments: table }
  }

  /** Its type keeps messages that the link would drop from crossing the network. */
  private internalExchange(suffix: Suffix): DeclarationOf<'exchangeDeclare'> {
    const downstream = textTable({
      'x-downstream-name': this.clusterName,
      'x-downstream-vhost': this.link.exchange.vhost.name,
    })
    return {
      op: 'exchangeDeclare',
      exchange: `${this.queue} ${suffix}`,
      type: 'x-federation-upstream',
      passive: false,
      durable: true,
      autoDelete: true,
      internal: true,
      arguments: [['x-max-hops', longField(this.link.upstream.maxHops)], ...downstream, purpose],
    }
  }
}

function connect({ attempt, exchange, uri }: FederatedExchange): Promise<BrokerClient> {
  return connectBroker(attempt, uri, exchange.vhost.name)
}

const identities: WeakMap<Binding, string> = new WeakMap()

/** Bindings that differ only in their destination need one copy. */
function identityOf(binding: Binding): string {
  let identity = identities.get(binding)
  if (identity === undefined) {
    identity = mapKey(JSON.stringify([binding.routingKey, canonicalTable(binding.arguments)]))
    identities.set(binding, identity)
  }
  return identity
}

function* batchesOf<T>(items: readonly T[]): Generator<T[]> {
  for (let at = 0; at < items.length; at += bindingsPerRoundTrip)
    yield items.slice(at, at + bindingsPerRoundTrip)
}

function without(these: Map<string, Binding>, those: Map<string, Binding>): Binding[] {
  return [...these].filter(([identity]) => !those.has(identity)).map(([, binding]) => binding)
}

/** A name has at most 255 bytes, and the suffix of the internal exchange takes two. */
function shortened(name: string): string {
  if (Buffer.byteLength(name) <= 253) return name
  return `${[...name].slice(0, 50).join('')} ${createHash('sha256').update(name).digest('base64url')}`
}
