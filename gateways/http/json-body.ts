// Reads a body as JSON.

import { hasLoneSurrogate } from '../../shared/bytes/utf8.ts'
import { parseWithBigints } from '../../shared/exact-json.ts'
import { checkFieldNames, longNameProblem } from '../../shared/json-limits.ts'
import { wrongValue } from '../../shared/message/wrong-value.ts'
import { hashedLengthMax } from '../../shared/text-map.ts'
import { badRequest } from './api-error.ts'
import type { Json } from './lists/list.ts'

/** Far more than RabbitMQ's clients need. */
const depthMax = 100
/** An empty object has two bytes in JSON, and takes thirty times as many in memory. */
const valuesMax = 250_000

/** The object in a body; an empty one where there is no body, or null. Throws a 400 for anything else. */
export function readJsonBody(text: string): Json {
  if (text === '' || text === 'undefined') return {}
  checkStructure(text)
  let body: unknown
  try {
    body = parse(text)
  } catch (error) {
    throw badRequest(`the body is not JSON: ${(error as Error).message.toWellFormed()}`)
  }
  if (body === null) return {}
  if (typeof body === 'string') {
    throw badRequest(
      'invalid payload: the request body JSON-decoded to a string. Is the input doubly-JSON-encoded?',
    )
  }
  if (typeof body !== 'object' || Array.isArray(body))
    throw badRequest(wrongValue('the body', 'a JSON object', body))
  checkTexts(body)
  return body as Json
}

function checkTexts(value: unknown): void {
  if (typeof value === 'string' && hasLoneSurrogate(value))
    throw badRequest('a text in the body has half of a surrogate pair, which is no Unicode')
  if (typeof value !== 'object' || value === null) return
  // JavaScript cannot turn such an object into a text, so any error message that quotes it would throw.
  if (Object.hasOwn(value, 'toString')) throw badRequest('no field may have the name toString')
  const names = Array.isArray(value) ? [] : Object.keys(value)
  const problem = checkFieldNames(names)
  if (problem !== undefined) throw badRequest(problem)
  names.forEach(checkTexts)
  Object.values(value).forEach(checkTexts)
}

/**
 * Guides write patterns as `"^federated\."`, which is no JSON: the backslash should be there twice. One before
 * a character that needs none is taken as a backslash.
 */
function parse(text: string): unknown {
  try {
    return parseMessage(text)
  } catch {
    const whole = text.replaceAll(/\\(.)/gs, (pair, character: string) =>
      '"\\/bfnrtu'.includes(character) ? pair : `\\${pair}`,
    )
    return parseMessage(whole)
  }
}

/** In the `properties` of a message, whole numbers that would be rounded become bigints. Other fields expect none. */
function parseMessage(text: string): unknown {
  const body = JSON.parse(text)
  if (body?.properties !== undefined)
    body.properties = (parseWithBigints(text) as Json)['properties']
  return body
}

/** Bodies go on to other threads, none of which may run out of stack or memory. */
function checkStructure(text: string): void {
  let values = 0
  let depth = 0
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    if (character === '"') at = checkedEndOfText(text, at)
    else if (character === ',') values++
    else if (character === '[' || character === '{') {
      depth++
      values++
    } else if (character === ']' || character === '}') depth--
    if (depth > depthMax) throw badRequest('too many objects within each other')
    if (values > valuesMax) throw badRequest(`a body may have at most ${valuesMax} values`)
  }
}

/** Long names are refused before they are parsed, since that would take seconds (see shared/text-map.ts). */
function checkedEndOfText(text: string, start: number): number {
  const end = endOfText(text, start)
  if (end - start - 1 > hashedLengthMax && /^\s*:/.test(text.slice(end + 1)))
    throw badRequest(longNameProblem)
  return end
}

/** Where the text ends that begins with the quotation mark at `start`. */
function endOfText(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === '\\') at++
    else if (text[at] === '"') return at
  }
  return text.length
}
