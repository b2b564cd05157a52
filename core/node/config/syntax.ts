// Reads the syntax of rabbitmq.conf: lines with `key = value`, comments behind `#`, includes, and values in single
// quotes, or of several lines in triple quotes.

import { formatLines } from '../../../shared/config/effective-text.ts'

/** The sources of settings. A later one wins over an earlier one. */
export const layers = ['file', 'environment', 'flags'] as const
export type Layer = (typeof layers)[number]

/** A setting as the user has written it. `origin` says where, in words for the user. */
export interface Assignment {
  readonly key: string
  readonly value: string
  readonly layer: Layer
  readonly origin: string
  /** The configuration file that has the line. */
  readonly file?: string
  /** The value before its references were expanded. It is shown in place of `value`, which may hold a secret. */
  readonly written?: string
}

/** The settings in a file, and its mistakes as `file:line: text`. */
export interface ParsedFile {
  readonly assignments: readonly Assignment[]
  /** The lines `include PATTERN`, each `after` so many assignments. */
  readonly includes: readonly Include[]
  readonly problems: readonly string[]
}

interface Include {
  readonly pattern: string
  readonly after: number
  readonly origin: string
}

const notUtf8 = 'cannot be read: save the file as UTF-8'

/** Reads the text of a configuration file. `name` is its name in error messages. */
export function parseConfigText(text: string, name: string): ParsedFile {
  const assignments: Assignment[] = []
  const includes: Include[] = []
  const problems: string[] = []
  if (text.includes('\0')) return { assignments, includes, problems: [`${name}: ${notUtf8}`] }
  const lines = text
    .replace(/^\uFEFF/, '')
    .split(/\r\n|\n|\r/)
    .entries()
  for (const [index, line] of lines) {
    const origin = `${name}:${index + 1}`
    const trimmed = line.trim()
    if (trimmed === '' || trimmed.startsWith('#')) continue
    const parts = /^([^\s=#]+)\s*=\s*(.*)$/.exec(trimmed)
    if (parts === null) {
      const [, pattern] = /^include\s+([^\s#]+)\s*(?:#.*)?$/.exec(trimmed) ?? []
      if (pattern === undefined) problems.push(`${origin}: expected 'key = value'`)
      else includes.push({ pattern, after: assignments.length, origin })
      continue
    }
    const [, key = '', written = ''] = parts
    const value = written.startsWith("'''")
      ? takeLines(written.slice(3), lines)
      : parseWritten(written)
    if (value.problem !== undefined) problems.push(`${origin}: ${key}: ${value.problem}`)
    else if (value.text.includes('\uFFFD')) problems.push(`${origin}: ${key}: ${notUtf8}`)
    else assignments.push({ key, value: value.text, layer: 'file', origin, file: name })
  }
  return { assignments, includes, problems }
}

/** Writes a value in such a way that `parseConfigText` reads the same value. */
export function formatWritten(value: string): string {
  if (value.includes('\n')) return formatLines(value)
  return /^['\s]|#|\s$/.test(value) ? `'${value}'` : value
}

type Written =
  { readonly text: string; readonly problem?: undefined } | { readonly problem: string }

/** Takes the lines up to the closing triple quotes. */
function takeLines(first: string, lines: Iterator<[number, string]>): Written {
  const taken: string[] = []
  for (let line: string | undefined = first; line !== undefined; line = lines.next().value?.[1]) {
    const [, last] = /^(.*?)'''\s*(?:#.*)?$/.exec(line) ?? []
    taken.push(last ?? line)
    if (last !== undefined) return { text: taken.join('\n').trim() }
  }
  return { problem: "expected a line with the closing '''" }
}

function parseWritten(written: string): Written {
  if (written.startsWith("'")) {
    const quoted = /^'([^']*)'\s*(?:#.*)?$/.exec(written)
    if (quoted === null) return { problem: 'expected one closing quote and nothing after it' }
    return { text: quoted[1] ?? '' }
  }
  // RabbitMQ begins a comment at any #, and so cuts off passwords that contain one without a warning. Here
  // a # in the middle of a text is an error that asks for quotes.
  const text = written.replace(/(?:^|\s+)#.*$|#\s.*$/, '')
  if (text === '') return { problem: 'no value' }
  if (text.includes('#')) return { problem: "a value with '#' must stand in single quotes" }
  return { text }
}
