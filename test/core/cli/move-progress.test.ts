// When the wait for the moves of a join or a leave ends, if answers are missing or time runs out.

import { expect, test } from 'vitest'
import type { Item } from '../../../core/cli/client/api.ts'
import { RefusedError } from '../../../core/cli/client/api.ts'
import { CliError, exitCodes } from '../../../core/cli/errors.ts'
import type { Call } from '../../../core/cli/verb.ts'
import { followMoves } from '../../../core/cli/verbs/move-progress.ts'

const leader = { name: 'a', cluster_role: 'leader' }
const holding = (...groups: number[]): Item[] => [
  { ...leader, cluster_move: { text: 'it copies' } },
  { name: 'b', cluster_replicas: groups },
]
const silence = new CliError('cannot reach the broker', exitCodes.unavailable)
const refusal = new RefusedError('it has no leader', exitCodes.unavailable, 503)

/** It takes the answers out of their list. */
function callWith(answers: (Item[] | Error)[], timeoutMs: number, hasTimeout = false): Call {
  const list = async (): Promise<Item[]> => {
    const answer = answers.shift() ?? new Error('it asks too often')
    if (answer instanceof Error) throw answer
    return answer
  }
  return { api: { list }, timeoutMs, quiet: true, has: () => hasTimeout } as unknown as Call
}

test('a node that is asked for its own leave has left when it holds nothing and stays silent', async () => {
  const answers = [holding(1), silence, silence, holding(), silence, refusal, silence, silence]
  await followMoves(callWith(answers, Number.POSITIVE_INFINITY), 'b', 'leaves and answers')
  expect(answers).toEqual([])
})

test('the silence of another node says nothing about a leave', async () => {
  const answers = [holding(), silence, silence, [leader]]
  await followMoves(callWith(answers, Number.POSITIVE_INFINITY), 'b', 'leaves')
  expect(answers).toEqual([])
})

test('without --timeout, only the time without an answer is limited', async () => {
  const answers = [holding(1), holding(1), holding(1), silence]
  await expect(followMoves(callWith(answers, 1), 'b', 'joins')).rejects.toThrow('cannot reach')
})

test('with --timeout, the wait ends and says what the move waits for', async () => {
  const call = callWith([holding(1), holding(1)], 1, true)
  await expect(followMoves(call, 'b', 'joins')).rejects.toThrow(/the work goes on.*it copies/)
})
