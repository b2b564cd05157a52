// Everything that is declared. Every shard has the same copy, and so has the HTTP gateway. It is changed only
// by `apply`, and only as the registry has decided, so changes are not checked again here.

import { assert } from '../assert.ts'
import { ByteMap } from '../bytes/byte-map.ts'
import { isUnderWay, migrationOf, outboxName } from '../links/migration.ts'
import { canonicalTable } from '../message/field-equality.ts'
import type { FieldTable } from '../message/value.ts'
import { EMPTY_TABLE } from '../message/value.ts'
import { mapKey } from '../text-map.ts'
import { ArgumentCache } from './argument-cache.ts'
import type { IdRange } from './id-range.ts'
import { idMax } from './id-range.ts'
import { passwordFieldsOf } from './passwords.ts'
import { PolicySet } from './policies.ts'
import {
  assignExchangePolicies,
  assignQueuePolicies,
  countForPolicies,
  namesIn,
} from './policy-assignment.ts'
import type {
  BindingRecord,
  BindingTable,
  BindingTables,
  ExchangeRecord,
  QueueRecord,
  RouteTarget,
  UserRecord,
  VhostRecord,
} from './records.ts'
import type {
  BindingChange,
  LimitsChange,
  ParameterChange,
  PolicyChange,
  TopologyChange,
} from './topology-change.ts'
import type { TopologyDigests } from './topology-digests.ts'

/** What a shard has to do after a change was applied to its topology. */
export type TopologyEffect =
  | { readonly effect: 'queueCreated'; readonly queue: QueueRecord }
  | { readonly effect: 'queueDeleted'; readonly queue: QueueRecord }
  /** The queue was paused or resumed, or its vhost is traced from now on, or no longer. */
  | { readonly effect: 'queueControlled'; readonly queue: QueueRecord }
  /** The next three effects come only from exchanges that delay messages, drop duplicates or keep a history. */
  | { readonly effect: 'exchangeDeclared'; readonly exchange: ExchangeRecord }
  | { readonly effect: 'exchangeDeleted'; readonly exchange: ExchangeRecord }
  /** The exchange has begun or stopped to do so, or does it with other settings. */
  | { readonly effect: 'exchangeConfigured'; readonly exchange: ExchangeRecord }
  /** A policy has changed the settings of the queue. */
  | { readonly effect: 'queueConfigured'; readonly queue: QueueRecord }
  /** The queue has other arguments, or remembers other things of its earlier ones. */
  | { readonly effect: 'queueAltered'; readonly queue: QueueRecord }
  | { readonly effect: 'vhostDeleted'; readonly vhost: VhostRecord }
  /** The user may read or write less in the vhost, perhaps. `before` has the permissions that it had there. */
  | { readonly effect: 'accessChanged'; readonly before: UserRecord; readonly vhost: string }
  | { readonly effect: 'userDeleted'; readonly user: string }

type Change<K extends TopologyChange['change']> = Extract<TopologyChange, { readonly change: K }>

const nothingToDo: readonly TopologyEffect[] = []

/** A text that is different for each binding of the same exchange. */
export function bindingIdentity(
  binding: Pick<BindingChange, 'destinationKind' | 'destination' | 'routingKey' | 'arguments'>,
): string {
  const { destination, routingKey } = binding
  const parts = [
    binding.destinationKind,
    destination.length,
    destination,
    routingKey.length,
    routingKey,
    canonicalTable(binding.arguments),
  ]
  // V8 would keep a concatenation as a tree of its parts. `join` gives one flat string.
  return mapKey(parts.join(':'))
}

interface TopologyOptions {
  readonly digests?: TopologyDigests | undefined
  /** A copy only follows the decisions of the registry, so it need not know what the policies cost. */
  readonly isCopy?: boolean
}

