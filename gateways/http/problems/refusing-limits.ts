// A limit refuses connections, channels or declarations. One that is only used up may be meant so.

import type { Limit, LimitRefusals } from '../../../shared/limit-names.ts'
import { countedBy } from '../../../shared/limit-names.ts'
import { limitsOf, withUse } from '../limit-use.ts'
import { nodeName } from '../node-name.ts'
import type { Problem, ProblemObject } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, digits, lately } from './words.ts'

/** A limit that has room again is shown for so long after its last refusal. */
const pauseMs = 60_000

export async function findRefusingLimits({ api, now }: Watch): Promise<Problem[]> {
  const { items } = await api.command({ op: 'refusingLimits' })
  const unchanged = items.filter((limit) =>
    limitsOf(api, limit).some(({ max, name }) => name === limit.name && max === limit.max),
  )
  return (await withUse(api, unchanged))
    .filter(({ lastAt, max, used }) => used >= max || now - lastAt < pauseMs)
    .map((limit) => problemOf(limit, now))
}

function problemOf(limit: LimitRefusals & { readonly used: number }, now: number): Problem {
  const { firstAt, max, name, owner, scope, used } = limit
  const noun = countedBy[name]
  const subject = `The limit ${name} of ${scope === 'node' ? 'the node' : `${scope} '${owner}'`}`
  const refused = `${count(limit.count, noun)} ${lately(now - firstAt)}`
  const lower = ['connection', 'channel'].includes(noun) ? 'close' : 'delete'
  return {
    code: 'limit_refusing',
    severity: 'warning',
    text: `${subject} has refused ${refused}. In use: ${digits(used)} of ${digits(max)}.`,
    object: objectOf(limit),
    since: firstAt,
    remedy: { text: `Raise the limit, or ${lower} ${noun}s that nobody needs.` },
    // What the whole node has is told only to those who monitor it.
    ...(scope === 'node' && { withoutDetails: { text: `${subject} refuses new ${noun}s.` } }),
  }
}

function objectOf({ owner, scope }: Limit): ProblemObject {
  return scope === 'node'
    ? { type: scope, name: nodeName }
    : { type: scope, [scope]: owner, name: owner }
}
