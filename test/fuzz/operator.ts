// What an operator does while the fuzzer's clients talk. It meets their queues and sessions in every state.

import type { ClientAnswer, ClientFacts, ClientQuestion } from '../../gateways/host/client-facts.ts'
import type { OperatorCommand } from '../../shared/bus/commands.ts'
import { pack, unpack } from '../../shared/bus/control.ts'
import type { FuzzNode } from './fuzz-node.ts'
import { password, user } from './input.ts'

const vhost = '/'
const trace = { vhost, name: 't' }
const flags = { durable: true, autoDelete: false, internal: false, arguments: [] }

const policies: readonly object[] = [
  { 'max-length': 0 },
  { 'max-length': 1, overflow: 'reject-publish' },
  { 'max-length-bytes': 1, overflow: 'reject-publish-dlx', 'dead-letter-exchange': 'amq.topic' },
  { 'message-ttl': 0, 'dead-letter-exchange': 'amq.topic' },
  { 'message-ttl': 100, 'dead-letter-exchange': '', 'dead-letter-routing-key': 's' },
  {
    'message-ttl': 100,
    'dead-letter-exchange': 'e',
    'dead-letter-strategy': 'at-least-once',
    overflow: 'reject-publish',
  },
  { 'delivery-limit': 0, 'dead-letter-exchange': 'amq.topic' },
  { 'delayed-retry-type': 'all', 'delayed-retry-min': 100 },
  { 'consumer-timeout': 1 },
  { expires: 1 },
  { 'max-age': '1s', 'stream-max-segment-size-bytes': 1 },
  { 'max-publish-rate': 1 },
  { 'message-deduplication': true, 'cache-size': 1 },
  { 'delayed-message': true },
  { 'alternate-exchange': 'amq.topic' },
]

/** The three bytes choose the command, its queue, and a further queue or number. */
export function operate(node: FuzzNode, [choice = 0, first = 0, second = 0]: Buffer): void {
  const names = node.queueNames()
  const [queue = 'q', other = 'q'] = [first, second].map((byte) => names[byte % names.length])
  // The inputs in regressions/ name commands by their index, so new ones have to come last.
  const commands = [
    ...queueCommands(queue, other, second % 4),
    ...policyCommands(second % 2 === 0 ? '' : `^${queue[0]}`),
    ...otherCommands([...node.gateway.connections].map(({ peer }) => peer.name)),
  ]
  const command = commands[choice % commands.length] as OperatorCommand
  node.begin(command, (answer) => {
    if (command.op !== 'listDelayed') return
    const op = second % 2 === 0 ? 'cancelDelayed' : 'deliverDelayed'
    for (const { id } of (answer as { items?: { id: string }[] }).items ?? [])
      node.begin({ ...command, op, id })
  })
  listClients(node)
}

export function listClients({ gateway }: FuzzNode): ClientFacts[] {
  return (['connections', 'channels', 'consumers'] as const).flatMap((list) => {
    const question: ClientQuestion = { list, filter: {}, from: 0 }
    return unpack<ClientAnswer>(gateway.loop.port.onQuestion?.(pack(question)) as Uint8Array).items
  })
}

function queueCommands(queue: string, to: string, position: number): OperatorCommand[] {
  const at = { vhost, queue }
  const items = [{ queue: { vhost, name: queue, ...flags } }]
  const plain = [
    'pauseQueue',
    'resumeQueue',
    'queueStatus',
    'queueConsumers',
    'peekQueue',
    'redriveQueue',
    'cancelRedrive',
  ] as const
  return [
    ...plain.map((op) => ({ op, ...at })),
    { op: 'peekQueue', ...at, unacked: true },
    { op: 'tailQueue', ...at, from: position },
    { op: 'redriveQueue', ...at, to: 'exchange', rate: 1, keepDeaths: true },
    { op: 'moveMessages', ...at, to },
    { op: 'moveMessages', ...at, to, rate: 1 },
    { op: 'moveMessages', ...at, to, positions: [position] },
    { op: 'deleteMessages', ...at, positions: [position, position + 1] },
    { op: 'replayStream', ...at, to: { queue: to }, from: position, end: 100 },
    { op: 'deleteDeclared', items },
    { op: 'declareMissing', items: [{ queue: { vhost, name: 'qsa'[position] ?? 'q', ...flags } }] },
  ]
}

function policyCommands(pattern: string): OperatorCommand[] {
  return [
    ...policies.map(
      (definition) => ({ op: 'setPolicy', vhost, name: 'p', pattern, definition }) as const,
    ),
    { op: 'clearPolicy', vhost, name: 'p' },
  ]
}

function otherCommands(connections: readonly string[]): OperatorCommand[] {
  return [
    { op: 'listConsumers', shard: 0 },
    { op: 'closeConnections', names: connections, reason: 'fuzz' },
    { op: 'listDelayed', vhost, exchange: 'e' },
    { op: 'deleteDeclared', items: [{ exchange: { vhost, name: 'e', type: 'direct', ...flags } }] },
    { op: 'startTrace', ...trace, filter: {}, seconds: 1, messages: 10 },
    { op: 'readTrace', ...trace },
    { op: 'deleteTrace', ...trace },
    { op: 'traceVhost', name: vhost, traced: true },
    { op: 'setVhostLimits', vhost, limits: { 'max-queues': 3 } },
    { op: 'setPermissions', user, vhost, configure: '', write: '.*', read: '' },
    { op: 'setPermissions', user, vhost, configure: '.*', write: '', read: '.*' },
    { op: 'setPermissions', user, vhost, configure: '.*', write: '.*', read: '.*' },
    { op: 'setTopicPermissions', user, vhost, exchange: 'amq.topic', write: '^$', read: '^$' },
    { op: 'deleteUser', name: user },
    { op: 'addUser', name: user, password, tags: [] },
    { op: 'deleteVhost', name: vhost },
    { op: 'addVhost', name: vhost },
  ]
}
