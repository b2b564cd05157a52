// What the parts of a migration share in one vhost, for as long as the old broker can be reached.

import { setTimeout } from 'node:timers/promises'
import type { OpOf } from '../../../shared/bus/control.ts'
import type { Replies, RequestName } from '../../../shared/bus/replies.ts'
import type { ImportStep } from '../../../shared/definitions/import.ts'
import { runSteps } from '../../../shared/definitions/import.ts'
import type { Arrival, Migration } from '../../../shared/links/migration.ts'
import { listenerSchemes, migrationTag, outboxName } from '../../../shared/links/migration.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { parseUri } from '../../../shared/links/uri.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { LinkHost } from '../../host/link-host.ts'
import { connectAmqp091, openAmqp091 } from '../ends/amqp091/client.ts'
import { SharedSources } from '../ends/amqp091/shared-sources.ts'
import type { BrokerClient } from '../ends/broker-client.ts'
import { connectLocal } from '../ends/local/client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Legs } from './legs.ts'
import type { OldBroker } from './old/old-broker.ts'
import { OldBrokerError } from './old/old-broker.ts'

/** What moves one kind of thing. It is made anew for each attempt, and may be called in any phase after a restart. */
export interface Part {
  /** Hears of each change in the vhost, after it was applied. */
  onChange?(change: TopologyChange): void
  /** Fetches what the old broker has now. Resolves to how much that was: 0 means that nothing is left or on its way. */
  fetchRest(): Promise<number>
  /** The same in the other direction, for `undo`. */
  giveBack(): Promise<number>
  /** The old broker is empty, and this node routes from now on. */
  onClosed?(): Promise<void>
  /** Removes what it has made on the old broker. */
  leave?(): Promise<void>
}

export interface JointParts {
  readonly attempt: Attempt
  readonly vhost: VhostRecord
  readonly old: OldBroker
  readonly legs: Legs
  readonly state: () => Migration
}

const vhostsPerInterval = 10

export class Joint {
  readonly attempt: Attempt
  readonly host: LinkHost
  readonly vhost: VhostRecord
  readonly old: OldBroker
  readonly legs: Legs
  readonly state: () => Migration
  /** What has to be done on the old broker before it may get the next publish. */
  readonly preparations: Set<Promise<unknown>> = new Set()
  /** Why the last question to the HTTP API has failed. */
  apiProblem: string | undefined
  /** The queues of MQTT sessions whose messages move as those of other queues do. */
  readonly paired: WeakSet<QueueRecord> = new WeakSet()
  /** For these, since there may be thousands. */
  readonly sharedSources: SharedSources

  constructor({ attempt, legs, old, state, vhost }: JointParts) {
    this.attempt = attempt
    this.host = attempt.host
    this.vhost = vhost
    this.old = old
    this.legs = legs
    this.state = state
    this.sharedSources = new SharedSources(
      attempt.host,
      `${migrationTag}: sessions of MQTT in vhost '${vhost.name}'`,
      (own) => openAmqp091(own, this.uriOf(state().amqp), vhost.name),
    )
  }

  /** A listener of the old broker, with the login. */
  uriOf(listener: string): LinkUri {
    const { password, user } = this.old
    return {
      ...parseUri(listener, 'the address of the old broker', listenerSchemes),
      user,
      password,
    }
  }

  connectThere(attempt: Attempt): Promise<BrokerClient> {
    return connectAmqp091(attempt, this.uriOf(this.state().amqp), this.vhost.name)
  }

  connectHere(attempt: Attempt, arrival: Arrival = 'routed'): Promise<BrokerClient> {
    return connectLocal(attempt, this.vhost.name, { arrival })
  }

  /** Publishes that come from now on wait for `work`. If it fails, so does the attempt. */
  prepare(work: Promise<unknown>): void {
    const done = work
      .catch((error: unknown) => this.attempt.fail(error))
      .finally(() => this.preparations.delete(done))
    this.preparations.add(done)
  }

  /** Throws when the attempt has ended, and so ends the loop that waits. */
  async pause(ms: number): Promise<void> {
    await setTimeout(ms, undefined, { ref: false })
    if (this.attempt.ending !== undefined) throw new Error('the migration was stopped')
  }

  /** Does `work` again and again until the attempt ends. Work that takes long is done less often. */
  repeat(intervalMs: number, work: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (let tookMs = 0; ;) {
        await this.pause(Math.max(intervalMs, 10 * tookMs))
        const begun = performance.now()
        await work()
        tookMs = Math.min(performance.now() - begun, 3 * intervalMs)
      }
    }
    loop().catch((error: unknown) => this.attempt.fail(error))
  }

  /** As `repeat`, for questions to the HTTP API. Messages move without it, and all vhosts share it. */
  repeatAsking(intervalMs: number, work: () => Promise<unknown>): void {
    this.repeat(
      intervalMs * Math.ceil(this.state().vhosts.length / vhostsPerInterval),
      async () => {
        try {
          await work()
          this.apiProblem = undefined
        } catch (error) {
          if (!(error instanceof OldBrokerError)) throw error
          this.apiProblem = error.message
        }
      },
    )
  }

  /** The queues here that have messages or clients. */
  async uses(): Promise<Replies['queueUses']> {
    const op = { op: 'queueUses', vhost: this.vhost.id } as const
    const shards = Array.from({ length: this.host.port.shardCount }, (_, shard) => shard)
    const answers = await Promise.all(shards.map((shard) => this.ask<'queueUses'>(shard, op)))
    return {
      uses: answers.flatMap(({ uses }) => uses),
      delayedByExchanges: answers.reduce((sum, each) => sum + each.delayedByExchanges, 0),
    }
  }

  /** The messages here that cannot be taken now, but for those in the outbox. */
  async heldHere(): Promise<number> {
    const { delayedByExchanges, uses } = await this.uses()
    const outbox = this.vhost.queues.get(outboxName)?.id
    return uses.reduce((sum, { held, id }) => sum + (id === outbox ? 0 : held), delayedByExchanges)
  }

  /** Changes definitions here. */
  async run(steps: Iterable<ImportStep>): Promise<void> {
    const { host } = this
    const refused = await runSteps(
      steps,
      (command) =>
        new Promise((resolve) => {
          host.port.command(command, resolve)
          host.flushSoon()
        }),
    )
    if (refused !== undefined) throw new Error(`${refused.label}: ${refused.error.text}`)
  }

  ask<K extends RequestName>(shard: number, op: OpOf<K>): Promise<Replies[K]> {
    return new Promise((resolve, reject) => {
      this.host.port.request<K>(shard, op, {
        onReply: (reply) =>
          reply.error === undefined
            ? resolve(reply as Replies[K])
            : reject(new Error(reply.error.text)),
      })
      this.host.flushSoon()
    })
  }
}
