// Parses the queries of the LDAP backend, which are Erlang terms as in RabbitMQ's configuration.
// The parsers throw an error that says what they have expected.

/** Texts in a query are patterns with variables. */
export type LdapQuery =
  | { readonly kind: 'constant'; readonly value: boolean }
  | { readonly kind: 'exists'; readonly dn: string }
  | {
      readonly kind: 'in_group' | 'in_group_nested'
      readonly dn: string
      readonly attribute: string
      readonly scope: 'sub' | 'one'
    }
  | { readonly kind: 'for'; readonly cases: readonly LdapCase[] }
  | { readonly kind: 'not'; readonly query: LdapQuery }
  | { readonly kind: 'and' | 'or'; readonly queries: readonly LdapQuery[] }
  | { readonly kind: 'equals' | 'match'; readonly left: LdapValue; readonly right: LdapValue }

interface LdapCase {
  readonly variable: string
  readonly value: string
  readonly query: LdapQuery
}

/** A pattern, or the values of an attribute. */
export type LdapValue = string | { readonly dn: string; readonly attribute: string }

export type TagQueries = readonly (readonly [tag: string, query: LdapQuery])[]

/** Atoms, strings and binaries are all texts here; tuples and lists are arrays. */
type Term = string | readonly Term[]

/** A query that is not set restricts nothing. */
export function parseLdapQuery(text: string): LdapQuery {
  return text === '' ? { kind: 'constant', value: true } : queryOf(parseTerm(text))
}

export function isAlwaysTrue(text: string): boolean {
  const query = parseLdapQuery(text)
  return query.kind === 'constant' && query.value
}

export function parseTagQueries(text: string): TagQueries {
  return itemsOf(parseTerm(text)).map((pair) => {
    const [tag, query] = itemsOf(pair, 2)
    return [textOf(tag), queryOf(query)]
  })
}

function queryOf(term: Term | undefined): LdapQuery {
  const [kind, first, second, third] = itemsOf(term, 4)
  switch (kind) {
    case 'constant':
      if (first !== 'true' && first !== 'false') throw expected('true or false', first)
      return { kind, value: first === 'true' }
    case 'exists':
      return { kind, dn: textOf(first) }
    case 'in_group':
    case 'in_group_nested': {
      const scope = third === undefined || third === 'subtree' ? 'sub' : 'one'
      return { kind, dn: textOf(first), attribute: textOf(second ?? 'member'), scope }
    }
    case 'for':
      return { kind, cases: itemsOf(first).map(caseOf) }
    case 'not':
      return { kind, query: queryOf(first) }
    case 'and':
    case 'or':
      return { kind, queries: itemsOf(first).map(queryOf) }
    case 'equals':
    case 'match':
      return { kind, left: operandOf(first), right: operandOf(second) }
    default:
      throw expected(
        'constant, exists, in_group, in_group_nested, for, not, and, or, equals or match',
        kind,
      )
  }
}

function caseOf(term: Term): LdapCase {
  const [variable, value, query] = itemsOf(term, 3)
  const name = textOf(variable).replace(/^variable_map\./, '')
  return { variable: name, value: textOf(value), query: queryOf(query) }
}

function operandOf(term: Term | undefined): LdapValue {
  if (typeof term === 'string') return term
  const [kind, first, second] = itemsOf(term, 3)
  if (kind === 'string') return textOf(first)
  if (kind === 'attribute') return { dn: textOf(first), attribute: textOf(second) }
  throw expected('string or attribute', kind)
}

function textOf(term: Term | undefined): string {
  if (typeof term !== 'string') throw expected('a string', term)
  return term
}

function itemsOf(term: Term | undefined, countMax = Number.POSITIVE_INFINITY): readonly Term[] {
  if (typeof term !== 'object') throw expected('a tuple or list', term)
  if (term.length > countMax) throw expected(`at most ${countMax} elements`, term)
  return term
}

function parseTerm(text: string): Term {
  const all: readonly string[] = text.match(/"(?:[^"\\]|\\.)*"|'[^']*'|%.*|<<|>>|\w+|\S/g) ?? []
  const tokens = all.filter((token) => !/^(%|<<|>>)/.test(token))
  const term = takeTerm(tokens)
  if (tokens[0] === '.') tokens.shift()
  if (tokens.length > 0) throw expected('the end', tokens[0])
  return term
}

function takeTerm(tokens: string[]): Term {
  const token = tokens.shift()
  if (token === '{' || token === '[') {
    const closing = token === '{' ? '}' : ']'
    const items: Term[] = []
    while (tokens[0] !== closing) {
      const separator = items.length === 0 ? ',' : tokens.shift()
      if (separator !== ',') throw expected(`a comma or ${closing}`, separator)
      items.push(takeTerm(tokens))
    }
    tokens.shift()
    return items
  }
  if (token === undefined || !/^(\w|["'].)/s.test(token)) throw expected('a term', token)
  return /^\w/.test(token) ? token : token.slice(1, -1).replaceAll(/\\(["\\])/g, '$1')
}

function expected(what: string, found: Term | undefined): Error {
  return new Error(`expected ${what}, but found ${JSON.stringify(found) ?? 'nothing'}`)
}
