// What an import of definitions waits for, and what it keeps.

import { expect, test } from 'vitest'
import type { Api } from '../../../gateways/http/api.ts'
import { Imports } from '../../../gateways/http/definitions/imports.ts'
import { planImport } from '../../../gateways/http/definitions/plan.ts'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import { finish } from '../../../shared/gradual.ts'

/** Starts an import that deletes a shovel and a queue. */
function startPruning() {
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
  const started = new Imports({ host } as unknown as Api).start({
    plan: { plan, warnings: [] },
    user: '',
    address: '',
    vhost: undefined,
  })
  return { answered, started, plan: new WeakRef(plan.deletions) }
}

test('an import that has ended does not keep its plan in memory', async () => {
  const { plan, started } = startPruning()
  await started.end
  await new Promise(setImmediate)
  globalThis.gc?.()
  expect(plan.deref()).toBeUndefined()
  expect(started.toJson()).toMatchObject({ done: 2, left: 0 })
})

test('pruned links are stopped before what they publish to is deleted', async () => {
  const { answered, started } = startPruning()
  await started.end
  expect(answered).toEqual(['clearParameter', 'askGateways', 'deleteDeclared'])
})
