// What the brokers of one node tell each other about their memory. There is one for each group that the node leads.
//
//   for each group: [0] its idle slabs (see MemorySample)   [1] 1 while it has a memory alarm
//   behind them:    the idle slabs of brokers that have ended, until their memory is freed

import { clusterSize } from '../../../shared/cluster.ts'
import type { MemoryNeighbours } from '../../node/supervisor/alarms.ts'

const endedAt = 2 * clusterSize.max

export class BrokerMemory {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer((endedAt + 1) * 4)) {
    this.memory = memory
    this.words = new Int32Array(memory)
  }

  get isHigh(): boolean {
    return this.words.some((word, at) => at % 2 === 1 && word === 1)
  }

  /** The broker of this group has ended. Until `freed`, its idle slabs must not raise the alarm of the others. */
  async retire(group: number, freed: Promise<void>): Promise<void> {
    const idleSlabs = Atomics.load(this.words, 2 * group)
    Atomics.add(this.words, endedAt, idleSlabs)
    this.neighboursOf(group).tell(0, false)
    await freed
    Atomics.sub(this.words, endedAt, idleSlabs)
  }

  neighboursOf(group: number): MemoryNeighbours {
    const { words } = this
    return {
      idleSlabs: () =>
        words.reduce((sum, word, at) => (at % 2 === 0 && at !== 2 * group ? sum + word : sum), 0),
      tell: (idleSlabs, isHigh) => words.set([idleSlabs, isHigh ? 1 : 0], 2 * group),
    }
  }
}
