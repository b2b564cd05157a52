// The HTTP gateway's copy of the topology may be behind, so the registry checks the ids of a deletion itself.

import { expect, test } from 'vitest'
import { bindQueue, exchangeDeclare, newNode, queueDeclare, queueNamed } from './fixture.ts'

test('a deletion with ids is refused unless they are those of what it would delete', () => {
  const node = newNode()
  for (const op of [exchangeDeclare('e', 'direct'), queueDeclare('q')]) node.must(op)
  bindQueue(node, 'q', 'e', 'k')
  const exchange = node.vhost.exchanges.get('e')?.id as number
  for (const [op, ids] of [
    [
      { op: 'queueUnbind', queue: 'q', exchange: 'e', routingKey: 'k', arguments: [] },
      [exchange, queueNamed(node, 'q').id],
    ],
    [{ op: 'exchangeDelete', exchange: 'e', ifUnused: false }, [exchange]],
    [{ op: 'deleteVhost', name: '/' }, [node.vhost.id]],
  ] as const) {
    expect(() => node.must({ ...op, ifIds: [...ids.slice(0, -1), 999] })).toThrow('declared again')
    node.must({ ...op, ifIds: ids })
  }
})