export class Topology {
  /** Goes up with every change. Whatever was computed from an older version may be wrong. */
  version = 0
  /** The same, but queues that come and go with their bindings do not count. */
  exchangesVersion = 0
  readonly vhosts: Map<string, VhostRecord> = new Map()
  readonly vhostsById: Map<number, VhostRecord> = new Map()
  readonly queuesById: Map<number, QueueRecord> = new Map()
  /** Exclusive queues by the connection that owns them. */
  readonly queuesByOwner: Map<string, Set<QueueRecord>> = new Map()
  readonly users: Map<string, UserRecord> = new Map()
  /** Global runtime parameters, whose values are JSON. */
  readonly globalParameters: Map<string, unknown> = new Map()
  /** The highest id of the current range that a vhost, exchange or queue has had. */
  lastId = 0
  /**
   * Whether there ever was a migration, the queue of an MQTT bridge, or a parameter of a vhost that defines a link.
   * All do but HTTP sources, which the API serves.
   */
  hadLinks = false
  /** Only the shards of a cluster with several leaders have them. */
  readonly digests: TopologyDigests | undefined
  /** Undefined while the ids come from the first range, which has all. */
  #renewed: IdRange | undefined = undefined
  readonly #tables: BindingTables
  readonly #isCopy: boolean
  readonly #arguments = new ArgumentCache()

  constructor(tables: BindingTables, { digests, isCopy = false }: TopologyOptions = {}) {
    this.digests = digests
    this.#isCopy = isCopy
    this.#tables = tables
  }

  get idsLeft(): number {
    return (this.#renewed?.end ?? idMax) - this.lastId
  }

  /** The current range of ids, unless it is the first one. */
  get renewedIds(): IdRange | undefined {
    return this.#renewed && { ...this.#renewed, last: this.lastId }
  }

  /** Whether an id is still to be given out, as far as this copy knows. If not, an unknown id is of something deleted. */
  isFutureId(id: number): boolean {
    return id > this.lastId && id - this.lastId <= this.idsLeft
  }

  /** Notes that ids were given out up to `lastId`, or else as `renewed` says. */
  noteIds(lastId: number, renewed?: IdRange): void {
    if (renewed !== undefined && !isSameRange(renewed, this.#renewed)) {
      this.#renewed = renewed
      this.lastId = renewed.last
    }
    const id = renewed?.last ?? lastId
    if (this.isFutureId(id)) this.lastId = id
  }

  /** Removes everything, and then applies `changes`. But `lastId` never goes down. */
  become(changes: Iterable<TopologyChange>): void {
    this.vhosts.clear()
    this.vhostsById.clear()
    this.queuesById.clear()
    this.queuesByOwner.clear()
    this.users.clear()
    this.globalParameters.clear()
    this.digests?.buckets.bytes.fill(0)
    for (const change of changes) this.apply(change)
  }

  /** What a shard has to do that has ignored all effects so far. */
  *effectsOfAll(): Generator<TopologyEffect> {
    for (const vhost of this.vhosts.values())
      for (const exchange of vhost.exchanges.values()) yield* effectsOfDeclaring(exchange)
    for (const queue of this.queuesById.values()) yield { effect: 'queueCreated', queue }
  }

  /** Applies a change, and returns what the shard has to do about it. */
  apply(change: TopologyChange): readonly TopologyEffect[] {
    this.version++
    if (isOfQueue(change)) return this.#apply(change)
    this.exchangesVersion++
    this.digests?.buckets.toggle(this, change)
    const effects = this.#apply(change)
    this.digests?.buckets.toggle(this, change)
    return effects
  }

  #apply(change: TopologyChange): readonly TopologyEffect[] {
    switch (change.change) {
      case 'vhostAdded':
        return this.#addVhost(change)
      case 'vhostChanged':
        return this.#changeVhost(change)
      case 'vhostTraced':
        return this.#traceVhost(change)
      case 'vhostDeleted':
        return this.#deleteVhost(change.id)
      case 'exchangeDeclared':
        return this.#declareExchange(change)
      case 'exchangeDeleted':
        return this.#deleteExchange(this.#vhost(change.vhost), change.name)
      case 'queueDeclared':
        return this.#declareQueue(change)
      case 'queueDeleted':
        return this.#deleteQueue(this.#vhost(change.vhost), change.name)
      case 'queueAltered':
        return this.#alterQueue(change)
      case 'queuePaused':
        return this.#pauseQueue(change)
      case 'bound':
        return this.#bind(change)
      case 'unbound':
        return this.#unbind(change)
      case 'policySet':
      case 'policyCleared':
        return this.#applyPolicy(change)
      case 'parameterSet':
      case 'parameterCleared':
        return this.#applyParameter(change)
      case 'vhostLimitsSet':
      case 'userLimitsSet':
        return this.#setLimits(change)
      default:
        return this.#applyAccess(change)
    }
  }

  #applyPolicy(change: PolicyChange): readonly TopologyEffect[] {
    const vhost = this.#vhost(change.vhost)
    const set = change.operator ? vhost.operatorPolicies : vhost.policies
    if (change.change === 'policySet') set.set(change.policy, namesIn(vhost))
    else set.delete(change.name)
    const changed = change.change === 'policySet' ? change.policy.name : change.name
    // A vhost may have a policy for each of its queues, so not all of them are matched against all again.
    const isAffected = ({ name, operatorPolicy, policy }: QueueRecord | ExchangeRecord): boolean =>
      (change.operator ? operatorPolicy : policy)?.name === changed || set.matches(changed, name)
    const effects: TopologyEffect[] = []
    for (const exchange of vhost.exchanges.values()) {
      if (isAffected(exchange) && assignExchangePolicies(exchange))
        effects.push({ effect: 'exchangeConfigured', exchange })
    }
    for (const queue of vhost.queues.values()) {
      if (isAffected(queue) && assignQueuePolicies(queue))
        effects.push({ effect: 'queueConfigured', queue })
    }
    return effects
  }

