// All that is declared and must survive a restart, as rows of a key-value store.
//
//   key    kind (u8), then its parts: ids as u32, texts as length (u16) and UTF-8 bytes
//   value  CRC-32 of the key and of what follows (u32), then msgpack of the change that declares it
//
// Integers are big-endian, and kinds are numbered so that rows can be applied in the order of their
// keys. Policies, parameters and limits have keys that begin with the key of their vhost or user.
// So they come right after it, and before everything to which a policy may apply.
//
// This decides which rows a change writes and removes. It needs the topology as it is before the
// change.

import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { assert } from '../../../shared/assert.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import { canonicalTable } from '../../../shared/message/field-equality.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { IdRange, UsedIds } from '../../../shared/topology/id-range.ts'
import { idMax } from '../../../shared/topology/id-range.ts'
import type {
  BindingRecord,
  ExchangeRecord,
  QueueRecord,
  UserRecord,
  VhostRecord,
} from '../../../shared/topology/records.ts'
import { isStored } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type {
  BindingChange,
  LimitsChange,
  ParameterChange,
  PolicyChange,
  QueueAltered,
  TopologyChange,
} from '../../../shared/topology/topology-change.ts'
import { bindingChange, queueDeclared } from '../../../shared/topology/topology-copy.ts'
import type { RowBatch } from './row-batch.ts'

/** What a row says: a declaration, or a fact about the node itself. */
export type MetadataRow =
  | TopologyChange
  /** See UsedIds. */
  | { readonly change: 'lastId'; readonly id: number; readonly renewed?: IdRange }
  /**
   * The first vhost and user were created. So the next start does not create them again, even if
   * they were deleted since.
   */
  | { readonly change: 'provisioned' }

export type QueueRow = Extract<TopologyChange, { readonly change: 'queueDeclared' }>

/** The first byte of a key. */
const Kind = {
  node: 1,
  vhost: 2,
  user: 3,
  permission: 4,
  topicPermission: 5,
  exchange: 6,
  queue: 7,
  binding: 8,
} as const
type Kind = (typeof Kind)[keyof typeof Kind]

/**
 * Longer keys are replaced by their hash, since LMDB takes only keys up to 1978 bytes. The row
 * itself contains everything.
 */
const keySizeMax = 1024

/**
 * Adds to `batch` the rows that `change` writes and removes. To be called before `change` is
 * applied to `topology`.
 */
export function collectRows(topology: Topology, change: TopologyChange, batch: RowBatch): void {
  switch (change.change) {
    case 'vhostAdded':
      return put(batch, key(Kind.vhost, change.id), change)
    case 'vhostChanged': {
      const { name } = vhostOf(topology, change.id)
      return put(batch, key(Kind.vhost, change.id), { ...change, change: 'vhostAdded', name })
    }
    case 'vhostTraced':
      return
    case 'vhostDeleted':
      return removeVhost(topology, vhostOf(topology, change.id), batch)
    case 'exchangeDeclared':
      if (isStored(change)) put(batch, key(Kind.exchange, change.vhost, change.name), change)
      return
    case 'exchangeDeleted':
      return removeExchange(vhostOf(topology, change.vhost).exchanges.get(change.name), batch)
    case 'queueDeclared':
      if (isStored(change)) collectQueueRow(change, batch)
      return
    case 'queueAltered':
      return collectAlteredRow(topology, change, batch)
    case 'queuePaused':
      return collectPauseRow(topology, change, batch)
    case 'queueDeleted':
      return removeQueue(vhostOf(topology, change.vhost).queues.get(change.name), batch)
    case 'bound':
      if (isStoredBinding(topology, change)) put(batch, bindingKey(change), change)
      return
    case 'unbound':
      if (isStoredBinding(topology, change)) batch.remove(bindingKey(change))
      return
    case 'policySet':
    case 'policyCleared':
    case 'parameterSet':
    case 'parameterCleared':
    case 'vhostLimitsSet':
    case 'userLimitsSet':
      return collectSettingRow(change, batch)
    default:
      return collectAccessRows(topology, change, batch)
  }
}

/** The declaration is written again, in one row, so a crash leaves the old one or the new. */
function collectAlteredRow(topology: Topology, change: QueueAltered, batch: RowBatch): void {
  const queue = vhostOf(topology, change.vhost).queues.get(change.name)
  if (queue === undefined || !isStored(queue)) return
  collectQueueRow({ ...queueDeclared(queue), ...change, change: 'queueDeclared' }, batch)
}

