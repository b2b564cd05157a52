// A question of one gateway to all others is answered once, whoever dies meanwhile.

import { expect, it } from 'vitest'
import { GatewayQuestions } from '../../../../core/shard/requests/gateway-questions.ts'
import type { GatewayEnd } from '../../../../core/shard/state/connections.ts'

type State = ConstructorParameters<typeof GatewayQuestions>[0]

function create(): {
  readonly questions: GatewayQuestions
  readonly ends: GatewayEnd[]
  /** The gateways that were asked, and the question's number. */
  readonly asked: [gateway: number, id: number][]
  readonly replies: unknown[]
} {
  const ends = [1, 2, 3].map((id) => ({ id }) as GatewayEnd)
  const asked: [number, number][] = []
  const replies: unknown[] = []
  const state = {
    ends,
    event: (end: GatewayEnd, event: { readonly id: number }) => asked.push([end.id, event.id]),
    reply: (end: GatewayEnd, request: number, answer: object) =>
      replies.push({ to: end.id, request, ...answer }),
  }
  return { questions: new GatewayQuestions(state as unknown as State), ends, asked, replies }
}

const question = Uint8Array.of(1)
const answer = Uint8Array.of(2)

it('gives the answers back together, when the last has come', () => {
  const { questions, ends, asked, replies } = create()
  const [first, second, third] = ends as [GatewayEnd, GatewayEnd, GatewayEnd]
  questions.ask(first, 7, { op: 'askGateways', question })
  expect(asked.map(([gateway]) => gateway)).toEqual([1, 2, 3])
  const id = asked[0]?.[1] as number
  for (const end of [second, first]) {
    questions.onAnswer(end, { op: 'answerQuestion', question: id, answer })
  }
  expect(replies).toEqual([])
  questions.onAnswer(third, { op: 'answerQuestion', question: id, answer })
  const answers = [2, 1, 3].map((gateway) => ({ gateway, answer }))
  expect(replies).toEqual([{ to: 1, request: 7, answers }])
})

it('does not wait for a gateway that has ended', () => {
  const { questions, ends, asked, replies } = create()
  const [first, second, third] = ends as [GatewayEnd, GatewayEnd, GatewayEnd]
  questions.ask(first, 7, { op: 'askGateways', question })
  const id = asked[0]?.[1] as number
  questions.onLost(second)
  for (const end of [first, third, third]) {
    questions.onAnswer(end, { op: 'answerQuestion', question: id, answer })
  }
  expect(replies).toEqual([
    { to: 1, request: 7, answers: [1, 3].map((gateway) => ({ gateway, answer })) },
  ])
})

it('asks one gateway alone, and answers at once if it is not there any more', () => {
  const { questions, ends, asked, replies } = create()
  const [first] = ends as [GatewayEnd]
  questions.ask(first, 7, { op: 'askGateways', gateway: 3, question })
  questions.ask(first, 8, { op: 'askGateways', gateway: 4, question })
  expect(asked.map(([gateway]) => gateway)).toEqual([3])
  expect(replies).toEqual([{ to: 1, request: 8, answers: [] }])
})
