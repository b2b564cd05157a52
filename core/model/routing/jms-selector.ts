// Reads the message selectors of RabbitMQ's JMS client. It parses the SQL itself, and sends the tree as an Erlang
// term: `price > 5` becomes `{'>',{'ident',<<"price">>},5}.`

import { FilterFault } from '../../../shared/filter/filter-fault.ts'
import { textBytes } from '../../../shared/filter/filter-value.ts'
import { parseLike } from '../../../shared/filter/like-pattern.ts'
import type { SqlNode } from '../../../shared/filter/sql-expression.ts'

export interface JmsSelector {
  /** Its nodes of the kind `application` name headers, as text. */
  readonly expression: SqlNode
  /** The most nodes that an evaluation visits. */
  readonly size: number
}

/** Throws a FilterFault if the text is no selector. */
export function parseJmsSelector(text: string): JmsSelector {
  if (text.length > charactersMax) throw tooLarge()
  const translator = new Translator()
  const expression = translator.node(readTerm(text))
  return { expression, size: translator.size }
}

/** Each message may meet thousands of selectors, so a single one must be quick. A list of 1,000 ids fits. */
const sizeMax = 4096
const charactersMax = 256 * 1024
/** The client nests one level for each OR. */
const depthMax = 256

function tooLarge(): FilterFault {
  return new FilterFault(
    `it has more than ${sizeMax} values and operators, ${depthMax} levels or ${charactersMax} characters`,
  )
}

/** A string is an atom. */
type Term =
  | string
  | bigint
  | number
  | { readonly binary: string }
  | { readonly tuple: readonly Term[] }
  | { readonly list: readonly Term[] }

/** The groups: a bracket or comma, an atom in quotes, one without, a binary, a float, and an integer of Java's `long`. */
const token =
  /\s*(?:([{}[\],])|'([^']*)'|([a-z]\w*)|<<(?:"((?:[^"\\]|\\.)*)")?>>|([+-]?\d+\.\d+(?:[eE][+-]?\d+)?)|([+-]?\d{1,19}))/sy
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

function readTerm(text: string): Term {
  let at = 0
  const fail = (): never => {
    throw new FilterFault(`it is no Erlang term from character ${at + 1} on`)
  }
  const took = (sign: string): boolean => {
    token.lastIndex = at
    if (token.exec(text)?.[1] !== sign) return false
    at = token.lastIndex
    return true
  }
  const items = (end: string, depth: number): Term[] => {
    if (depth > depthMax) throw tooLarge()
    if (took(end)) return []
    const found = [term(depth)]
    while (took(',')) found.push(term(depth))
    return took(end) ? found : fail()
  }
  const term = (depth: number): Term => {
    token.lastIndex = at
    const [, sign, quoted, bare, binary = '', float, integer] = token.exec(text) ?? fail()
    if (sign !== undefined && sign !== '{' && sign !== '[') fail()
    at = token.lastIndex
    if (sign === '{') return { tuple: items('}', depth + 1) }
    if (sign === '[') return { list: items(']', depth + 1) }
    if (float !== undefined) return Number(float)
    if (integer !== undefined) return BigInt(integer)
    return (
      quoted ?? bare ?? { binary: binary.replace(/\\(.)/gs, (_, char) => escapes[char] ?? char) }
    )
  }
  const whole = term(0)
  return ['', '.'].includes(text.slice(at).trim()) ? whole : fail()
}

class Translator {
  size = 0

  node(term: Term | undefined): SqlNode {
    if (++this.size > sizeMax) throw tooLarge()
    if (term === 'true' || term === 'false') return { kind: 'literal', value: term === 'true' }
    if (typeof term === 'bigint' || typeof term === 'number')
      return { kind: 'literal', value: term }
    if (typeof term === 'object' && 'binary' in term)
      return { kind: 'literal', value: textBytes(term.binary) }
    const [operator, ...operands] = typeof term === 'object' && 'tuple' in term ? term.tuple : []
    if (typeof operator !== 'string') throw new FilterFault('a value or an operator is missing')
    const opposite = opposites.get(operator)
    const node = this.operation(opposite ?? operator, operands)
    return opposite === undefined ? node : { kind: 'not', of: node }
  }

  private operation(operator: string, operands: readonly Term[]): SqlNode {
    const [first, second, third] = operands
    switch (`${operator}/${operands.length}`) {
      case 'ident/1':
        return { kind: 'application', name: textIn(first) }
      case 'not/1':
        return { kind: 'not', of: this.node(first) }
      case 'is_null/1':
        return { kind: 'isNull', of: this.node(first) }
      case '+/1':
        return { kind: 'plus', of: this.node(first) }
      case '-/1':
        return { kind: 'minus', of: this.node(first) }
      case 'and/2':
        return this.pair('and', 'AND', first, second)
      case 'or/2':
        return this.pair('or', 'OR', first, second)
      case '=/2':
      case '<>/2':
      case '</2':
      case '<=/2':
      case '>/2':
      case '>=/2':
        return this.pair('compare', operator, first, second)
      case '+/2':
      case '-/2':
      case '*/2':
      case '//2':
        return this.pair('arithmetic', operator, first, second)
      case 'between/3': {
        const left = this.pair('compare', '>=', first, second)
        return {
          kind: 'and',
          operator: 'AND',
          left,
          right: this.pair('compare', '<=', first, third),
        }
      }
      case 'in/2':
        if (typeof second !== 'object' || !('list' in second))
          throw new FilterFault('a list is missing')
        return {
          kind: 'in',
          of: this.node(first),
          list: second.list.map((each) => this.node(each)),
        }
      case 'like/3':
        return this.like(first, textIn(second), third === 'no_escape' ? undefined : textIn(third))
      default:
        throw new FilterFault(`there is no operator '${operator}' with ${operands.length} operands`)
    }
  }

  private pair(
    kind: 'and' | 'or' | 'compare' | 'arithmetic',
    operator: string,
    left: Term | undefined,
    right: Term | undefined,
  ): SqlNode {
    return { kind, operator, left: this.node(left), right: this.node(right) }
  }

  private like(subject: Term | undefined, text: string, sign: string | undefined): SqlNode {
    if (sign !== undefined && [...sign].length !== 1)
      throw new FilterFault('the ESCAPE of LIKE has to be one character')
    this.size += text.length
    if (this.size > sizeMax) throw tooLarge()
    const pattern = parseLike(text, sign)
    if (pattern === undefined)
      throw new FilterFault('a pattern of LIKE has control characters, or ends with its ESCAPE')
    return { kind: 'like', of: this.node(subject), pattern }
  }
}

const opposites: ReadonlyMap<string, string> = new Map([
  ['not_null', 'is_null'],
  ['not_in', 'in'],
  ['not_like', 'like'],
  ['not_between', 'between'],
])

function textIn(term: Term | undefined): string {
  if (typeof term === 'object' && 'binary' in term) return term.binary
  throw new FilterFault('a text is missing')
}
