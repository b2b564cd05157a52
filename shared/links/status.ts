// What the HTTP API asks the gateway that runs the links (by the request `askGateways`), and its answer.

import type { JsonObject } from '../message/json-table.ts'
import type { MigrationProgress, MigrationStep } from './migration.ts'

/** The name of that gateway. A node starts it when its first link is defined. */
export const linksGateway = 'links'

export type LinkKind = 'shovel' | 'federation' | 'mqtt-bridge' | 'migration'

/** Asks for the status of all links of a kind, as a list of LinkStatus. It is null while the gateway starts. */
export interface LinkQuestion {
  readonly links: LinkKind | 'all'
  /** The id of a link that is to be restarted. */
  readonly restart?: string | undefined
  /** For the migration. */
  readonly step?: MigrationStep | undefined
}

export interface LinkStatus {
  readonly kind: LinkKind
  /** The same on every node, and after a restart. */
  readonly id: string
  /** Undefined for a link of the configuration. */
  readonly vhost: string | undefined
  /** For people, such as `shovel 'orders' in vhost '/'`. */
  readonly title: string
  /** A link stays `failed` while it tries again. */
  readonly state: 'starting' | 'running' | 'failed' | 'finished'
  /** When it got into this state, in milliseconds since 1970. */
  readonly since: number
  /** Why it has failed, or why its destination does not take messages while it runs. */
  readonly reason: string | undefined
  /** When a link that has failed tries again, in milliseconds; 0: it is trying now. Undefined: it does not. */
  readonly retryInMs?: number | undefined
  /** `flow`: messages wait for the destination. `blocked`: that has an alarm, or refuses them. */
  readonly flow: 'running' | 'flow' | 'blocked'
  /** Messages that the destination has taken since the link was started on this node. */
  readonly forwarded: number
  /** Messages that it has rejected for good, so that their source has dead-lettered or dropped them. */
  readonly rejected: number
  /** Messages that were received and are not sent yet, and those that wait for their confirm. */
  readonly pending: number
  readonly unconfirmed: number
  /** What only this kind of link has, by the names of the HTTP API. */
  readonly fields: JsonObject
}

/** What does not work of a migration: the link as a whole, or some of its parts. */
export function migrationProblems({ fields, reason }: LinkStatus): readonly string[] {
  return reason === undefined ? ((fields as Partial<MigrationProgress>).problems ?? []) : [reason]
}
