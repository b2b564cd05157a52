// Digests of users and vhosts, for the same purpose as those of queues (see queue-digests.ts). There can be very many,
// and they rarely change, so they are divided into buckets, and a bucket that differs is sent as a whole.
//
// A user stands for its passwords, limits and permissions, and a vhost for its settings, policies, parameters and
// exchanges. The digest of a bucket is the exclusive or of the hashes of all these entries.

import { hash } from 'node:crypto'
import { hashText } from '../placement.ts'
import { passwordFieldsOf } from './passwords.ts'
import type { UserRecord, VhostRecord } from './records.ts'
import type { TopologyChange } from './topology-change.ts'

const bucketCount = 1024
const digestBytes = 16

/** What is needed of a Topology. */
interface Declared {
  readonly users: ReadonlyMap<string, UserRecord>
  readonly vhosts: ReadonlyMap<string, VhostRecord>
  readonly vhostsById: ReadonlyMap<number, VhostRecord>
}

export const bucketOfUser = ({ name }: UserRecord): number => hashText(name) & (bucketCount - 1)
export const bucketOfVhost = ({ id }: VhostRecord): number => id % bucketCount

export class BucketDigests {
  readonly bytes: Uint8Array = new Uint8Array(bucketCount * digestBytes)
  readonly #key: string

  /** A client that knew the key could choose entries whose hashes cancel each other. */
  constructor(key: string) {
    this.#key = key
  }

  /**
   * Has to be called before a change is applied, and again after it. The first call takes out the entries that the
   * change can alter, and the second puts in what has become of them.
   */
  toggle(declared: Declared, change: TopologyChange): void {
    if (change.change === 'userSet' || change.change === 'userDeleted')
      this.#toggleUser(declared, change.name, change.change === 'userDeleted')
    else if (change.change === 'userLimitsSet') this.#toggleUser(declared, change.user, false)
    else if ('user' in change) {
      const user = declared.users.get(change.user)
      const exchange = 'exchange' in change ? change.exchange : undefined
      if (user !== undefined) this.#toggleAccess(user, change.vhost, declared, exchange)
    } else {
      const id = 'vhost' in change ? change.vhost : change.id
      const vhost = id === undefined ? undefined : declared.vhostsById.get(id)
      if (vhost !== undefined) this.#toggleInVhost(declared, vhost, change)
    }
  }

  /** The buckets whose digests are the same in `other`. */
  matching(other: Uint8Array): number[] {
    const digestIn = (all: Uint8Array, bucket: number): Uint8Array =>
      all.subarray(bucket * digestBytes, (bucket + 1) * digestBytes)
    return Array.from({ length: bucketCount }, (_, bucket) => bucket).filter(
      (bucket) => Buffer.compare(digestIn(this.bytes, bucket), digestIn(other, bucket)) === 0,
    )
  }

  #toggleUser(declared: Declared, name: string, withAccess: boolean): void {
    const user = declared.users.get(name)
    if (user === undefined) return
    const { incarnation, limits, permissions, tags, topicPermissions } = user
    this.#toggleEntry(bucketOfUser(user), [name, incarnation, passwordFieldsOf(user), tags, limits])
    if (!withAccess) return
    for (const vhost of new Set([...permissions.keys(), ...topicPermissions.keys()]))
      this.#toggleAccess(user, vhost, declared)
  }

  /**
   * The entries have the id of the vhost, since permissions are deleted when another vhost takes its name. With
   * `exchange`, the topic permissions for other exchanges are left alone.
   */
  #toggleAccess(user: UserRecord, vhost: string, { vhosts }: Declared, exchange?: string): void {
    const toggle = (...entry: readonly unknown[]): void =>
      this.#toggleEntry(bucketOfUser(user), [user.name, vhosts.get(vhost)?.id, ...entry])
    const permission = user.permissions.get(vhost)
    if (permission) toggle('permission', permission.configure, permission.write, permission.read)
    const topics = user.topicPermissions.get(vhost)
    for (const name of exchange === undefined ? (topics?.keys() ?? []) : [exchange]) {
      const topic = topics?.get(name)
      if (topic) toggle('topic', name, topic.write, topic.read)
    }
  }

  #toggleInVhost(declared: Declared, vhost: VhostRecord, change: TopologyChange): void {
    const toggle = (kind: string, entry: unknown): void => {
      if (entry !== undefined) this.#toggleEntry(bucketOfVhost(vhost), [vhost.id, kind, entry])
    }
    switch (change.change) {
      case 'exchangeDeclared':
      case 'exchangeDeleted':
        // An id stands for its declaration, since it is never used again.
        return toggle('exchange', vhost.exchanges.get(change.name)?.id)
      case 'policySet':
      case 'policyCleared': {
        const name = change.change === 'policySet' ? change.policy.name : change.name
        if (change.operator) return toggle('operator policy', vhost.operatorPolicies.get(name))
        return toggle('policy', vhost.policies.get(name))
      }
      case 'parameterSet':
      case 'parameterCleared': {
        const value = vhost.parameters.get(change.component)?.get(change.name)
        return toggle(
          'parameter',
          value === undefined ? value : [change.component, change.name, value],
        )
      }
      case 'vhostDeleted':
        for (const { id, name } of vhost.exchanges.values()) if (name !== '') toggle('exchange', id)
        for (const policy of vhost.policies.list()) toggle('policy', policy)
        for (const policy of vhost.operatorPolicies.list()) toggle('operator policy', policy)
        for (const [component, values] of vhost.parameters)
          for (const [name, value] of values) toggle('parameter', [component, name, value])
        for (const user of declared.users.values()) this.#toggleAccess(user, vhost.name, declared)
        return toggle('vhost', settingsOf(vhost))
      case 'vhostAdded':
      case 'vhostChanged':
      case 'vhostTraced':
      case 'vhostLimitsSet':
        return toggle('vhost', settingsOf(vhost))
      default:
        return
    }
  }

  #toggleEntry(bucket: number, entry: readonly unknown[]): void {
    const digest = hash('sha256', this.#key + JSON.stringify(entry), 'buffer')
    for (let i = 0, at = bucket * digestBytes; i < digestBytes; i++, at++)
      this.bytes[at] = (this.bytes[at] as number) ^ (digest[i] as number)
  }
}

function settingsOf(vhost: VhostRecord): unknown {
  const { defaultQueueType, description, isProtected, limits, name, tags, traced } = vhost
  return [name, description, tags, defaultQueueType, isProtected, traced, limits]
}
