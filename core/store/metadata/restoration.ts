// Turns stored metadata into the changes that declare everything again after a restart. Rows that
// refer to something that doesn't exist are left out. Used at a start and by `warren check-data`.

import { pack } from '../../../shared/bus/control.ts'
import { lastImportParameter } from '../../../shared/definitions/last-import.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import type { IdRange } from '../../../shared/topology/id-range.ts'
import { compilePattern } from '../../../shared/topology/name-matcher.ts'
import { delaysByItself } from '../../../shared/topology/policy-assignment.ts'
import { isFixed, updateTo } from '../../../shared/topology/topology-catch-up.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { exchangeTypeOf } from '../../model/routing/exchange-types.ts'
import { decodeRow, packedRow } from './metadata-rows.ts'

/** Used in place of a shard's number if each shard may have messages. */
export const anyShard = -1

/** A durable queue, or an exchange that delays messages, as the check of its messages needs it. */
export interface StoredQueue {
  readonly id: number
  readonly vhost: string
  readonly name: string
  readonly shard: number
}

/** The stored metadata. */
export interface Restoration {
  /** In an order in which they can be applied. Empty if `restore` has handed them over. */
  readonly changes: TopologyChange[]
  /** By id. */
  readonly queues: Map<number, StoredQueue>
  /**
   * What is stored in the log like a queue but is none: messages that exchanges delay, and ids of
   * deduplication. By id.
   */
  readonly inner: Map<number, StoredQueue>
  /** The largest id that may have been used. */
  lastId: number
  /** See UsedIds. */
  renewed?: IdRange
  /** Whether the node has ever got its first vhost and user. */
  provisioned: boolean
  /** Damaged rows, one sentence for each. */
  readonly damaged: string[]
  /** Rows that refer to something that is missing, one sentence for each. */
  readonly dangling: string[]
}

/** Takes a change as msgpack. The bytes are valid during the call only. */
export type ChangeSink = (packed: Uint8Array) => void

/** Reads rows in the order of their keys. Changes are handed to `sink`, if there is one. */
export function restore(
  rows: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>,
  sink?: ChangeSink,
): Restoration {
  const restorer = new Restorer()
  for (const { key, value } of rows) restorer.add(key, value, sink)
  return restorer.found
}

/** Restores row by row. Only a standby replaces and removes rows (see preloaded-rows.ts). */
export class Restorer {
  readonly found: Restoration = {
    changes: [],
    queues: new Map(),
    inner: new Map(),
    lastId: 0,
    provisioned: false,
    damaged: [],
    dangling: [],
  }
  private readonly known: Known = { vhosts: new Map(), vhostNames: new Set(), users: new Set() }

  add(key: Uint8Array, value: Uint8Array, sink: ChangeSink | undefined): void {
    const row = this.read(key, value)
    if (row === undefined || !this.accepts(refer(this.found, this.known, row))) return
    if (sink === undefined) this.found.changes.push(row)
    else sink(packedRow(value))
  }

  /** Takes the new value of a row that was added. */
  replace(key: Uint8Array, value: Uint8Array, sink: ChangeSink): void {
    const row = this.read(key, value)
    if (row === undefined) return
    if (isFixed(row)) this.found.damaged.push(`a row says '${row.change}' for the second time`)
    else if (row.change === 'vhostAdded' || row.change === 'queueDeclared')
      sink(pack(updateTo(row)))
    else this.add(key, value, sink)
  }

  /** Takes a row that was added, and returns what it has declared. `found` keeps its queues. */
  remove(key: Uint8Array, value: Uint8Array): TopologyChange | undefined {
    const row = this.read(key, value)
    if (row === undefined || !this.accepts(refer(this.found, this.known, row))) return undefined
    const { users, vhostNames, vhosts } = this.known
    if (row.change === 'vhostAdded') {
      vhosts.delete(row.id)
      vhostNames.delete(row.name)
    } else if (row.change === 'userSet') users.delete(row.name)
    else if (row.change === 'queueDeclared') vhosts.get(row.vhost)?.queue.delete(row.name)
    else if (row.change === 'exchangeDeclared') vhosts.get(row.vhost)?.exchange.delete(row.name)
    return row
  }

  private accepts(problem: string | undefined): boolean {
    if (problem !== undefined) this.found.dangling.push(problem)
    return problem === undefined
  }

  /** Undefined if the row is damaged, or about the node itself. */
  private read(key: Uint8Array, value: Uint8Array): TopologyChange | undefined {
    const { found } = this
    let row: ReturnType<typeof decodeRow>
    try {
      row = decodeRow(key, value)
    } catch {
      row = undefined
    }
    if (row === undefined) {
      found.damaged.push(`the row ${Buffer.from(key).toString('hex')} is damaged`)
    } else if (row.change === 'lastId') {
      found.lastId = Math.max(found.lastId, row.id)
      if (row.renewed !== undefined) found.renewed = row.renewed
    } else if (row.change === 'provisioned') {
      found.provisioned = true
    } else {
      if (row.change === 'parameterSet' && row.name === lastImportParameter)
        found.provisioned = true
      return row
    }
    return undefined
  }
}

