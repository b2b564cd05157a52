// Expands the references in the values of configuration files, by the rules of rabbitmq.conf: `$(NAME)` is
// another key or else an environment variable, and `$(< PATH)` is the contents of a file.

import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { hidden } from '../../../shared/redaction.ts'
import { isSecretKey } from './resolution.ts'
import type { Assignment } from './syntax.ts'

type Environment = Readonly<Record<string, string | undefined>>

const reference = /\$\(([^)]*)\)/g

/** Takes the assignments of all files. One that cannot be expanded is left out, and added to `problems`. */
export function expandReferences(
  assignments: readonly Assignment[],
  env: Environment,
  problems: string[],
): Assignment[] {
  const latest = new Map(assignments.map((each) => [each.key, each]))
  return assignments.flatMap((assignment) => {
    const { key, origin, value: written } = assignment
    if (written.search(reference) < 0) return assignment
    // A line that a later one replaces may name a variable that is not set.
    if (latest.get(key) !== assignment) return []
    try {
      const value = expandLine(assignment, { latest, env }, [key])
      return { ...assignment, value, written }
    } catch (error) {
      problems.push(`${origin}: ${key}: ${(error as Error).message}`)
      return []
    }
  })
}

/** The file that a value of the form `$(< PATH)` names. A relative path begins beside the configuration file. */
export function includedFile({
  file = '',
  value,
  written = value,
}: Assignment): string | undefined {
  const path = /^\$\(<(.+)\)$/.exec(written)?.[1]
  return path === undefined ? undefined : resolve(dirname(file), path.trim())
}

export function hideReferences(written: string): string {
  return written.replaceAll(reference, hidden)
}

interface Scope {
  readonly latest: ReadonlyMap<string, Assignment>
  readonly env: Environment
}

/** `trail` has the names whose expansion has led here. */
function expandLine(line: Assignment, scope: Scope, trail: readonly string[]): string {
  const path = includedFile(line)
  if (path !== undefined) return expand(readIncluded(path), scope, trail, path)
  // A password may contain `$(` by chance, and then the name is a part of it.
  const mayBeChance = isSecretKey(line.key) && hideReferences(line.value) !== hidden
  return expand(line.value, scope, trail, mayBeChance ? 'the value' : undefined)
}

/** If `text` may be a secret, errors call it `secretSource` and quote nothing of it. */
function expand(
  text: string,
  scope: Scope,
  trail: readonly string[],
  secretSource: string | undefined,
): string {
  return text.replaceAll(reference, (whole, inner: string) => {
    const name = inner.trim()
    const subject = secretSource === undefined ? whole : `a $(NAME) in ${secretSource}`
    if (trail.includes(name)) throw new Error(`${subject} refers to itself`)
    const line = scope.latest.get(name)
    if (line !== undefined) return expandLine(line, scope, [...trail, name])
    const variable = scope.env[name]
    if (typeof variable === 'string')
      return expand(variable, scope, [...trail, name], secretSource ?? `the variable ${name}`)
    throw new Error(
      name.startsWith('<')
        ? '$(< PATH) has to be the whole value'
        : `${subject} names neither a key in the configuration files nor an environment variable that is set`,
    )
  })
}

function readIncluded(path: string): string {
  try {
    return readFileSync(path, 'utf8').replace(/\r?\n$/, '')
  } catch (error) {
    throw new Error(`${path} cannot be read: ${(error as NodeJS.ErrnoException).code}`)
  }
}
