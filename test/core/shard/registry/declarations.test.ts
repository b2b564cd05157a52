// What is decided, on disk, applied on every shard and answered: in this order.

import { describe, expect, test } from 'vitest'
import {
  declareIfMissing,
  deleteIfThere,
} from '../../../../core/model/topology/operator-declarations.ts'
import type { Actor, RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import type { Declarations } from '../../../../core/shard/registry/declarations.ts'
import type { Answered } from '../../../../shared/bus/answered.ts'
import type { DeclarationProgress } from '../../../../shared/bus/commands.ts'
import { pack } from '../../../../shared/bus/control.ts'
import type { Declaration } from '../../../../shared/definitions/declared-topology.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { exchangeDeclare, guest, queueDeclare } from '../../model/topology/fixture.ts'
import { describeDurable, StoredRows } from '../../store/stored-rows.ts'

class Bench {
  readonly disk: StoredRows = new StoredRows()
  readonly node: SimNode = new SimNode({ shards: 3, metadata: this.disk })
  readonly answers: string[] = []

  constructor() {
    const all = { configure: '.*', write: '.*', read: '.*' }
    this.run('vhost', { op: 'addVhost', name: '/' })
    this.run('user', { op: 'addUser', name: 'guest', password: 'guest', tags: [] })
    this.run('permissions', { op: 'setPermissions', user: 'guest', vhost: '/', ...all })
    this.disk.sync()
    this.node.settle()
    this.answers.length = 0
  }

  get declarations(): Declarations {
    const { declarations } = this.node.shard(0).requests
    if (declarations === undefined) throw new Error('no registry')
    return declarations
  }

  run(name: string, op: RegistryOp, actor: Actor | undefined = guest): void {
    this.declarations.run(op, actor, ({ error }) => {
      this.answers.push(error === undefined ? name : `${name}: ${error.code}`)
    })
  }

  /** Names of the queues that each shard routes to. */
  queues(): string[] {
    return this.node.shards.map(({ state }) => {
      const vhost = state.topology.vhosts.get('/')
      return [...(vhost?.queues.keys() ?? [])].join(' ')
    })
  }
}

describe('a decision', () => {
  test('is applied and answered when it is on disk, not before', () => {
    const bench = new Bench()
    bench.run('declare', queueDeclare('q'))
    bench.node.settle()
    expect(bench.answers).toEqual([])
    expect(bench.queues()).toEqual(['', '', ''])
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers).toEqual(['declare'])
    expect(bench.queues()).toEqual(['q', 'q', 'q'])
  })

  test('can build on those that wait for the disk with it', () => {
    const bench = new Bench()
    bench.run('x', exchangeDeclare('x', 'topic'))
    bench.run('q', queueDeclare('q'))
    bench.run('bind', {
      op: 'queueBind',
      queue: 'q',
      exchange: 'x',
      routingKey: 'k',
      arguments: [],
    })
    bench.run('again', queueDeclare('q'))
    bench.run('delete', { op: 'exchangeDelete', exchange: 'x', ifUnused: false })
    bench.run('conflict', queueDeclare('q', { autoDelete: true }))
    bench.node.settle()
    // The refusal waits too, since it would show a queue that is not on disk yet.
    expect(bench.answers).toEqual([])
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers).toEqual(['x', 'q', 'bind', 'again', 'delete', 'conflict: 406'])
    const { topology } = bench.node.shard(2).state
    expect(describeDurable(topology)).toEqual(describeDurable(bench.disk.restored()))
  })

  test('of transient things keeps its place behind those that wait', () => {
    const bench = new Bench()
    bench.run('own', queueDeclare('own', { exclusive: true }))
    bench.node.settle()
    expect(bench.answers).toEqual(['own'])
    const written = bench.disk.written
    bench.run('q', queueDeclare('q'))
    bench.run('other', queueDeclare('other', { exclusive: true }))
    expect(bench.disk.written).toBe(written + 1)
    bench.node.settle()
    expect(bench.answers).toEqual(['own'])
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers).toEqual(['own', 'q', 'other'])
  })

  test('does not keep logins waiting', () => {
    const bench = new Bench()
    bench.run('q', queueDeclare('q'))
    const login = { mechanism: 'PLAIN', user: 'guest', password: 'guest', loopback: true }
    bench.run('login', { op: 'authenticate', ...login }, undefined)
    bench.run('open', { op: 'openConnection', user: 'guest', vhost: '/' }, undefined)
    expect(bench.answers).toEqual(['login', 'open'])
  })
})

