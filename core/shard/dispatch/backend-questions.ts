// Finds out permissions that only a directory or web service knows. The shard never waits for it: it
// asks the connection's gateway, and until the answer comes, the connection's work stays in its backlog.

import type { BackendAnswers, Permission } from '../../../shared/topology/rights.ts'
import type { ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { FanOutScheduler } from './fan-out-scheduler.ts'

/** A connection that has more answers than this forgets them all. One takes about 100 bytes. */
const answersMax = 4096

interface Question {
  readonly answers: BackendAnswers
  readonly permissions: readonly Permission[]
}

export class BackendQuestions {
  private readonly state: ShardState
  private readonly backlogs: FanOutScheduler
  /** A connection has one open question at most. */
  private readonly open: Map<ShardConnection, Question> = new Map()

  constructor(state: ShardState, backlogs: FanOutScheduler) {
    this.state = state
    this.backlogs = backlogs
  }

  /**
   * Whether the connection's rights can decide on all of these. If not, the backend is asked, and the
   * caller has to put its work into the backlog, or leave it there.
   */
  areAnswered(connection: ShardConnection, needed: readonly Permission[]): boolean {
    const answers = connection.rights?.answers
    if (answers === undefined) return true
    // A refusal holds only for what has waited for it, so a new permission can be used at once.
    if (connection.backlog === undefined) answers.forgetRefusals()
    const permissions = needed.filter((permission) => !answers.has(permission))
    if (permissions.length === 0) return true
    if (answers.size > answersMax) {
      this.forget(connection)
      return this.areAnswered(connection, needed)
    }
    const { state } = this
    this.open.set(connection, { answers, permissions })
    this.backlogs.suspend(connection)
    state.event(connection.end, {
      event: 'permissionsAsked',
      connection: connection.id,
      shard: state.shard,
      permissions,
    })
    return false
  }

  /** What is missing in `allowed` is refused. */
  onAnswer(connection: ShardConnection | undefined, allowed: readonly boolean[]): void {
    const question = connection && this.open.get(connection)
    if (connection === undefined || question === undefined) return
    this.open.delete(connection)
    question.answers.add(question.permissions, allowed)
    this.backlogs.resume(connection)
  }

  /** The backend is asked again about everything that the connection does from now on. */
  forget(connection: ShardConnection): void {
    const answers = connection.rights?.answers
    if (answers !== undefined) this.state.setGrant(connection, answers.grant)
  }
}
