// The name of a binding in URLs, which RabbitMQ calls its properties key: the routing key, and a hash
// of the arguments if there are any. `~` parts the two, and stands for an empty routing key without
// arguments.

import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldTypeName } from '../../../shared/message/value.ts'
import type { ErlangTerm } from './erlang-hash.ts'
import { erlangHash } from './erlang-hash.ts'

export function propertiesKey(routingKey: string, args: FieldTable): string {
  if (args.length > 0) return `${quote(routingKey)}~${argumentsHash(args)}`
  return routingKey === '' ? '~' : quote(routingKey)
}

/** What a properties key says: the routing key, and the hash of the arguments where it has one. */
export interface BindingName {
  readonly routingKey: string
  readonly hash: string | undefined
}

/** Reads a properties key. Undefined if it is none. */
export function parsePropertiesKey(text: string): BindingName | undefined {
  const [routingKey = '', hash, ...rest] = text.split('~')
  if (rest.length > 0) return undefined
  return { routingKey: unquote(routingKey), hash: hash === '' ? undefined : hash }
}

/** Whether a binding with this routing key and these arguments is the one that is meant. */
export function isNamed(name: BindingName, routingKey: string, args: FieldTable): boolean {
  if (name.routingKey !== routingKey) return false
  return name.hash === undefined ? args.length === 0 : name.hash === argumentsHash(args)
}

/** A part of a path as RabbitMQ writes it, with `+` for a space. */
export function pathPart(text: string): string {
  // JSON can bring half a surrogate pair, which cannot be encoded. UTF-8 replaces it.
  return encodeURIComponent(Buffer.from(text).toString())
    .replaceAll(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%20', '+')
}

/** The same for a text that may hold the separator. */
function quote(text: string): string {
  return pathPart(text).replaceAll('~', '%7E')
}

function unquote(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '))
  } catch {
    // A routing key with a percent sign that somebody has not encoded twice.
    return text
  }
}

/** The hash of the arguments, sorted by their names, in six characters. */
function argumentsHash(args: FieldTable): string {
  const sorted = args.toSorted(([one], [other]) =>
    Buffer.compare(Buffer.from(one), Buffer.from(other)),
  )
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(erlangHash(tableTerm(sorted)))
  return bytes.toString('base64url')
}

function tableTerm(table: FieldTable): ErlangTerm {
  return {
    list: table.map(([name, field]) => ({
      tuple: [Buffer.from(name), { atom: fieldTypeName(field.type) }, valueTerm(field)],
    })),
  }
}

function valueTerm(field: FieldValue): ErlangTerm {
  switch (field.type) {
    case 't':
      return { atom: String(field.value) }
    case 'f':
    case 'd':
      return { float: field.value }
    case 'D':
      return { tuple: [{ integer: field.value.scale }, { integer: field.value.unscaled }] }
    case 'S':
    case 'x':
      return typeof field.value === 'string' ? Buffer.from(field.value) : field.value
    case 'A':
      return {
        list: field.value.map((element) => ({
          tuple: [{ atom: fieldTypeName(element.type) }, valueTerm(element)],
        })),
      }
    case 'F':
      return tableTerm(field.value)
    case 'V':
      return { atom: 'undefined' }
    default:
      return { integer: field.value }
  }
}