/** What was read so far, to check whether later rows refer to something that exists. */
interface Known {
  /** By id. */
  readonly vhosts: Map<number, KnownVhost>
  readonly vhostNames: Set<string>
  readonly users: Set<string>
}

/** A vhost, with the names of its exchanges and queues. */
interface KnownVhost {
  readonly name: string
  readonly exchange: Set<string>
  readonly queue: Set<string>
}

/**
 * Remembers what a row declares. If the row refers to something that is missing, returns a sentence
 * about it.
 */
function refer(found: Restoration, known: Known, row: TopologyChange): string | undefined {
  switch (row.change) {
    case 'vhostAdded':
      known.vhosts.set(row.id, { name: row.name, exchange: new Set(), queue: new Set() })
      known.vhostNames.add(row.name)
      found.lastId = Math.max(found.lastId, row.id)
      return undefined
    case 'queuePaused':
      return known.vhosts.get(row.vhost)?.queue.has(row.name) === true
        ? undefined
        : `pause of queue '${row.name}': the queue is missing`
    case 'exchangeDeclared':
    case 'queueDeclared':
      return referDeclared(found, known, row)
    case 'bound': {
      const vhost = known.vhosts.get(row.vhost)
      const hasSource = vhost?.exchange.has(row.source) === true
      if (hasSource && vhost[row.destinationKind].has(row.destination)) return undefined
      const binding = `binding from '${row.source}' to ${row.destinationKind} '${row.destination}'`
      return `${binding}: its ${hasSource ? 'destination' : 'source'} is missing`
    }
    case 'userSet':
      known.users.add(row.name)
      return undefined
    case 'permissionsSet':
    case 'topicPermissionsSet':
      return referAccess(known, row)
    case 'policySet':
    case 'parameterSet':
    case 'vhostLimitsSet':
    case 'userLimitsSet':
      return referSetting(known, row)
    default:
      return `a row says '${row.change}', which is never stored`
  }
}

type Declared = Extract<TopologyChange, { readonly change: 'exchangeDeclared' | 'queueDeclared' }>

function referDeclared(found: Restoration, known: Known, row: Declared): string | undefined {
  const kind = row.change === 'queueDeclared' ? 'queue' : 'exchange'
  found.lastId = Math.max(found.lastId, row.id)
  const names = known.vhosts.get(row.vhost)
  if (names === undefined) return `${kind} '${row.name}': its vhost is missing`
  const vhost = names.name
  if (row.change === 'exchangeDeclared') {
    if (exchangeTypeOf(row.type) === undefined) {
      return `exchange '${row.name}': its type '${row.type}' is unknown`
    }
    // The log stores delayed messages, and ids of deduplication, like messages of a queue on every
    // shard.
    const { id, name } = row
    if (delaysByItself(row)) found.inner.set(id, { id, vhost, name, shard: anyShard })
    if (deduplicates(row)) found.inner.set(-id, { id: -id, vhost, name, shard: anyShard })
  } else {
    const { id, name, shard } = row
    found.queues.set(id, { id, vhost, name, shard })
    if (deduplicates(row)) found.inner.set(-id, { id: -id, vhost, name, shard })
  }
  names[kind].add(row.name)
  return undefined
}

/**
 * Whether the type or the arguments ask for deduplication. Policies are not considered: a check
 * reports ids that are stored because of one as those of a deleted queue.
 */
function deduplicates(row: Declared): boolean {
  if (row.change === 'exchangeDeclared' && row.type === 'x-message-deduplication') return true
  return fieldOf(row.arguments, 'x-message-deduplication')?.value === true
}

type Setting = Extract<
  TopologyChange,
  { readonly change: 'policySet' | 'parameterSet' | 'vhostLimitsSet' | 'userLimitsSet' }
>

function referSetting(known: Known, row: Setting): string | undefined {
  if (row.change === 'userLimitsSet') {
    return known.users.has(row.user) ? undefined : `limits of user '${row.user}': it is missing`
  }
  const what = row.change === 'policySet' ? `policy '${row.policy.name}'` : row.change
  if (row.vhost !== undefined && !known.vhosts.has(row.vhost))
    return `${what}: its vhost is missing`
  if (row.change !== 'policySet') return undefined
  const pattern = compilePattern(row.policy.pattern)
  return 'problem' in pattern ? `${what}: ${pattern.problem}` : undefined
}

type Access = Extract<TopologyChange, { readonly change: 'permissionsSet' | 'topicPermissionsSet' }>

function referAccess(known: Known, row: Access): string | undefined {
  const what = `permissions of user '${row.user}' in vhost '${row.vhost}'`
  if (!known.users.has(row.user)) return `${what}: the user is missing`
  return known.vhostNames.has(row.vhost) ? undefined : `${what}: the vhost is missing`
}
