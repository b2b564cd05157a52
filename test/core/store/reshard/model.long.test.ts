// Random operations on the stores of a node, which then gets another number of shards, again and again. Its queues are
// compared with lists of messages, and with what a plain restart of the same files delivers.

import { afterEach, describe, expect, test } from 'vitest'
import { reshard } from '../../../../core/store/reshard/reshard.ts'
import { Outcome } from '../../../../shared/bus/wire.ts'
import { textField } from '../../../../shared/message/value.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import type { QueueSettings } from '../../../../shared/queue-settings.ts'
import { Random } from '../../../sim/random.ts'
import type { StoreOptions } from '../store-bench.ts'
import { removeFolders, storeSeeds } from '../store-bench.ts'
import type { OpenNode } from './stopped-node.ts'
import { copyOfDir, digestsIn, newDataDir, openNode, queueIds } from './stopped-node.ts'

afterEach(removeFolders)

const roundMs = 60_000
const kinds: Record<string, Partial<QueueSettings>> = {
  'priority queues': { priorityMax: 2 },
  'quorum queues with a TTL': { type: 'quorum', messageTtlMs: 1.5 * roundMs },
}

describe.each(Object.entries(kinds))('%s', (_, settings) => {
  test.each(storeSeeds(2))('keep their messages on other shards: seed %i', async (seed) => {
    await new Model(new Random(seed), settings).run()
  })
})

interface Message {
  readonly number: number
  readonly size: number
  readonly priority: number
  readonly isPersistent: boolean
  readonly expiresAt: number
}

function bodyOf({ number, size }: Message): string {
  return `${number}-`.padEnd(size, String(number))
}

class Model {
  private readonly random: Random
  private readonly settings: Partial<QueueSettings>
  private readonly waiting = new Map<number, Message[]>(queueIds.map((id) => [id, []]))
  private unsettled: { queue: number; message: Message; tag: number }[] = []
  private options: StoreOptions
  private wall = 1_700_000_000_000
  private published = 0

  constructor(random: Random, settings: Partial<QueueSettings>) {
    this.random = random
    this.settings = settings
    this.options = {
      settings,
      generationBytes: random.between(4000, 40_000),
      tracksDeliveries: random.chance(0.5),
    }
  }

  async run(): Promise<void> {
    const { random } = this
    let shards = random.between(1, 4)
    const dataDir = await newDataDir(shards)
    for (let round = 0; round < 3; round++) {
      this.work(await this.open(dataDir))
      this.wall += roundMs
      for (const [id, messages] of this.waiting) {
        const kept = messages.filter((each) => each.isPersistent && each.expiresAt > this.wall)
        this.waiting.set(id, kept)
      }
      const [restarted, twin] = [copyOfDir(dataDir), copyOfDir(dataDir)]
      shards = random.pick([1, 2, 3, 4].filter((other) => other !== shards)) as number
      const generationBytes = random.between(2000, 400_000)
      for (const each of [dataDir, twin]) await reshard(each, shards, { generationBytes })
      expect(digestsIn(twin, /^shard-/)).toEqual(digestsIn(dataDir, /^shard-/))
      const node = await this.open(twin)
      for (const id of queueIds)
        expect(node.stores.indexOf(node.storeOf(id))).toBe(placeQueue('/', `q${id}`, shards))
      expect(this.drain(node)).toEqual(this.drain(await this.open(restarted)))
    }
  }

  private open(dataDir: string): Promise<OpenNode> {
    return openNode(dataDir, { ...this.options, wall: this.wall })
  }

  private work(node: OpenNode): void {
    const { random } = this
    const queue = (): number => random.pick(queueIds) as number
    const actions = {
      publish: () => this.publish(node, random.chance(0.3) ? queueIds : [queue()]),
      get: () => this.get(node, queue()),
      settle: () => this.settle(node),
      commit: () => node.storeOf(queue()).commit(),
    }
    const weights = { publish: 30, get: 35, settle: 30, commit: 5 }
    for (let step = 0; step < 1500; step++) actions[random.weighted(weights)]()
    const stoppedCleanly = random.chance(0.5)
    this.options = { ...this.options, stoppedCleanly }
    for (const { log, thread } of node.stores) {
      if (stoppedCleanly) log.stop()
      // The work in the background is cut off.
      do {
        log.flush()
        thread.turn()
      } while (!log.isSettled())
    }
    for (const { queue, message } of this.unsettled.splice(0)) this.add(queue, message)
  }

  private publish(node: OpenNode, queues: readonly number[]): void {
    const { random, settings } = this
    const message = {
      number: this.published++,
      size: random.chance(0.005) ? random.between(100_000, 1_200_000) : random.below(200),
      priority: random.between(0, settings.priorityMax ?? 0),
      isPersistent: settings.type === 'quorum' || random.chance(0.9),
      expiresAt: this.wall + (settings.messageTtlMs ?? Number.POSITIVE_INFINITY),
    }
    for (const [store, ids] of Map.groupBy(queues, node.storeOf))
      store.publish(ids, bodyOf(message), message.isPersistent, message.priority)
    for (const queue of queues) this.add(queue, message)
  }

  private add(queue: number, message: Message): void {
    const messages = this.waiting.get(queue) as Message[]
    messages.push(message)
    messages.sort((a, b) => b.priority - a.priority || a.number - b.number)
  }

  private get(node: OpenNode, queue: number): void {
    const [store, message] = [node.storeOf(queue), this.waiting.get(queue)?.shift()]
    expect(store.get(queue)).toBe(message && bodyOf(message))
    if (message !== undefined) this.unsettled.push({ queue, message, tag: store.lastTag() })
  }

  private settle(node: OpenNode): void {
    const { random, unsettled } = this
    const [delivery] = unsettled.splice(random.below(unsettled.length || 1), 1)
    if (delivery === undefined) return
    const { queue, message, tag } = delivery
    if (random.chance(0.7)) return node.storeOf(queue).settleTag(tag, Outcome.complete)
    const headers = random.chance(0.5) ? [['x-opt-note', textField(`${tag}`)] as const] : []
    node.storeOf(queue).settleTag(tag, Outcome.requeue, headers)
    this.add(queue, message)
  }

  /** Checks the bodies, and returns the marks and headers. */
  private drain(node: OpenNode): unknown[] {
    const seen = queueIds.flatMap((id) => {
      const store = node.storeOf(id)
      const marks = (this.waiting.get(id) as Message[]).map((message) => {
        expect(store.get(id)).toBe(bodyOf(message))
        return [id, message.number, store.redelivered, store.headers]
      })
      expect(store.get(id)).toBeUndefined()
      return marks
    })
    const reports = node.stores.flatMap(({ reports }) => reports)
    expect(reports.filter(({ level }) => level !== 'info')).toEqual([])
    return seen
  }
}
