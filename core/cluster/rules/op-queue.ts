// Ops that wait to be sent, and how they are cut into blocks. Ops that belong together, like those
// by which a message leaves one queue for another, are one group and never in two blocks: after the
// death of a leader a block is there whole or not at all.

import { assert } from '../../../shared/assert.ts'
import { feedOpsMax } from '../../store/format/feed-record.ts'

/** Words at which a block is large enough. */
const enoughWords: number = (256 * 1024) >> 2

export class OpQueue {
  private groups: Int32Array[]

  constructor() {
    this.groups = []
  }

  isEmpty(): boolean {
    return this.groups.length === 0
  }

  add(group: Int32Array): void {
    assert(group.length <= feedOpsMax, 'ops that belong together fit into a block')
    this.groups.push(group)
  }

  /** Takes the groups of the next block. */
  take(): Int32Array[] {
    let words = 0
    let count = 0
    for (const group of this.groups) {
      if (words + group.length > (count === 0 ? feedOpsMax : enoughWords)) break
      words += group.length
      count++
    }
    return this.groups.splice(0, count)
  }
}
