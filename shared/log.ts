// The broker's log for operators, as core and gateways see it. Threads send their lines to the main
// thread, which writes them.

import type { ErrorCode } from './error-codes.ts'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** Lines of these kinds can have a level and a file of their own. They name it in the field `category`. */
export const logCategories = ['connection', 'channel', 'queue', 'federation'] as const

export type LogCategory = (typeof logCategories)[number]

/** Further facts of a line, by name. Passwords must never be among them. */
export interface LogFields {
  readonly [name: string]: unknown
}

/** Every error has a code, under which the documentation says what to do about it. */
export interface ErrorFields extends LogFields {
  readonly code: ErrorCode
}

/** Writes a line, for code that is given a function instead of a `Log`. */
export type WriteLog = (
  ...line:
    | [level: 'info' | 'warn', msg: string, fields: object]
    | [level: 'error', msg: string, fields: ErrorFields]
) => void

/**
 * A line is for something that an operator may have to act on. Nothing is logged for single
 * messages.
 */
export interface Log {
  debug(msg: string, fields?: LogFields): void
  info(msg: string, fields?: LogFields): void
  warn(msg: string, fields?: LogFields): void
  error(msg: string, fields: ErrorFields): void
}

/** Makes a log that gives each line to `write`. */
export function createLog(
  write: (level: LogLevel, msg: string, fields: LogFields | undefined) => void,
): Log {
  return {
    debug: (msg, fields) => write('debug', msg, fields),
    info: (msg, fields) => write('info', msg, fields),
    warn: (msg, fields) => write('warn', msg, fields),
    error: (msg, fields) => write('error', msg, fields),
  }
}

/** A log whose lines are of `category`, unless their code says otherwise. */
export function inCategory(log: Log, category: LogCategory): Log {
  return createLog((level, msg, fields) =>
    log[level](msg, categorized(fields, category) as ErrorFields),
  )
}

/** Faults of the node are in no category, so that no setting for one can hide them. */
export function categorized(fields: object | undefined, category: LogCategory): LogFields {
  const { code }: Partial<ErrorFields> = fields ?? {}
  return { ...fields, category: code === undefined ? category : categoryOfCode[code] }
}

const categoryOfCode: Partial<Record<ErrorCode, LogCategory>> = {
  channel_error: 'channel',
  connection_error: 'connection',
  handshake_timeout: 'connection',
  heartbeat_timeout: 'connection',
  login_refused: 'connection',
}

/** Enough for a stack trace. */
const textLengthMax = 2000

/** Cuts a text whose length a client may have chosen. */
export function shortened(text: string): string {
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}...` : text
}

/** A copy of `fields` in which `change` was applied to each text. */
export function mapTexts<T extends object>(fields: T, change: (text: string) => string): T {
  const entries = Object.entries(fields).map(([name, value]) => [
    name,
    typeof value === 'string' ? change(value) : value,
  ])
  return Object.fromEntries(entries)
}
