// An entry of the audit log: who has changed or was refused what, and from where. The thread that knows it
// sends it to the main thread, which adds the time. It never has a password, a token or a message.

export interface AuditEntry {
  readonly event: 'login' | 'throttle' | 'request'
  /** `refused` is for a lack of rights, and `failed` for any other error. */
  readonly outcome: 'ok' | 'refused' | 'failed'
  readonly user: string | undefined
  readonly address: string | undefined
  readonly protocol: string
  /** What was asked for: `queueDelete`, or `DELETE /api/users/:user`. */
  readonly action?: string
  readonly vhost?: string | undefined
  /** The names of what it concerns, and what is safe to tell of the new values. */
  readonly details?: Readonly<Record<string, unknown>>
  readonly reason?: string | undefined
  /** Long texts are written whole. Otherwise padding would hide what an administrator has changed. */
  readonly isUncut?: boolean
}

export type Audit = (entry: AuditEntry) => void

/** The fields of `source` that have one of these names. Listing what may be told keeps secrets out. */
export function detailsOf(source: unknown, names: readonly string[]): Record<string, unknown> {
  const fields = Object(source) as Readonly<Record<string, unknown>>
  return Object.fromEntries(
    names.filter((name) => fields[name] !== undefined).map((name) => [name, fields[name]]),
  )
}
