// Evaluates an LDAP query. Beside true and false, the result can be undefined: an entry is missing,
// the directory declines a search, or a `for` lacks a variable or a case that fits. That refuses access, and
// `not` does not turn it into a yes.

import type { LdapQuery, LdapValue } from '../../../shared/config/ldap-query.ts'
import { compileAccessPattern, quotePattern } from '../../../shared/topology/name-matcher.ts'
import type { DirectoryConnection } from './directory-connection.ts'
import type { NestedGroups } from './nested-groups.ts'
import type { Variables } from './variables.ts'
import { fill, fillDn, widensBinding } from './variables.ts'

export interface QueryContext {
  readonly variables: Variables & { readonly user_dn: string }
  readonly groups: NestedGroups
  /** Lends a bound connection, and gives undefined if the directory declines a search. */
  withDirectory<T>(work: (directory: DirectoryConnection) => Promise<T>): Promise<T | undefined>
}

type Result = boolean | undefined

export async function evaluate(query: LdapQuery, context: QueryContext): Promise<Result> {
  const { variables, withDirectory } = context
  switch (query.kind) {
    case 'constant':
      return query.value
    case 'exists':
      return withDirectory(async (directory) =>
        (await directory.lookUp(fillDn(query.dn, variables))) === undefined ? undefined : true,
      )
    case 'in_group': {
      const group = fillDn(query.dn, variables)
      const found = await withDirectory((directory) =>
        directory.find(group, 'base', query.attribute, [variables.user_dn]),
      )
      return found && found.length > 0
    }
    case 'in_group_nested':
      return withDirectory(async (directory) => {
        const group = await directory.lookUp(fillDn(query.dn, variables))
        if (group === undefined) return undefined
        return context.groups.has(directory, group, query.scope, query.attribute)
      })
    case 'for':
      for (const { query: chosen, value, variable } of query.cases) {
        // The case may be there to refuse, so the later ones must not decide in its place.
        if (variables[variable] === undefined) return undefined
        if (variables[variable] === value) return evaluate(chosen, context)
      }
      return undefined
    case 'not': {
      const result = await evaluate(query.query, context)
      return result === undefined ? undefined : !result
    }
    case 'and':
      return evaluateAll(query.queries, context)
    case 'or':
      return evaluateAny(query.queries, context)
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

async function evaluateAll(queries: readonly LdapQuery[], context: QueryContext): Promise<Result> {
  for (const query of queries) {
    const result = await evaluate(query, context)
    if (result !== true) return result
  }
  return true
}

async function evaluateAny(queries: readonly LdapQuery[], context: QueryContext): Promise<Result> {
  let whole: Result = false
  for (const query of queries) {
    const result = await evaluate(query, context)
    if (result === true) return true
    if (result === undefined) whole = undefined
  }
  return whole
}

async function valuesOf(
  value: LdapValue,
  { variables, withDirectory }: QueryContext,
  quote?: (value: string) => string,
): Promise<string[] | undefined> {
  if (typeof value === 'string')
    return widensBinding(value, variables) ? undefined : [fill(value, variables, quote)]
  return withDirectory((directory) => directory.read(fillDn(value.dn, variables), value.attribute))
}

function matchesAny(pattern: string, texts: readonly string[]): boolean {
  const matcher = compileAccessPattern(pattern)
  if ('problem' in matcher) throw new Error(`invalid pattern '${pattern}': ${matcher.problem}`)
  return texts.some((text) => matcher.test(text))
}
