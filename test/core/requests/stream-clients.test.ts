// A node of a cluster repeats unanswered requests to each new leader, so none may stay without an answer.

import { expect, test } from 'vitest'
import { SimNode } from '../../support/sim-node.ts'

const connection = 7
const group = { name: '', singleActive: false, superStream: '' }

test.each([
  { op: 'streamSubscribe', connection, subscription: 1, stream: 's', ...group },
  { op: 'streamStats', connection, stream: 's' },
  { op: 'describeStreams', connection, streams: ['s'] },
  { op: 'superStream', connection, name: 's', routingKey: undefined },
] as const)('$op is refused for a connection that the shard does not know', (op) => {
  const node = new SimNode({ shards: 1 })
  const answers: object[] = []
  node
    .startGateway()
    .port.request(0, op, { onReply: (answer: object) => void answers.push(answer) })
  node.settle()
  expect(answers).toMatchObject([{ error: { reason: 'ended' } }])
})
