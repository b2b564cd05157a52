// The identity of a plan. An import that names it is refused unless it would do the very same. It is a
// digest, so no node has to remember a plan, and any node of a cluster can check it.

import { createHash } from 'node:crypto'
import { pack } from '../../../shared/bus/control.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { definitionKinds } from '../../../shared/definitions/definitions.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { mapGradually, sortGradually } from '../../../shared/gradual.ts'
import { withoutSecrets } from '../../../shared/links/parameters.ts'
import { identityOf } from './differences.ts'
import type { Plan } from './plan.ts'
import { isLasting } from './prune.ts'

/** `now` is what the plan was made from. */
export function* planId(
  { changes, missing, superfluous }: Plan,
  now: Definitions,
): Gradual<string> {
  const hash = createHash('sha256')
  const shown = changes.filter(({ action }) => action !== 'delete')
  for (const entries of [shown, ...Object.values(withoutPasswords(missing))]) {
    for (const entry of entries) {
      hash.update(pack(entry))
      yield
    }
  }
  // Nodes list what is declared in different orders.
  const lost = yield* sortGradually(yield* lostThings(superfluous, now), (one, other) =>
    one < other ? -1 : one > other ? 1 : 0,
  )
  for (const key of lost) {
    hash.update(pack(key))
    yield
  }
  return hash.digest('hex').slice(0, 32)
}

/** The id is shown in logs of pipelines, where it must not let anybody test guesses. */
function withoutPasswords(definitions: Definitions): Definitions {
  return {
    ...definitions,
    users: definitions.users.map((user) => ({ ...user, password: user.password && 'set' })),
    parameters: definitions.parameters.map((each) => ({
      ...each,
      value: withoutSecrets(each.value),
    })),
  }
}

/** What is deleted, with its id: a queue that was declared again under its name is another one. */
function* lostThings(superfluous: Definitions, now: Definitions): Gradual<readonly string[]> {
  const vhosts = new Set(superfluous.vhosts.map(({ name }) => name))
  const withVhosts = now.queues.filter((queue) => vhosts.has(queue.vhost) && isLasting(queue))
  const lost: Definitions = { ...superfluous, queues: [...superfluous.queues, ...withVhosts] }
  const lists: (readonly string[])[] = []
  for (const kind of definitionKinds) {
    const records: readonly Definitions[typeof kind][number][] = lost[kind]
    lists.push(
      yield* mapGradually(records, (record) => {
        return `${kind} ${identityOf(kind, record)} ${'id' in record ? record.id : ''}`
      }),
    )
  }
  return lists.flat()
}
