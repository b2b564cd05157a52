// Reads configuration files, with those that their lines `include PATH` name.

import { readFileSync } from 'node:fs'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { findNamed } from './further-files.ts'
import type { Assignment } from './syntax.ts'
import { parseConfigText } from './syntax.ts'

interface ReadFile {
  readonly path: string
  readonly text?: string
  readonly problem?: string
}

/** Collects what the files have. An included file stands in the place of its line. */
export class ConfigFiles {
  readonly paths: string[] = []
  readonly assignments: Assignment[] = []
  private readonly problems: string[]
  private readonly warnings: string[]

  constructor(problems: string[], warnings: string[]) {
    this.problems = problems
    this.warnings = warnings
  }

  /** `trail` has the files that have included this one. */
  add({ path, problem, text = '' }: ReadFile, trail: readonly string[] = []): void {
    this.paths.push(path)
    const { assignments, includes, problems } = parseConfigText(text, path)
    this.problems.push(...(problem === undefined ? problems : [problem]))
    let done = 0
    for (const { after, origin, pattern } of includes) {
      this.assignments.push(...assignments.slice(done, after))
      done = after
      const named = isAbsolute(pattern) ? pattern : join(dirname(path), pattern)
      this.include(named, origin, [...trail, resolve(path)])
    }
    this.assignments.push(...assignments.slice(done))
  }

  private include(named: string, origin: string, trail: readonly string[]): void {
    const { paths, problem, warning } = findNamed(named)
    if (problem !== undefined) this.problems.push(`${origin}: ${problem}`)
    if (warning !== undefined) this.warnings.push(`${origin}: ${warning}`)
    for (const path of paths) {
      if (trail.includes(resolve(path))) this.problems.push(`${origin}: ${path} includes itself`)
      else this.add(readFile(path, false), trail)
    }
  }
}

/** With `mayLackEnding`, `.conf` is added to a path that is not found, as RabbitMQ does for its variable. */
export function readFile(path: string, mayLackEnding: boolean): ReadFile {
  try {
    return { path, text: readFileSync(path, 'utf8') }
  } catch (error) {
    if (mayLackEnding && !path.endsWith('.conf')) return readFile(`${path}.conf`, false)
    const code = (error as NodeJS.ErrnoException).code
    const reason = code === 'ENOENT' ? 'no such file' : code === 'EISDIR' ? 'is a folder' : code
    return { path, problem: `${path}: cannot be read: ${reason}` }
  }
}
