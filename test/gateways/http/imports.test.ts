// What an import of definitions waits for.

import { expect, test } from 'vitest'
import type { Api } from '../../../gateways/http/api.ts'
import { Imports } from '../../../gateways/http/definitions/imports.ts'
import { planImport } from '../../../shared/definitions/plan.ts'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import { finish } from '../../../shared/gradual.ts'

test('pruned links are stopped before what they publish to is deleted', async () => {
  const answered: string[] = []
  const command = ({ op }: { op: string }, answer: (reply: object) => void): void => {
    answered.push(op)
    answer({ answers: [] })
  }
  const request = (_: number, op: { op: string }, { onReply }: { onReply: () => void }): unknown =>
    setImmediate(command, op, onReply)
  const host = {
    port: { command, request },
    wall: () => 0,
    flushSoon() {},
    audit() {},
    log: { info() {} },
  }
  const { definitions } = readDefinitions({
    parameters: [{ vhost: '/', component: 'shovel', name: 's', value: {} }],
    queues: [{ vhost: '/', name: 'q', durable: true }],
  })
  const file = readDefinitions({ parameters: [], queues: [] })
  const plan = finish(planImport(file, definitions, { prune: true, keepUser: '' }))
  await new Imports({ host } as unknown as Api).start({
    plan: { plan, warnings: [] },
    user: '',
    address: '',
    vhost: undefined,
  }).end
  expect(answered).toEqual(['clearParameter', 'askGateways', 'deleteDeclared'])
})
