// Changes that the broker makes only if things are as the form has shown them.

import type { Headers } from './client.ts'
import { change } from './live.ts'

/** The broker refuses what would leave no administrator who can log in. */
export const keepAdministrator: Headers = { 'x-keep-administrator': 'true' }

/** Adds something, and never overwrites what has that name. Throws a RequestError. */
export function add(path: string, body: unknown): Promise<unknown> {
  return change('PUT', path, body, { 'if-none-match': '*' })
}

/** Changes something, and never brings back what was deleted meanwhile. Throws a RequestError. */
export function replace(path: string, body: unknown, headers?: Headers): Promise<unknown> {
  return change('PUT', path, body, { ...headers, 'if-match': '*' })
}
