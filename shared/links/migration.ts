// A migration from another broker, as shards, links and the API know it (docs/internals/migration.md).

import type { QueueSettings } from '../queue-settings.ts'
import { plainSettings } from '../topology/effective-settings.ts'
import type { Schemes } from './uri.ts'

/** The global parameter that holds the `Migration`. No import sets a name that begins so. */
export const migrationParameter = 'internal_migration'
/** While a vhost has this queue, it gets all that clients publish there. No client can declare such a name. */
export const outboxName = 'amq.migration'
/** The tag of a migration's consumers, and how the names of its connections, queues and exchanges begin. */
export const migrationTag = 'warren-migration'
/** Those of the old broker's listeners. */
export const listenerSchemes: Schemes = {
  amqp: 5672,
  amqps: 5671,
  mqtt: 1883,
  mqtts: 8883,
  stream: 5552,
  streams: 5551,
}

/**
 * - `joined`: the old broker routes, and messages are fetched for the consumers here.
 * - `finishing`: the backlogs are fetched too.
 * - `closing`: the old broker gets nothing more, and is emptied.
 * - `releasing`: what has waited in the outboxes meanwhile is routed here.
 * - `switching`: publishers wait for the last of it, so that they do not overtake it.
 * - `checking`: this node routes. What the old broker still holds back is fetched as it comes.
 * - `undoing`: all goes back to the old broker.
 */
export type MigrationPhase =
  | 'joined'
  | 'finishing'
  | 'closing'
  | 'releasing'
  | 'switching'
  | 'checking'
  | 'finished'
  | 'undoing'
  | 'undone'

/** Where the old broker is. None of the URIs has a password. */
export interface OldAddress {
  /** Its HTTP API. The query has the options for TLS. */
  readonly url: string
  readonly user: string
  /** Its listeners, by protocol. */
  readonly amqp: string
  readonly stream?: string | undefined
  readonly mqtt?: string | undefined
}

export interface Migration extends OldAddress {
  readonly phase: MigrationPhase
  /** Such as `RabbitMQ 4.3.6`. */
  readonly product: string
  readonly vhosts: readonly string[]
  /** Whether the user may publish there in the name of others. */
  readonly isImpersonator: boolean
  /** The step under way waits neither for clients nor for messages that it cannot take. */
  readonly isForced: boolean
  /** It ends without the old broker, and leaves there what that has. */
  readonly isAbandoned?: boolean | undefined
  /** Milliseconds since 1970. */
  readonly startedAt: number
  readonly endedAt?: number | undefined
  /** Only when it has ended. */
  readonly counts?: readonly VhostCounts[] | undefined
}

export interface VhostCounts {
  readonly vhost: string
  /** Messages that have come from the old broker, and gone to it. A crash may lose the last second of both. */
  readonly fetched: number
  readonly sent: number
  /** Messages in the queues of the old broker, and in those here. Undefined: it could not be asked. */
  readonly there: number | undefined
  readonly here: number
  /** Publishes that wait in the outbox. */
  readonly waiting: number
}

/** What an operator asks of the links. `abandon` ends a migration without the old broker. */
export interface MigrationStep {
  readonly step: 'finish' | 'undo' | 'abandon'
  readonly isForced: boolean
}

/** The `fields` of a migration's LinkStatus. */
export interface MigrationProgress {
  readonly phase: MigrationPhase
  readonly counts: readonly VhostCounts[]
  /** What the step under way waits for. */
  readonly waitsFor: readonly string[]
  /** The parts that do not work now, each with its reason. */
  readonly problems: readonly string[]
}

/**
 * Where a migration's own messages go, instead of the outbox: into the queue with this id, whatever their exchange
 * and routing key are, wherever the bindings lead, or only to those `subscribers` of MQTT that have no queue on the old
 * broker.
 */
export type Arrival = number | 'routed' | 'subscribers'

/** The use of a queue that has any. */
export interface QueueUse {
  readonly id: number
  readonly ready: number
  /** Messages that are unacknowledged or delayed. */
  readonly held: number
  /** Whether it has other consumers than those of a migration. */
  readonly isConsumed: boolean
  /** How often `basic.get` has found it empty. */
  readonly gotEmpty: number
}

/** Messages only pass through the outbox, so no policy, time to live, priority or limit applies to them there. */
export const outboxSettings: QueueSettings = {
  ...plainSettings,
  isVerbatim: true,
}

export function migrationOf(globalParameters: ReadonlyMap<string, unknown>): Migration | undefined {
  return globalParameters.get(migrationParameter) as Migration | undefined
}

export function isUnderWay(migration: Migration | undefined): migration is Migration {
  return migration !== undefined && migration.endedAt === undefined
}

export function isMigrating(
  globalParameters: ReadonlyMap<string, unknown>,
  vhost: string,
): boolean {
  const migration = migrationOf(globalParameters)
  return isUnderWay(migration) && migration.vhosts.includes(vhost)
}

/** Whether the old broker still gets what clients publish here. */
export function routesThere(phase: MigrationPhase): boolean {
  return phase === 'joined' || phase === 'finishing' || phase === 'undoing'
}

/** The phase that a step leads to; undefined if it is too late for it. To repeat a step can force it. */
export function phaseAfter(
  phase: MigrationPhase,
  step: MigrationStep['step'],
): MigrationPhase | undefined {
  if (phase === 'finished' || phase === 'undone') return undefined
  if (step === 'abandon') return phase === 'switching' ? phase : 'releasing'
  if (step === 'undo') return routesThere(phase) ? 'undoing' : undefined
  if (phase === 'undoing') return undefined
  return phase === 'joined' ? 'finishing' : phase
}

/** Only brokers make such names, so the other broker cannot have a queue of the same. */
export function isServerNamed(queue: string): boolean {
  return queue.startsWith('amq.')
}

/** Whether the old broker is the only writer of the streams in its vhosts. */
export function copiesStreams(migration: Migration | undefined): migration is Migration {
  return ['joined', 'finishing', 'closing', 'undoing'].includes(migration?.phase ?? '')
}