describe('a full disk', () => {
  const bind = { op: 'queueBind', exchange: 'amq.topic', routingKey: 'k', arguments: [] } as const

  test('undoes what it has not taken, and what was built on it; transient things go on', () => {
    const bench = new Bench()
    bench.run('kept', queueDeclare('kept'))
    bench.disk.sync()
    bench.node.settle()
    const before = describeDurable(bench.declarations.topology)
    bench.run('q', queueDeclare('q'))
    bench.run('bind', { ...bind, queue: 'q' })
    bench.run('delete', { op: 'queueDelete', queue: 'kept', ifUnused: false, ifEmpty: false })
    bench.run('own', queueDeclare('own', { exclusive: true }))
    bench.run('passive', queueDeclare('q', { passive: true }))
    bench.disk.refuse()
    bench.node.settle()
    const refusals = ['q: 406', 'bind: 406', 'delete: 406']
    expect(bench.answers).toEqual(['kept', ...refusals, 'own', 'passive: 404'])
    expect(bench.queues()).toEqual(['kept own', 'kept own', 'kept own'])
    expect(describeDurable(bench.declarations.topology)).toEqual(before)
    bench.run('later', queueDeclare('later'))
    expect(bench.answers.at(-1)).toBe('later: 406')

    bench.disk.makeRoom()
    bench.run('q again', queueDeclare('q'))
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers.at(-1)).toBe('q again')
    expect(bench.queues()).toEqual(['kept own q', 'kept own q', 'kept own q'])
    const { topology } = bench.node.shard(2).state
    expect(describeDurable(topology)).toEqual(describeDurable(bench.disk.restored()))
    const ids = [...topology.queuesById.keys()]
    expect(new Set(ids).size).toBe(ids.length)
  })

  test('keeps what a start cannot do without until there is room', () => {
    const bench = new Bench()
    bench.declarations.insist({ op: 'addVhost', name: 'v' }, () => bench.answers.push('vhost'))
    bench.declarations.markProvisioned(() => bench.answers.push('provisioned'))
    bench.disk.refuse()
    bench.node.settle()
    bench.declarations.insist({ op: 'addVhost', name: 'w' }, () => bench.answers.push('another'))
    bench.node.settle()
    expect(bench.answers).toEqual([])
    bench.disk.makeRoom()
    bench.node.settle()
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers).toEqual(['vhost', 'provisioned', 'another'])
    expect([...bench.disk.restored().vhosts.keys()]).toEqual(['/', 'v', 'w'])
    expect(bench.disk.load().provisioned).toBe(true)
  })

  test.each([{ ifUnused: false }, { ifUnused: true }])(
    'keeps what nobody can be told: the end of an unused queue (%o)',
    ({ ifUnused }) => {
      const bench = new Bench()
      bench.run('auto', queueDeclare('auto', { autoDelete: true }))
      bench.disk.sync()
      bench.node.settle()
      const [queueId = 0] = bench.declarations.topology.queuesById.keys()
      bench.run('gone', { op: 'queueGone', queueId, ifUnused }, undefined)
      bench.node.settle()
      const isSealed = () =>
        bench.node.shards.some(({ state }) => state.queues.seals.refusesConsumers(queueId))
      expect(isSealed()).toBe(ifUnused)
      bench.disk.refuse()
      bench.node.settle()
      expect(bench.answers).toEqual(['auto'])
      expect(isSealed()).toBe(false)
      bench.disk.makeRoom()
      bench.node.settle()
      bench.disk.sync()
      bench.node.settle()
      expect(bench.answers).toEqual(['auto', 'gone'])
      expect(bench.queues()).toEqual(['', '', ''])
      expect(describeDurable(bench.disk.restored())).toEqual(
        describeDurable(bench.declarations.topology),
      )
    },
  )
})