  #applyParameter(change: ParameterChange): readonly TopologyEffect[] {
    const { vhost, component, name } = change
    const value = change.change === 'parameterSet' ? change.value : undefined
    if (vhost === undefined) {
      setOrDelete(this.globalParameters, name, value)
      this.hadLinks ||= isUnderWay(migrationOf(this.globalParameters))
    } else {
      const { parameters } = this.#vhost(vhost)
      const ofComponent = parameters.get(component) ?? new Map<string, unknown>()
      setOrDelete(ofComponent, name, value)
      parameters.set(component, ofComponent)
      this.hadLinks ||= component !== 'http-source'
    }
    return nothingToDo
  }

  #setLimits(change: LimitsChange): readonly TopologyEffect[] {
    if (change.change === 'vhostLimitsSet') this.#vhost(change.vhost).limits = change.limits
    else {
      const user = this.users.get(change.user)
      if (user !== undefined) user.limits = change.limits
    }
    return nothingToDo
  }

  #applyAccess(change: AccessChange): readonly TopologyEffect[] {
    switch (change.change) {
      case 'userSet':
        return this.#setUser(change)
      case 'userDeleted':
        this.users.delete(change.name)
        return [{ effect: 'userDeleted', user: change.name }]
      case 'permissionsSet':
        return this.#setPermissions(change)
      case 'permissionsCleared': {
        const user = this.users.get(change.user)
        const effects = effectsOfAccess(user, change.vhost)
        user?.permissions.delete(change.vhost)
        return effects
      }
      case 'topicPermissionsSet':
        return this.#setTopicPermissions(change)
      case 'topicPermissionsCleared': {
        const ofUser = this.users.get(change.user)?.topicPermissions
        if (change.exchange === undefined) ofUser?.delete(change.vhost)
        else ofUser?.get(change.vhost)?.delete(change.exchange)
        return nothingToDo
      }
    }
  }

  #vhost(id: number): VhostRecord {
    const vhost = this.vhostsById.get(id)
    assert(vhost !== undefined, 'a change names a vhost that there is')
    return vhost
  }

  #addVhost(change: Change<'vhostAdded'>): readonly TopologyEffect[] {
    const vhost: VhostRecord = {
      id: change.id,
      name: change.name,
      description: change.description,
      tags: change.tags,
      defaultQueueType: change.defaultQueueType,
      isProtected: change.isProtected === true,
      traced: false,
      limits: {},
      policies: new PolicySet(!this.#isCopy),
      operatorPolicies: new PolicySet(!this.#isCopy),
      parameters: new Map(),
      exchanges: new Map(),
      queues: new Map(),
      exchangesByBytes: new ByteMap(),
      queuesByBytes: new ByteMap(),
    }
    this.vhosts.set(vhost.name, vhost)
    this.vhostsById.set(vhost.id, vhost)
    this.noteIds(vhost.id)
    // Nobody declares the default exchange, so it has no id of its own, but that of its vhost.
    addExchange(vhost, vhost.id, '', 'direct', this.#tables.forDefaultExchange(vhost.queuesByBytes))
    return nothingToDo
  }

  #changeVhost(change: Change<'vhostChanged'>): readonly TopologyEffect[] {
    const vhost = this.#vhost(change.id)
    vhost.description = change.description
    vhost.tags = change.tags
    vhost.defaultQueueType = change.defaultQueueType
    vhost.isProtected = change.isProtected === true
    return nothingToDo
  }

  #traceVhost(change: Change<'vhostTraced'>): readonly TopologyEffect[] {
    const vhost = this.#vhost(change.id)
    vhost.traced = change.traced
    return [...vhost.queues.values()].map((queue) => ({ effect: 'queueControlled', queue }))
  }

  #deleteVhost(id: number): readonly TopologyEffect[] {
    const vhost = this.#vhost(id)
    const effects: TopologyEffect[] = []
    for (const name of [...vhost.queues.keys()]) effects.push(...this.#deleteQueue(vhost, name))
    for (const exchange of vhost.exchanges.values()) {
      exchange.deleted = true
      effects.push({ effect: 'exchangeDeleted', exchange })
    }
    for (const user of this.users.values()) {
      user.permissions.delete(vhost.name)
      user.topicPermissions.delete(vhost.name)
    }
    this.vhosts.delete(vhost.name)
    this.vhostsById.delete(id)
    effects.push({ effect: 'vhostDeleted', vhost })
    return effects
  }

  #declareExchange(change: Change<'exchangeDeclared'>): readonly TopologyEffect[] {
    const table = this.#tables.forExchange(change.type, change.arguments)
    const vhost = this.#vhost(change.vhost)
    const exchange = addExchange(vhost, change.id, change.name, change.type, table, change)
    this.noteIds(change.id)
    return effectsOfDeclaring(exchange)
  }

  #deleteExchange(vhost: VhostRecord, name: string): readonly TopologyEffect[] {
    const exchange = vhost.exchanges.get(name)
    assert(exchange !== undefined, 'a deleted exchange was there')
    for (const binding of exchange.inbound) removeOutbound(binding)
    // The exchange is deleted with its table, so only the destinations have to forget the bindings.
    for (const binding of exchange.outbound.values()) this.#removeInbound(binding)
    exchange.deleted = true
    countForPolicies(exchange, -1)
    vhost.exchanges.delete(name)
    vhost.exchangesByBytes.delete(name)
    return [{ effect: 'exchangeDeleted', exchange }]
  }

  #declareQueue(change: Change<'queueDeclared'>): readonly TopologyEffect[] {
    const vhost = this.#vhost(change.vhost)
    const { table, settings } = this.#arguments.share(change.arguments, change.type)
    const queue: QueueRecord = {
      kind: 'queue',
      id: change.id,
      vhost,
      name: change.name,
      type: change.type,
      durable: change.durable,
      autoDelete: change.autoDelete,
      owner: change.owner,
      declarer: change.declarer,
      // The queues of a user share one string.
      creator: change.creator && (this.users.get(change.creator)?.name ?? change.creator),
      arguments: table,
      policy: undefined,
      operatorPolicy: undefined,
      settings,
      shard: change.shard,
      inbound: new Set(),
      paused: false,
      deleted: false,
      routeMark: 0,
    }
    assignQueuePolicies(queue, change.alteration)
    countForPolicies(queue, 1)
    vhost.queues.set(queue.name, queue)
    // What is addressed to the outbox of a migration would come back into it for ever.
    if (this.#tables.routes && queue.name !== outboxName) vhost.queuesByBytes.set(queue.name, queue)
    this.queuesById.set(queue.id, queue)
    if (queue.owner !== undefined) {
      const owned = this.queuesByOwner.get(queue.owner)
      if (owned === undefined) this.queuesByOwner.set(queue.owner, new Set([queue]))
      else owned.add(queue)
    }
    this.noteIds(queue.id)
    this.hadLinks ||= bridgeQueue.test(queue.name)
    return [{ effect: 'queueCreated', queue }]
  }

  #deleteQueue(vhost: VhostRecord, name: string): readonly TopologyEffect[] {
    const queue = vhost.queues.get(name)
    assert(queue !== undefined, 'a deleted queue was there')
    for (const binding of queue.inbound) removeOutbound(binding)
    queue.inbound.clear()
    queue.deleted = true
    countForPolicies(queue, -1)
    vhost.queues.delete(name)
    vhost.queuesByBytes.delete(name)
    this.queuesById.delete(queue.id)
    if (queue.owner !== undefined) this.#disown(queue, queue.owner)
    return [{ effect: 'queueDeleted', queue }]
  }

  #alterQueue(change: Change<'queueAltered'>): readonly TopologyEffect[] {
    const queue = this.#vhost(change.vhost).queues.get(change.name)
    assert(queue !== undefined, 'an altered queue is there')
    queue.type = change.type
    queue.arguments = change.arguments
    assignQueuePolicies(queue, change.alteration)
    return [{ effect: 'queueAltered', queue }]
  }

  #pauseQueue(change: Change<'queuePaused'>): readonly TopologyEffect[] {
    const queue = this.#vhost(change.vhost).queues.get(change.name)
    assert(queue !== undefined, 'a paused queue is there')
    queue.paused = change.paused
    return [{ effect: 'queueControlled', queue }]
  }

  #disown(queue: QueueRecord, owner: string): void {
    const owned = this.queuesByOwner.get(owner)
    owned?.delete(queue)
    if (owned?.size === 0) this.queuesByOwner.delete(owner)
  }

  #bind(change: BindingChange): readonly TopologyEffect[] {
    const vhost = this.#vhost(change.vhost)
    const source = vhost.exchanges.get(change.source)
    const destination = targetOf(vhost, change)
    assert(source !== undefined && destination !== undefined, 'both ends of a binding are there')
    const binding: BindingRecord = {
      source,
      destination,
      routingKey: change.routingKey,
      arguments: sharedIfEmpty(change.arguments),
      identity: bindingIdentity(change),
    }
    source.outbound.set(binding.identity, binding)
    destination.inbound.add(binding)
    this.digests?.queues.toggle(binding)
    if (isForPacketIds(binding)) {
      source.packetIdTable ??= this.#tables.forExchange('direct', EMPTY_TABLE)
      source.packetIdTable.add(binding)
    } else source.table.add(binding)
    return nothingToDo
  }

  #unbind(change: BindingChange): readonly TopologyEffect[] {
    const source = this.#vhost(change.vhost).exchanges.get(change.source)
    const binding = source?.outbound.get(bindingIdentity(change))
    assert(binding !== undefined, 'a binding that goes was there')
    this.#removeInbound(binding)
    removeOutbound(binding)
    return nothingToDo
  }

  #removeInbound(binding: BindingRecord): void {
    binding.destination.inbound.delete(binding)
    this.digests?.queues.toggle(binding)
  }

  #setUser(change: Change<'userSet'>): readonly TopologyEffect[] {
    const old = this.users.get(change.name)
    this.users.set(change.name, {
      name: change.name,
      incarnation: change.incarnation ?? '',
      ...passwordFieldsOf(change),
      tags: change.tags,
      limits: old?.limits ?? {},
      permissions: old?.permissions ?? new Map(),
      topicPermissions: old?.topicPermissions ?? new Map(),
    })
    return nothingToDo
  }

  #setPermissions(change: Change<'permissionsSet'>): readonly TopologyEffect[] {
    const { configure, read, write } = change
    const permission = { configure, write, read, matchers: {} }
    const user = this.users.get(change.user)
    const old = user?.permissions.get(change.vhost)
    const isSame = old?.read === read && old.write === write
    const effects = isSame ? nothingToDo : effectsOfAccess(user, change.vhost)
    user?.permissions.set(change.vhost, permission)
    return effects
  }

  #setTopicPermissions(change: Change<'topicPermissionsSet'>): readonly TopologyEffect[] {
    const { read, write } = change
    const permission = { write, read, matchers: {}, ofClients: undefined }
    const user = this.users.get(change.user)
    const ofUser = user?.topicPermissions
    const ofVhost = ofUser?.get(change.vhost)
    // The first topic permission of an exchange narrows too, since all keys were allowed without one.
    const old = ofVhost?.get(change.exchange)
    const isSame = old?.read === read && old.write === write
    const effects = isSame ? nothingToDo : effectsOfAccess(user, change.vhost)
    if (ofVhost !== undefined) ofVhost.set(change.exchange, permission)
    else ofUser?.set(change.vhost, new Map([[change.exchange, permission]]))
    return effects
  }
}

