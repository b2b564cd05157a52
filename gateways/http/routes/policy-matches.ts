// What a policy applies to, or would apply to if it were set.

import type { FastifyInstance } from 'fastify'
import type { ApplyTo } from '../../../shared/bus/commands.ts'
import { mapGradually } from '../../../shared/gradual.ts'
import { anyOf } from '../../../shared/message/wrong-value.ts'
import type { Policy, PolicyOutcome, PolicySet } from '../../../shared/topology/policies.ts'
import { suitsQueueType } from '../../../shared/topology/policy-keys.ts'
import { scopeProblems } from '../../../shared/topology/policy-scope.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import { inTurns } from '../../../shared/turns.ts'
import type { Api, Query } from '../api.ts'
import { listFor, queryOf } from '../api.ts'
import { badRequest, notFound } from '../api-error.ts'
import { booleanOf, textOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import { joinLists } from '../lists/list.ts'
import { wordsOf } from '../words.ts'

type Candidate = QueueRecord | ExchangeRecord
type Match = PolicyOutcome & { readonly of: Candidate }

const management = { config: { access: 'management' } } as const

export function addPolicyMatchRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/policy-matches/:vhost', management, async (request) => {
    const vhost = api.openVhostOf(request)
    const query = queryOf(request)
    const isOperator = booleanOf(query['operator'], false, 'operator')
    const policies = isOperator ? vhost.operatorPolicies : vhost.policies
    const policy = policyIn(query, policies)
    const outcomeOf = policies.outcomesOf(policy)
    const wanted = [true, false].filter(
      (applies) => booleanOf(query['applies'], applies, 'applies') === applies,
    )
    const candidates = joinLists<Candidate>([
      api.catalog.inOrder(vhost.queues),
      // No policy applies to the default exchange.
      api.catalog.inOrder(vhost.exchanges).filter(({ name }) => name !== ''),
    ])
    const matchOf = (of: Candidate): Match | undefined => {
      const found = outcomeOf(of.name, of.kind === 'queue' ? of.type : 'exchange')
      return found && wanted.includes(found.outcome === 'applies') ? { ...found, of } : undefined
    }
    const matches = await inTurns(mapGradually(candidates, matchOf))
    return listFor(request, {
      items: matches.filter((match) => match !== undefined),
      nameOf: ({ of }) => of.name,
      render: (match) => renderMatch(policy, match),
    })
  })
}

/** The policy that the query names, with the fields that the query gives in place of its own. */
function policyIn(query: Query, policies: PolicySet): Policy {
  const name = textOf(query['policy'], 'policy') ?? ''
  const stored = policies.get(name)
  const pattern = query['pattern'] ?? stored?.pattern
  if (pattern === undefined) throw notFound(`there is no policy '${name}'`)
  const applyTo = query['apply-to'] ?? stored?.applyTo ?? 'all'
  const written = query['priority'] ?? stored?.priority ?? 0
  const priority = Number.isNaN(Number(written)) ? written : Number(written)
  const [problem] = scopeProblems(pattern, applyTo, priority)
  if (problem !== undefined) throw badRequest(problem)
  const keys = wordsOf(query['keys'] ?? Object.keys(stored?.definition ?? {}))
  return {
    name,
    pattern: String(pattern),
    applyTo: applyTo as ApplyTo,
    priority: Number(priority),
    // What a policy applies to does not depend on its values.
    definition: Object.fromEntries(keys.map((key) => [key, null])),
  }
}

function renderMatch(policy: Policy, match: Match): Json {
  const { kind, name, type } = match.of
  return { name, kind, type, applies: match.outcome === 'applies', reason: reasonOf(policy, match) }
}

/** Why it does not get the policy; null: it does. */
function reasonOf({ definition }: Policy, match: Match): string | null {
  if (match.outcome === 'outranked') return `the policy '${match.by.name}' comes first`
  const { of } = match
  if (match.outcome === 'applies' || of.kind !== 'queue') return null
  const unsuited = Object.keys(definition).filter((key) => !suitsQueueType({ [key]: 0 }, of.type))
  return `a queue of the type ${of.type} takes no policy with ${anyOf(unsuited)}`
}
