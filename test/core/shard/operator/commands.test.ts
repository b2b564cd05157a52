// Operators' commands, given to the registry's shard as a gateway gives them.

import { describe, expect, test } from 'vitest'
import type { CommandAnswer, CommandName, CommandOf } from '../../../../shared/bus/commands.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

class Operator {
  readonly node: SimNode
  private readonly connection: SimConnection

  constructor(shards: number) {
    this.node = new SimNode({ shards })
    const { port } = this.node.startGateway()
    this.connection = new SimConnection(port, 'operator')
    this.node.settle()
  }

  ask<K extends CommandName>(command: CommandOf<K>): CommandAnswer<K> {
    const answers: CommandAnswer<K>[] = []
    this.connection.port.command(command, (answer) => answers.push(answer))
    this.node.settle()
    const [answer] = answers
    if (answer === undefined) throw new Error(`no answer to ${command.op}`)
    return answer
  }

  declare(queue: string): void {
    const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
    const { slot } = this.connection
    const op = { op: 'queueDeclare', connection: slot, queue, ...flags, arguments: [] } as const
    this.connection.request(0, op)
    this.node.settle()
  }
}

describe.each([1, 3])('a command, with %i shards', (shards) => {
  test('is answered by the shard that owns the queue', () => {
    const operator = new Operator(shards)
    const queues = Array.from({ length: 9 }, (_, i) => `queue ${i}`)
    for (const queue of queues) {
      operator.declare(queue)
      const status = operator.ask({ op: 'queueStatus', vhost: '/', queue })
      const settings = { type: 'classic', overflow: 'drop-head' }
      expect(status).toMatchObject({ messages: 0, consumers: 0, paused: false, settings })
    }
    const owners = new Set(queues.map((each) => placeQueue('/', each, shards)))
    expect(owners.size).toBe(shards)
  })

  test('that the registry decides takes effect on every shard', () => {
    const operator = new Operator(shards)
    operator.declare('q')
    expect(operator.ask({ op: 'pauseQueue', vhost: '/', queue: 'q' })).toEqual({})
    expect(operator.ask({ op: 'queueStatus', vhost: '/', queue: 'q' })).toMatchObject({
      paused: true,
    })
    const limits = { 'max-queues': 1 }
    expect(operator.ask({ op: 'setVhostLimits', vhost: '/', limits })).toEqual({})
    const listed = operator.ask({ op: 'listVhostLimits' })
    expect(listed).toEqual({ items: [{ vhost: '/', value: limits }] })
  })

  test('on messages that an exchange delays adds up what all shards answer', () => {
    const operator = new Operator(shards)
    const exchange = 'amq.fanout'
    const listed = operator.ask({ op: 'listDelayed', vhost: '/', exchange })
    expect(listed).toEqual({ count: 0, items: [], stops: [] })
    const dropped = operator.ask({ op: 'cancelDelayed', vhost: '/', exchange, id: '0-1' })
    expect(dropped).toEqual({ done: 0 })
  })

  test('is refused with a reason', () => {
    const operator = new Operator(shards)
    const reasonOf = <K extends CommandName>(command: CommandOf<K>): string | undefined =>
      operator.ask(command).error?.reason
    const vhost = '/'
    expect(reasonOf({ op: 'queueStatus', vhost: 'none', queue: 'q' })).toBe('noVhost')
    expect(reasonOf({ op: 'queueStatus', vhost, queue: 'none' })).toBe('notFound')
    expect(reasonOf({ op: 'listDelayed', vhost, exchange: 'none' })).toBe('notFound')
    expect(reasonOf({ op: 'deleteUser', name: 'none' })).toBe('notFound')
    expect(reasonOf({ op: 'setPolicy', vhost, name: 'p', pattern: '(', definition: {} })).toBe(
      'precondition',
    )
  })

  test.each(['nonsense', 'constructor', 'toString'])('that does not exist is refused: %s', (op) => {
    const answer = new Operator(shards).ask({ op } as unknown as CommandOf<'addVhost'>)
    expect(answer.error?.text).toBe(`there is no command '${op}'`)
  })
})
