// Whenever a standby looks at the log, its topology must become what a start from that log gives.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bindingTables } from '../../../../core/model/routing/binding-tables.ts'
import type { RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import type { ChangesPart } from '../../../../core/store/metadata/metadata-mail.ts'
import { collectNodeRow, collectRows } from '../../../../core/store/metadata/metadata-rows.ts'
import { PreloadedRows } from '../../../../core/store/metadata/preloaded-rows.ts'
import { restore } from '../../../../core/store/metadata/restoration.ts'
import { applyBatches, changedRows, RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import { unpack } from '../../../../shared/bus/control.ts'
import { nodeUser } from '../../../../shared/topology/permissions.ts'
import { Topology } from '../../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../../shared/topology/topology-change.ts'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import { binding, deletion, opsOn } from '../../model/topology/every-op.ts'
import { newNode, queueDeclare } from '../../model/topology/fixture.ts'

class Leader {
  log: Uint8Array[] = []
  private readonly node = newNode()
  private readonly stored = new Topology(bindingTables)

  constructor() {
    this.store(changesThatMake(this.node.topology))
  }

  run(op: RegistryOp, vhost = '/'): void {
    const decision = this.node.ask(op, { user: nodeUser, vhost, owner: '' })
    if (decision.kind === 'decided') this.store(decision.changes)
  }

  compact(): void {
    const batch = new RowBatch()
    for (const { key, value } of applyBatches([], this.log)) batch.put(key, value)
    this.log = [batch.take()]
  }

  private store(changes: Iterable<TopologyChange>): void {
    const batch = new RowBatch()
    for (const change of changes) {
      collectRows(this.stored, change, batch)
      this.stored.apply(change)
    }
    collectNodeRow({ change: 'lastId', id: this.stored.lastId }, batch)
    this.log = [...this.log, batch.take()]
  }
}

class Standby {
  readonly topology = new Topology(bindingTables)
  applied: string[] = []
  readonly faults: string[] = []
  private log: readonly Uint8Array[] = []
  private readonly rows = new PreloadedRows({
    apply: (part) => {
      for (const change of unpack<ChangesPart>(part)) {
        this.topology.apply(change)
        this.applied.push(change.change)
      }
    },
    clear: () => this.topology.become([]),
  })

  /** Returns the last id, or undefined if it has given up. */
  advance(log: readonly Uint8Array[]): number | undefined {
    const isFromStart = this.log.some((batch, index) => batch !== log[index])
    const batches = log.slice(isFromStart ? 0 : this.log.length)
    this.log = log
    return this.rows.advance({ batches, isFromStart, hasMore: false }, (text) =>
      this.faults.push(text),
    )?.lastId
  }

  /** Returns the kinds of the changes that it has taken. */
  expectToFollow(log: readonly Uint8Array[]): string[] {
    const { changes, lastId } = restore(applyBatches([], log))
    const started = new Topology(bindingTables)
    started.become(changes)
    expect(this.advance(log)).toBe(lastId)
    expect(lines(this.topology)).toEqual(lines(started))
    return this.applied.splice(0)
  }
}

function lines(topology: Topology): string[] {
  const effects = [...topology.effectsOfAll()].map((effect) => {
    if ('queue' in effect) return [effect.queue.id, effect.queue.settings]
    return 'exchange' in effect && [effect.exchange.id, effect.exchange.delayed]
  })
  return [...changesThatMake(topology), ...effects].map((each) => JSON.stringify(each)).sort()
}

test('follows any series of declarations and compactions', async () => {
  const name = fc.constantFrom('a', 'b')
  const step = fc.tuple(fc.nat(), fc.constantFrom('/', 'v'), name, name, fc.nat(99))
  const steps = fc.noBias(fc.array(step, { minLength: 100, maxLength: 300 }))
  const seen = new Set<string>()
  await fc.assert(
    fc.property(steps, (all) => {
      const [leader, standby] = [new Leader(), new Standby()]
      for (const [kind, vhost, first, second, chance] of all) {
        const ops = opsOn(vhost, first, second)
        leader.run(ops[kind % ops.length] as RegistryOp, vhost)
        if (chance === 99) leader.compact()
        if (chance < 8) for (const each of standby.expectToFollow(leader.log)) seen.add(each)
      }
    }),
    { numRuns: 60 },
  )
  // These are all kinds of changes but the one for tracing, which is not stored.
  expect(seen.size).toBe(23)
})

function withBoundQueue(): [Leader, Standby] {
  const [leader, standby] = [new Leader(), new Standby()]
  declareBound(leader)
  standby.expectToFollow(leader.log)
  return [leader, standby]
}

function declareBound(leader: Leader): void {
  leader.run(queueDeclare('q'))
  leader.run({ op: 'queueBind', queue: 'q', exchange: 'amq.topic', ...binding })
}

test('takes a queue that was replaced several times only once', () => {
  const [leader, standby] = withBoundQueue()
  for (let i = 0; i < 3; i++) {
    leader.run({ ...deletion, queue: 'q' })
    declareBound(leader)
  }
  expect(standby.expectToFollow(leader.log)).toEqual([
    'unbound',
    'queueDeleted',
    'queueDeclared',
    'bound',
  ])
})

test('has nothing while the log has a row that is damaged, repeated or without its queue', () => {
  const { log } = withBoundQueue()[0]
  const [declared, bound] = log.slice(-2) as [Uint8Array, Uint8Array]
  const removalOf = (rows: Uint8Array): Uint8Array => {
    const batch = new RowBatch()
    batch.remove(changedRows([rows]).at(-1)?.key as Uint8Array)
    return batch.take()
  }
  for (const faults of [
    [bound.with(bound.length - 1, 0xff)],
    [bound],
    [removalOf(declared), removalOf(bound)],
    [Buffer.concat([removalOf(declared), removalOf(bound)]), bound],
  ]) {
    const standby = new Standby()
    standby.expectToFollow(log)
    standby.advance([...log, ...faults.slice(0, 1)])
    expect(standby.advance([...log, ...faults])).toBeUndefined()
    expect(lines(standby.topology)).toEqual([])
    expect(standby.faults).toHaveLength(1)
    standby.expectToFollow(log)
  }
})