function isSameRange(one: IdRange, other: IdRange | undefined): boolean {
  return one.after === other?.after && one.end === other.end
}

/** Has to be called before the permissions are changed. */
function effectsOfAccess(user: UserRecord | undefined, vhost: string): readonly TopologyEffect[] {
  const permission = user?.permissions.get(vhost)
  if (user === undefined || permission === undefined) return nothingToDo
  const permissions = new Map([[vhost, permission]])
  const topicPermissions = new Map([[vhost, new Map(user.topicPermissions.get(vhost))]])
  return [{ effect: 'accessChanged', before: { ...user, permissions, topicPermissions }, vhost }]
}

type AccessChange = Exclude<
  TopologyChange,
  | BindingChange
  | PolicyChange
  | ParameterChange
  | LimitsChange
  | Change<'vhostAdded' | 'vhostChanged' | 'vhostTraced' | 'vhostDeleted'>
  | Change<'exchangeDeclared' | 'exchangeDeleted'>
  | Change<'queueDeclared' | 'queueDeleted' | 'queueAltered' | 'queuePaused'>
>

interface ExchangeFlags {
  readonly durable: boolean
  readonly autoDelete: boolean
  readonly internal: boolean
  readonly arguments: FieldTable
  readonly declarer?: string | undefined
}

