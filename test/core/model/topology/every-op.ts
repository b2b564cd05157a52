// Requests that lead to every kind of change that is stored, for tests that choose among them at random.

import type { RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import { exchangeDeclare, queueDeclare } from './fixture.ts'

export const deletion = { op: 'queueDelete', ifUnused: false, ifEmpty: false } as const
export const binding = { routingKey: 'k', arguments: [] } as const

export function opsOn(vhost: string, name: string, other: string): RegistryOp[] {
  const patterns = { configure: other, write: other, read: other }
  const policy = { op: 'setPolicy', vhost, name, pattern: other } as const
  const type = name < other ? 'quorum' : 'classic'
  return [
    queueDeclare(name, { autoDelete: name === other }),
    { ...deletion, queue: name },
    exchangeDeclare(name, 'topic', { autoDelete: name === other }),
    { op: 'exchangeDelete', exchange: name, ifUnused: false },
    { op: 'queueBind', queue: name, exchange: 'amq.topic', ...binding },
    { op: 'queueBind', queue: name, exchange: other, ...binding },
    { op: 'queueUnbind', queue: name, exchange: other, ...binding },
    { op: 'exchangeBind', destination: name, source: other, ...binding },
    { op: 'queueAlter', queue: name, arguments: [['x-queue-type', { type: 'S', value: type }]] },
    { op: 'queueAlter', queue: name, arguments: [], forgetsEarlier: true },
    { op: 'pauseQueue', vhost, queue: name },
    { op: 'resumeQueue', vhost, queue: name },
    { op: 'addVhost', name: 'v' },
    { op: 'changeVhost', name: vhost, description: name },
    { op: 'deleteVhost', name: 'v' },
    { op: 'setVhostLimits', vhost, limits: name === other ? {} : { 'max-queues': 9 } },
    { op: 'addUser', name, passwordHash: '', tags: [] },
    { op: 'setUserTags', name, tags: [other] },
    { op: 'setUserLimits', user: name, limits: { 'max-channels': 9 } },
    { op: 'deleteUser', name },
    { op: 'setPermissions', user: name, vhost, ...patterns },
    { op: 'clearPermissions', user: name, vhost },
    { op: 'setTopicPermissions', user: name, vhost, exchange: other, ...patterns },
    { op: 'clearTopicPermissions', user: name, vhost },
    { ...policy, definition: { 'max-length': name.charCodeAt(0) } },
    { ...policy, definition: { 'delayed-message': true } },
    { op: 'clearPolicy', vhost, name },
    { op: 'setGlobalParameter', name, value: other },
    { op: 'clearGlobalParameter', name },
  ]
}
