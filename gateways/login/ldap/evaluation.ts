// Evaluates an LDAP query. Beside true and false, the result can be undefined: an entry is missing,
// or no case of a `for` fits. That refuses access, and `not` does not turn it into a yes.

import type { LdapQuery, LdapValue } from '../../../shared/config/ldap-query.ts'
import { compileAccessPattern, quotePattern } from '../../../shared/topology/name-matcher.ts'
import type { DirectoryConnection } from './directory-connection.ts'
import type { Variables } from './variables.ts'
import { fill, fillDn } from './variables.ts'

export interface QueryContext {
  readonly variables: Variables & { readonly user_dn: string }
  /** Where nested groups are searched. */
  readonly groupBase: string
  /** Lends a bound connection. Queries that only compare names need none. */
  withDirectory<T>(work: (directory: DirectoryConnection) => Promise<T>): Promise<T>
}

type Result = boolean | undefined
type GroupQuery = Extract<LdapQuery, { readonly scope: string }>

export async function evaluate(query: LdapQuery, context: QueryContext): Promise<Result> {
  const { variables, withDirectory } = context
  switch (query.kind) {
    case 'constant':
      return query.value
    case 'exists':
      return (
        (await withDirectory((directory) => directory.lookUp(fillDn(query.dn, variables)))) !==
        undefined
      )
    case 'in_group': {
      const group = fillDn(query.dn, variables)
      const found = await withDirectory((directory) =>
        directory.find(group, 'base', query.attribute, variables.user_dn),
      )
      return found && found.length > 0
    }
    case 'in_group_nested':
      return withDirectory((directory) => isInNestedGroup(directory, query, context))
    case 'for': {
      const chosen = query.cases.find(({ value, variable }) => variables[variable] === value)
      return chosen && evaluate(chosen.query, context)
    }
    case 'not': {
      const result = await evaluate(query.query, context)
      return result === undefined ? undefined : !result
    }
    case 'and':
    case 'or':
      return evaluateUntil(query.kind === 'or', query.queries, context)
    case 'equals':
    case 'match': {
      const isMatch = query.kind === 'match'
      const texts = await valuesOf(query.left, context)
      const others = await valuesOf(query.right, context, isMatch ? quotePattern : undefined)
      return (
        texts &&
        others?.some((other) => (isMatch ? matchesAny(other, texts) : texts.includes(other)))
      )
    }
  }
}

/** Evaluates one query after the other, until one has the result that decides the whole. */
async function evaluateUntil(
  decisive: boolean,
  queries: readonly LdapQuery[],
  context: QueryContext,
): Promise<Result> {
  let whole: Result = !decisive
  for (const query of queries) {
    const result = await evaluate(query, context)
    if (result === decisive) return decisive
    if (result === undefined) whole = undefined
  }
  return whole
}

async function isInNestedGroup(
  directory: DirectoryConnection,
  { attribute, dn, scope }: GroupQuery,
  { groupBase, variables }: QueryContext,
): Promise<Result> {
  const wanted = await directory.lookUp(fillDn(dn, variables))
  if (wanted === undefined) return undefined
  // The loop visits what is added to the set, and each group once, also if groups contain each other.
  const members = new Set([variables.user_dn])
  for (const member of members) {
    const groups = await directory.find(groupBase, scope, attribute, member)
    if (groups === undefined) return undefined
    if (groups.some((group) => group.toLowerCase() === wanted.toLowerCase())) return true
    for (const group of groups) members.add(group)
  }
  return false
}

async function valuesOf(
  value: LdapValue,
  { variables, withDirectory }: QueryContext,
  quote?: (value: string) => string,
): Promise<string[] | undefined> {
  if (typeof value === 'string') return [fill(value, variables, quote)]
  return withDirectory((directory) => directory.read(fillDn(value.dn, variables), value.attribute))
}

function matchesAny(pattern: string, texts: readonly string[]): boolean {
  const matcher = compileAccessPattern(pattern)
  if ('problem' in matcher) throw new Error(`invalid pattern '${pattern}': ${matcher.problem}`)
  return texts.some((text) => matcher.test(text))
}
