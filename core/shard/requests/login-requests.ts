// Answers the logins of all gateways. Only the registry's shard gets them.

import type { ControlOp } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { NodeColumn } from '../../../shared/statistics/columns.ts'
import type { Declarations } from '../registry/declarations.ts'
import type { ShardState } from '../state/shard-state.ts'

export function logIn(
  { clock, counters, loginAttempts, loginGuard, outbox, topology }: ShardState,
  declarations: Declarations | undefined,
  op: Extract<ControlOp, { op: 'authenticate' }>,
  done: (answer: Answer<'authenticate'>) => void,
): void {
  const finish = (answer: Answer<'authenticate'>): void => {
    const hasSucceeded = answer.error === undefined
    loginAttempts.count(op, hasSucceeded)
    counters.onNode(hasSucceeded ? NodeColumn.loginsSucceeded : NodeColumn.loginsFailed)
    if (answer.error?.retryAfterMs !== undefined) counters.onNode(NodeColumn.loginsThrottled)
    // Every HTTP request is a login.
    if (op.protocol !== 'http') outbox?.onLogin(op, answer.error)
    done(answer)
  }
  if (op.blocked !== undefined) {
    loginAttempts.countBlocked(op, op.blocked)
    loginGuard?.countBlocked(op, op.blocked, clock.now)
    counters.onNode(NodeColumn.loginsFailed, op.blocked.count)
    counters.onNode(NodeColumn.loginsThrottled, op.blocked.count)
  }
  const throttled = loginGuard?.refusalOf(op, clock.now)
  if (throttled !== undefined) return finish(throttled)
  declarations?.run(op, undefined, (answer) => {
    if (answer.error?.reason !== 'slowHash')
      return finish(loginGuard?.conclude(op, answer, clock.now) ?? answer)
    const hasPassword = Boolean(topology.users.get(op.user)?.passwordHash)
    const refusal = loginGuard?.refusalOfCheck(op, clock.now, hasPassword)
    // The gateway has to check the password, and then asks again.
    if (refusal === undefined) done(answer)
    else finish(refusal)
  })
}