const predeclared: ExchangeFlags = {
  durable: true,
  autoDelete: false,
  internal: false,
  arguments: [],
}

function addExchange(
  vhost: VhostRecord,
  id: number,
  name: string,
  type: string,
  table: BindingTable,
  flags: ExchangeFlags = predeclared,
): ExchangeRecord {
  const exchange: ExchangeRecord = {
    kind: 'exchange',
    id,
    vhost,
    name,
    type,
    durable: flags.durable,
    autoDelete: flags.autoDelete,
    internal: flags.internal,
    arguments: flags.arguments,
    declarer: flags.declarer,
    policy: undefined,
    operatorPolicy: undefined,
    delayed: false,
    deduplication: undefined,
    packetIdTable: undefined,
    alternate: undefined,
    outbound: new Map(),
    inbound: new Set(),
    table,
    deleted: false,
    routeMark: 0,
  }
  assignExchangePolicies(exchange)
  countForPolicies(exchange, 1)
  vhost.exchanges.set(name, exchange)
  vhost.exchangesByBytes.set(name, exchange)
  return exchange
}

function effectsOfDeclaring(exchange: ExchangeRecord): readonly TopologyEffect[] {
  const { deduplication, delayed, table } = exchange
  const special = delayed || deduplication !== undefined || table.historyLength !== undefined
  return special ? [{ effect: 'exchangeDeclared', exchange }] : nothingToDo
}

