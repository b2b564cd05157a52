// The text of a definitions file: JSON as brokers write it, or YAML as people do. The parsers' own errors
// quote the text, which may be a password, so only the place and the cause are passed on.

import type { ErrorCode } from 'yaml'
import { DefinitionsError } from './faults.ts'

/** Drops a byte order mark. Throws a DefinitionsError. */
export function decodeFile(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new DefinitionsError('the file is not UTF-8: save it with that encoding')
  }
}

/** A text that begins like an object, a list or a comment of JavaScript is meant as JSON. Throws a DefinitionsError. */
export async function parseFileText(text: string): Promise<unknown> {
  const parsed = /^\s*(?:[{[]|\/[/*])/.test(text) ? parseJson(text) : await parseYaml(text)
  if (parsed === null) throw new DefinitionsError('the file is empty')
  return parsed
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    const { message } = error as SyntaxError
    if (isUnexpectedToken(message)) throw jsonError(text, unexpectedTokenIn(text), 'unexpected')
    const [, cause = message, at = text.length] =
      /^(.*?)(?: in JSON)? at position (\d+)/.exec(message) ?? []
    throw jsonError(text, Number(at), cause)
  }
}

function isUnexpectedToken(message: string): boolean {
  return message.startsWith('Unexpected token') || message.endsWith('is not valid JSON')
}

/** V8 tells no position with this error. It is the end of the shortest beginning of the text that has it too. */
function unexpectedTokenIn(text: string): number {
  let [good, bad] = [0, text.length]
  while (bad - good > 1) {
    const middle = (good + bad) >>> 1
    try {
      JSON.parse(text.slice(0, middle))
      good = middle
    } catch (error) {
      if (isUnexpectedToken((error as SyntaxError).message)) bad = middle
      else good = middle
    }
  }
  return good
}

function jsonError(text: string, at: number, cause: string): DefinitionsError {
  const found = text.charAt(at)
  const before = text.slice(0, at).trimEnd()
  if (/[\]}]/.test(found) && before.endsWith(','))
    return syntaxError('JSON', text, before.length - 1, `no comma may stand before '${found}'`)
  const what = /[\]}{[:,'/#]/.test(found) ? `"${found}"` : 'character'
  return syntaxError('JSON', text, at, cause === 'unexpected' ? `unexpected ${what}` : cause)
}

/** In place of messages that quote a value, or speak to programmers. */
const yamlCauses: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash in double quotes has to be doubled',
  MULTIPLE_DOCS: 'a second document begins, but a file may have only one',
  TAG_RESOLVE_FAILED: 'a value that begins with ! needs quotes',
}

async function parseYaml(text: string): Promise<unknown> {
  const yaml = await import('yaml')
  try {
    return yaml.parse(text, { logLevel: 'error', merge: true, prettyErrors: false })
  } catch (error) {
    const [cause = ''] = (error as Error).message.split(/(?<=\S): /)
    if (!(error instanceof yaml.YAMLError))
      throw new DefinitionsError(`the file is not valid YAML: ${cause}`)
    throw syntaxError('YAML', text, error.pos[0], yamlCauses[error.code] ?? cause)
  }
}

function syntaxError(format: string, text: string, at: number, cause: string): DefinitionsError {
  const lines = text.slice(0, at).split('\n')
  const place = `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`
  return new DefinitionsError(`the file is not valid ${format} at ${place}: ${cause}`)
}