describe('many declarations in one command', () => {
  const queue = (name: string, more: object = {}): Declaration => ({
    queue: { vhost: '/', name, durable: true, autoDelete: false, arguments: [], ...more },
  })
  const bindingTo = (destination: string): Declaration => ({
    binding: {
      vhost: '/',
      source: 'amq.direct',
      destinationKind: 'queue',
      destination,
      routingKey: 'k',
      arguments: [],
    },
  })

  test('need no permissions, leave what exists, and come on disk together', () => {
    const bench = new Bench()
    bench.run('old', queueDeclare('old', { autoDelete: true }))
    bench.disk.sync()
    bench.node.settle()
    const written = bench.disk.written
    const items = [queue('old'), queue('new'), bindingTo('new'), bindingTo('missing')]
    let answer: unknown
    bench.declarations.runAll(items, declareIfMissing, (got) => {
      answer = got
    })
    bench.node.settle()
    expect(answer).toBeUndefined()
    expect(bench.disk.written).toBe(written + 1)
    bench.disk.sync()
    bench.node.settle()
    expect(answer).toEqual({ changed: 2, dangling: [3], stopped: undefined })
    expect(bench.queues()).toEqual(['old new', 'old new', 'old new'])
    expect(bench.declarations.topology.vhosts.get('/')?.queues.get('old')?.autoDelete).toBe(true)
  })

  test('take several turns if they are many, and others are served in between', () => {
    const bench = new Bench()
    const items = Array.from({ length: 100 }, (_, index) => queue(`q${index}`))
    bench.declarations.runAll(items, declareIfMissing, (answer) => {
      expect(answer).toMatchObject({ changed: 100, dangling: [] })
      bench.answers.push('list')
    })
    bench.run('other', queueDeclare('other'))
    expect(bench.declarations.topology.vhosts.get('/')?.queues.size).toBeLessThan(20)
    bench.node.settle()
    bench.disk.sync()
    bench.node.settle()
    expect(bench.answers).toEqual(['other', 'list'])
    expect(bench.declarations.topology.vhosts.get('/')?.queues.size).toBe(101)
  })

  test('are answered once if the disk refuses some of them', () => {
    const bench = new Bench()
    const items = Array.from({ length: 100 }, (_, index) => queue(`q${index}`))
    const answers: unknown[] = []
    bench.declarations.runAll(items, declareIfMissing, (answer) => answers.push(answer))
    bench.disk.sync()
    bench.disk.refuse()
    bench.node.settle()
    bench.disk.makeRoom()
    bench.node.settle()
    expect(answers).toMatchObject([{ error: { reason: 'diskFull' } }])
    const there = bench.declarations.topology.vhosts.get('/')?.queues.size ?? 0
    expect(bench.disk.restored().vhosts.get('/')?.queues.size).toBe(there)
  })

  test('stop at the first that is refused; those before it are there', () => {
    const bench = new Bench()
    const wrong = queue('wrong', { arguments: [['x-max-length', { type: 'l', value: -1 }]] })
    let answer: Answered<DeclarationProgress> | undefined
    bench.declarations.runAll([queue('a'), wrong, queue('b')], declareIfMissing, (got) => {
      answer = got
    })
    bench.disk.sync()
    bench.node.settle()
    expect(answer).toMatchObject({ changed: 1, stopped: { index: 1, error: { code: 406 } } })
    expect(bench.queues()).toEqual(['a', 'a', 'a'])
  })

  test('are refused as a whole while the disk is full, and delete what they are told to', () => {
    const bench = new Bench()
    const answers: unknown[] = []
    const run = (items: readonly Declaration[], requestFor: typeof deleteIfThere): void => {
      bench.declarations.runAll(items, requestFor, (answer) => answers.push(answer))
      bench.node.settle()
    }
    run([queue('a'), queue('b'), bindingTo('a')], declareIfMissing)
    bench.disk.refuse()
    bench.node.settle()
    run([queue('a')], declareIfMissing)
    bench.disk.makeRoom()
    run([queue('a'), queue('b'), bindingTo('a')], declareIfMissing)
    run([bindingTo('a'), queue('a'), queue('c')], deleteIfThere)
    bench.disk.sync()
    bench.node.settle()
    const refusal = { error: { reason: 'diskFull' } }
    expect(answers).toMatchObject([refusal, refusal, { changed: 3 }, { changed: 2 }])
    expect(bench.queues()).toEqual(['b', 'b', 'b'])
  })
})

test('restored changes are on every shard, and no id comes twice', () => {
  const before = new Bench()
  before.run('q', queueDeclare('q'))
  before.run('r', queueDeclare('r'))
  before.disk.sync()
  before.node.settle()
  const lastId = before.declarations.topology.lastId
  before.run('delete r', { op: 'queueDelete', queue: 'r', ifUnused: false, ifEmpty: false })
  before.node.settle()
  before.disk.sync()
  before.node.settle()
  expect(before.answers).toEqual(['q', 'r', 'delete r'])

  const stored = before.disk.load()
  const node = new SimNode({ shards: 3, metadata: before.disk })
  const { declarations } = node.shard(0).requests
  let restored = false
  declarations?.restore(pack(stored.changes), stored, () => {
    restored = true
  })
  expect(restored).toBe(false)
  node.settle()
  expect(restored).toBe(true)
  for (const { state } of node.shards) {
    expect([...(state.topology.vhosts.get('/')?.queues.keys() ?? [])]).toEqual(['q'])
  }
  declarations?.run(queueDeclare('s'), guest, () => {})
  before.disk.sync()
  node.settle()
  expect(node.shard(0).state.topology.vhosts.get('/')?.queues.get('s')?.id).toBe(lastId + 1)
})