/** There may be a hundred thousand bindings, and few have arguments. */
function sharedIfEmpty(table: FieldTable): FieldTable {
  return table.length === 0 ? EMPTY_TABLE : table
}

function setOrDelete(map: Map<string, unknown>, key: string, value: unknown): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}

function targetOf(vhost: VhostRecord, change: BindingChange): RouteTarget | undefined {
  return change.destinationKind === 'queue'
    ? vhost.queues.get(change.destination)
    : vhost.exchanges.get(change.destination)
}

/** Removes a binding from its source, but not from its destination. */
function removeOutbound(binding: BindingRecord): void {
  binding.source.outbound.delete(binding.identity)
  if (isForPacketIds(binding)) binding.source.packetIdTable?.remove(binding)
  else binding.source.table.remove(binding)
}

export const packetIdQueue: RegExp = /^mqtt-subscription-(.*)qos2(?:-\d+)?$/s

/** An MQTT session binds its queues for packet ids with the name of one (gateways/mqtt/session/received-ids.ts). */
export function isPacketIdBinding(queue: string, routingKey: string): boolean {
  const session = packetIdQueue.exec(routingKey)?.[1]
  return session !== undefined && session === packetIdQueue.exec(queue)?.[1]
}

function isForPacketIds({ destination, routingKey }: BindingRecord): boolean {
  return destination.kind === 'queue' && isPacketIdBinding(destination.name, routingKey)
}

/** The queue of an MQTT bridge's local session. It captures the bridge's name, which is shortened if it is long. */
export const bridgeQueue: RegExp = /^mqtt-subscription-\$bridge\/(.*)qos1$/s

/** Whether the queue is that of an MQTT session which only this node can have: a clean one, or a bridge's. */
export function isOfLocalSession({ name, owner }: QueueRecord): boolean {
  return owner === undefined ? bridgeQueue.test(name) : /^mqtt-subscription-.*qos1$/s.test(name)
}

function isOfQueue(change: TopologyChange): boolean {
  if (change.change === 'bound' || change.change === 'unbound')
    return change.destinationKind === 'queue'
  return change.change === 'queueDeclared' || change.change === 'queueDeleted'
}
