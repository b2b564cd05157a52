// What the brokers of one node tell each other about their memory. There is one for each group that the node leads.
//
//   for each group: [0] its idle slabs (see MemorySample)   [1] 1 while it has a memory alarm

import { clusterSize } from '../../shared/cluster.ts'
import type { MemoryNeighbours } from '../supervisor/alarms.ts'

export class BrokerMemory {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(clusterSize.max * 8)) {
    this.memory = memory
    this.words = new Int32Array(memory)
  }

  get isHigh(): boolean {
    return this.words.some((word, at) => at % 2 === 1 && word === 1)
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