export function collectQueueRow(row: QueueRow, batch: RowBatch): void {
  put(batch, key(Kind.queue, row.vhost, row.name), row)
}

/** The key of this row begins with that of the queue, so it is read after the queue. */
function collectPauseRow(
  topology: Topology,
  change: Extract<TopologyChange, { readonly change: 'queuePaused' }>,
  batch: RowBatch,
): void {
  const { vhost, name, paused } = change
  if (!isStored(vhostOf(topology, vhost).queues.get(name))) return
  const rowKey = key(Kind.queue, vhost, name, 'paused')
  if (paused) put(batch, rowKey, change)
  else batch.remove(rowKey)
}

function collectSettingRow(
  change: PolicyChange | ParameterChange | LimitsChange,
  batch: RowBatch,
): void {
  switch (change.change) {
    case 'policySet':
      return put(batch, policyKey(change.vhost, change.operator, change.policy.name), change)
    case 'policyCleared':
      return batch.remove(policyKey(change.vhost, change.operator, change.name))
    case 'parameterSet':
      return put(batch, parameterKey(change), change)
    case 'parameterCleared':
      return batch.remove(parameterKey(change))
    case 'vhostLimitsSet':
      return put(batch, key(Kind.vhost, change.vhost, 'limits'), change)
    case 'userLimitsSet':
      return put(batch, key(Kind.user, change.user, 'limits'), change)
  }
}

function policyKey(vhost: number, operator: boolean, name: string): Uint8Array {
  return key(Kind.vhost, vhost, operator ? 'operator_policy' : 'policy', name)
}

function parameterKey({ vhost, component, name }: ParameterChange): Uint8Array {
  if (vhost === undefined) return key(Kind.node, 'parameter', name)
  return key(Kind.vhost, vhost, 'parameter', component, name)
}

/** Adds a row about the node itself. */
export function collectNodeRow(
  row: Extract<MetadataRow, { readonly change: 'lastId' | 'provisioned' }>,
  batch: RowBatch,
): void {
  put(batch, key(Kind.node, row.change), row)
}

/** Release 7c31f837 knows only the first range. It reads that it is used up, and so gives no id out twice. */
export function collectIdRow({ lastId, renewed }: UsedIds, batch: RowBatch): void {
  const ids = renewed === undefined ? { id: lastId } : { id: idMax, renewed }
  collectNodeRow({ change: 'lastId', ...ids }, batch)
}

/** Reads the row that is stored under `rowKey`; undefined if its key or its value is damaged. */
export function decodeRow(rowKey: Uint8Array, value: Uint8Array): MetadataRow | undefined {
  if (value.length < 5) return undefined
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength)
  const body = packedRow(value)
  if (view.getUint32(0) !== crc32(body, crc32(rowKey))) return undefined
  return unpack<MetadataRow>(body)
}

/** The msgpack in the value of a row. */
export function packedRow(value: Uint8Array): Uint8Array {
  return value.subarray(4)
}

type AccessChange = Extract<
  TopologyChange,
  { readonly change: `user${string}` | `permissions${string}` | `topicPermissions${string}` }
>

function collectAccessRows(topology: Topology, change: AccessChange, batch: RowBatch): void {
  switch (change.change) {
    case 'userSet':
      return put(batch, key(Kind.user, change.name), change)
    case 'userDeleted': {
      batch.remove(key(Kind.user, change.name))
      batch.remove(key(Kind.user, change.name, 'limits'))
      const user = topology.users.get(change.name)
      if (user === undefined) return
      for (const vhost of new Set([...user.permissions.keys(), ...user.topicPermissions.keys()]))
        removeAccess(user, vhost, batch)
      return
    }
    case 'permissionsSet':
      return put(batch, key(Kind.permission, change.user, change.vhost), change)
    case 'permissionsCleared':
      return batch.remove(key(Kind.permission, change.user, change.vhost))
    case 'topicPermissionsSet':
      return put(
        batch,
        key(Kind.topicPermission, change.user, change.vhost, change.exchange),
        change,
      )
    case 'topicPermissionsCleared': {
      const { user, vhost, exchange } = change
      if (exchange === undefined) removeTopicAccess(topology.users.get(user), vhost, batch)
      else batch.remove(key(Kind.topicPermission, user, vhost, exchange))
    }
  }
}

function removeAccess(user: UserRecord, vhost: string, batch: RowBatch): void {
  if (user.permissions.has(vhost)) batch.remove(key(Kind.permission, user.name, vhost))
  removeTopicAccess(user, vhost, batch)
}

