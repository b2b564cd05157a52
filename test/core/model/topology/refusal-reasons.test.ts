// Why the registry refuses something, apart from how it says so: protocols choose their codes by it.

import { describe, expect, test } from 'vitest'
import type { RegistrySettings } from '../../../../core/model/topology/decision.ts'
import type { RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import type { Reason } from '../../../../shared/errors.ts'
import { addUser, exchangeDeclare, newNode, queueDeclare, table } from './fixture.ts'

const login = { op: 'authenticate', mechanism: 'PLAIN', user: 'guest', loopback: true } as const
const open = { op: 'openConnection', user: 'guest', vhost: '/' } as const
const streamOf = { arguments: table({ 'x-queue-type': 'stream' }) }

interface Row {
  readonly op: RegistryOp
  readonly reason: Reason
  readonly settings?: Partial<RegistrySettings>
}

const rows: readonly Row[] = [
  { op: { ...login, password: 'wrong' }, reason: 'login' },
  { op: { ...login, password: 'wrong', loopback: false }, reason: 'login' },
  { op: { ...login, password: 'guest', loopback: false }, reason: 'notFromHere' },
  { op: { ...open, vhost: 'connection limit' }, reason: 'noVhost' },
  { op: { ...open, user: 'not found' }, reason: 'vhostAccess' },
  { op: { ...open, open: 1 }, reason: 'limit', settings: { connectionCountMax: 1 } },
  { op: { op: 'openUserChannel', user: 'few', open: 1 }, reason: 'limit' },
  { op: queueDeclare('new'), reason: 'limit', settings: { queueCountMax: 3 } },
  { op: exchangeDeclare('new', 'topic'), reason: 'limit', settings: { exchangeCountMax: 6 } },
  { op: { op: 'addVhost', name: 'new' }, reason: 'limit', settings: { vhostCountMax: 1 } },
  { op: queueDeclare('amq.q'), reason: 'reservedName' },
  { op: exchangeDeclare('new', 'none'), reason: 'notSupported' },
  { op: exchangeDeclare('', 'topic'), reason: 'defaultExchange' },
  {
    op: { op: 'exchangeDelete', exchange: 'amq.topic', ifUnused: false },
    reason: 'systemExchange',
  },
  { op: queueDeclare('limit', { passive: true }), reason: 'notFound' },
  { op: queueDeclare('owned', { passive: true }), reason: 'locked' },
  { op: queueDeclare('q', { durable: false }), reason: 'precondition' },
  {
    op: { op: 'queueDelete', queue: 'quorum', ifUnused: true, ifEmpty: false },
    reason: 'notSupported',
  },
  { op: queueDeclare('s', { ...streamOf, exclusive: true }), reason: 'notSupported' },
  { op: { op: 'deleteVhost', name: 'none' }, reason: 'noVhost' },
  { op: { op: 'deleteUser', name: 'none' }, reason: 'notFound' },
]

describe('a refusal says why', () => {
  test.each(rows)('$op.op: $reason', ({ op, reason, settings }) => {
    const node = newNode(settings)
    node.must(queueDeclare('q'))
    node.must(queueDeclare('quorum', { arguments: table({ 'x-queue-type': 'quorum' }) }))
    node.must(queueDeclare('owned', { exclusive: true }), { ...open, owner: 'another' })
    addUser(node, 'few')
    node.must({ op: 'setUserLimits', user: 'few', limits: { 'max-channels': 1 } })
    const decision = node.ask(op)
    expect(decision).toMatchObject({ kind: 'refused', error: { reason } })
  })

  test('a user without the permission is refused for that', () => {
    const node = newNode()
    const decision = node.ask(queueDeclare('q'), addUser(node, 'few'))
    expect(decision).toMatchObject({ kind: 'refused', error: { reason: 'access' } })
  })
})
