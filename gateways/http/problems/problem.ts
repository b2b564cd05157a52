// What is wrong with a node, or will be soon, in words that say why and what to do.

import type { Json } from '../lists/list.ts'
import type { Watch } from './watch.ts'

/**
 * `critical`: clients are blocked, or will be within the hour. `warning`: somebody has to do something.
 * `info`: it may be meant so.
 */
export type Severity = 'critical' | 'warning' | 'info'

export interface Problem {
  /** Names the kind of problem. It stays the same for ever, so that scripts can look for it. */
  readonly code: string
  readonly severity: Severity
  /** A whole sentence. */
  readonly text: string
  readonly object: ProblemObject
  /** The client that causes it, if that is not the object. */
  readonly client?: { readonly connection: string; readonly user: string }
  /** Since when it has been seen, in milliseconds since 1970. */
  readonly since: number
  readonly remedy: Remedy
  /** What replaces these fields for a reader who may know of the problem, but not its details. */
  readonly withoutDetails?: Partial<Pick<Problem, 'text' | 'object' | 'remedy'>>
}

/** What has the problem. Without a vhost, it concerns everybody. */
export interface ProblemObject {
  readonly type:
    | 'cluster'
    | 'node'
    | 'vhost'
    | 'user'
    | 'queue'
    | 'exchange'
    | 'connection'
    | 'link'
  /** Only of a link: `shovel`, `federation`, `mqtt-bridge` or `migration`. */
  readonly kind?: string
  /** Only of a user or a connection, which that user and those with the tag `monitoring` may see. */
  readonly user?: string
  readonly vhost?: string
  readonly name: string
}

/** What helps. */
export interface Remedy {
  readonly text: string
  /** The request to the API that does it, where one is enough. */
  readonly request?: {
    readonly method: string
    readonly path: string
    readonly body?: Json
    /** What it does, in the words for a button. */
    readonly label: string
  }
}

/** Finds the problems of one kind. */
export type ProblemKind = (watch: Watch) => readonly Problem[] | Promise<readonly Problem[]>