function removeTopicAccess(user: UserRecord | undefined, vhost: string, batch: RowBatch): void {
  if (user === undefined) return
  for (const exchange of user.topicPermissions.get(vhost)?.keys() ?? [])
    batch.remove(key(Kind.topicPermission, user.name, vhost, exchange))
}

function removeVhost(topology: Topology, vhost: VhostRecord, batch: RowBatch): void {
  batch.remove(key(Kind.vhost, vhost.id))
  batch.remove(key(Kind.vhost, vhost.id, 'limits'))
  for (const { name } of vhost.policies.list()) batch.remove(policyKey(vhost.id, false, name))
  for (const { name } of vhost.operatorPolicies.list()) {
    batch.remove(policyKey(vhost.id, true, name))
  }
  for (const [component, parameters] of vhost.parameters) {
    for (const name of parameters.keys()) {
      batch.remove(key(Kind.vhost, vhost.id, 'parameter', component, name))
    }
  }
  for (const user of topology.users.values()) removeAccess(user, vhost.name, batch)
  for (const exchange of vhost.exchanges.values()) removeExchange(exchange, batch)
  for (const queue of vhost.queues.values()) removeQueue(queue, batch)
}

function removeExchange(exchange: ExchangeRecord | undefined, batch: RowBatch): void {
  if (exchange === undefined || !isStored(exchange)) return
  batch.remove(key(Kind.exchange, exchange.vhost.id, exchange.name))
  for (const binding of exchange.outbound.values()) removeBinding(binding, batch)
  for (const binding of exchange.inbound) removeBinding(binding, batch)
}

function removeQueue(queue: QueueRecord | undefined, batch: RowBatch): void {
  if (queue === undefined || !isStored(queue)) return
  batch.remove(key(Kind.queue, queue.vhost.id, queue.name))
  if (queue.paused) batch.remove(key(Kind.queue, queue.vhost.id, queue.name, 'paused'))
  for (const binding of queue.inbound) removeBinding(binding, batch)
}

function removeBinding(binding: BindingRecord, batch: RowBatch): void {
  if (isStored(binding.source) && isStored(binding.destination))
    batch.remove(bindingKey(bindingChange('unbound', binding)))
}

/** A binding is stored if both of its ends are. */
function isStoredBinding(topology: Topology, change: BindingChange): boolean {
  const vhost = vhostOf(topology, change.vhost)
  const ends = change.destinationKind === 'queue' ? vhost.queues : vhost.exchanges
  const source = vhost.exchanges.get(change.source)
  return isStored(source) && isStored(ends.get(change.destination))
}

function vhostOf(topology: Topology, id: number): VhostRecord {
  const vhost = topology.vhostsById.get(id)
  assert(vhost !== undefined, 'a change names a vhost that there is')
  return vhost
}

function put(batch: RowBatch, rowKey: Uint8Array, row: MetadataRow): void {
  const body = pack(row)
  const value = Buffer.allocUnsafe(4 + body.length)
  value.writeUInt32BE(crc32(body, crc32(rowKey)))
  value.set(body, 4)
  batch.put(rowKey, value)
}

function bindingKey(binding: BindingChange): Uint8Array {
  const { vhost, source, destinationKind, destination, routingKey } = binding
  const hash = argumentsHash(binding.arguments)
  return key(Kind.binding, vhost, source, destinationKind, destination, routingKey, hash)
}

/**
 * Keeps the keys of bindings apart that differ only in their arguments. A hash, because arguments
 * may be of any length.
 */
function argumentsHash(table: FieldTable): string {
  if (table.length === 0) return ''
  return createHash('sha256').update(canonicalTable(table)).digest('base64url')
}

function key(kind: Kind, ...parts: readonly (number | string)[]): Uint8Array {
  let size = 1
  for (const part of parts) size += typeof part === 'number' ? 4 : 2 + Buffer.byteLength(part)
  const whole = Buffer.allocUnsafe(size)
  let at = whole.writeUInt8(kind)
  for (const part of parts) {
    if (typeof part === 'number') at = whole.writeUInt32BE(part, at)
    else {
      const length = whole.write(part, at + 2)
      at = whole.writeUInt16BE(Math.min(length, 0xffff), at) + length
    }
  }
  if (whole.length <= keySizeMax) return whole
  return Buffer.concat([Buffer.of(kind), createHash('sha256').update(whole).digest()])
}
