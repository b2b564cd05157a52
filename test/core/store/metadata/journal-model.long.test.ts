// The journal of the metadata on a disk that fails at random calls, with crashes and power losses. A row that
// was accepted, or found at a start, has to be there until somebody begins to clear the journal.

import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { MetadataJournal } from '../../../../core/store/metadata/metadata-journal.ts'
import { Random } from '../../../sim/random.ts'
import { newFolder, removeFolders } from '../store-bench.ts'
import { UnreliableDisk } from '../unreliable-disk.ts'

afterEach(removeFolders)

/** Undefined if the disk has refused. */
function attempt<T>(step: () => T): T | undefined {
  try {
    return step()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error
    return undefined
  }
}

function crashRepeatedly(random: Random): void {
  const unreliable = new UnreliableDisk()
  const path = join(newFolder(), 'journal')
  let promised: string[] = []
  for (let life = 0; life < 20; life++) {
    unreliable.plan(random.below(8), random.pick([0, 1, 1000]) ?? 0)
    const journal = attempt(() => new MetadataJournal(unreliable.disk, path))
    if (journal !== undefined) {
      const found = journal.found.map((rows) => Buffer.from(rows).toString())
      expect(promised.filter((row) => !found.includes(row)).map(parseFloat)).toEqual([])
      promised = found
    }
    for (let left = random.below(4); journal !== undefined && left > 0; left--) {
      const row = `${life}.${left}`.padEnd(random.between(10, 2000))
      if (random.chance(0.3)) {
        promised = []
        attempt(() => journal.clear())
      } else if (attempt(() => journal.append(Buffer.from(row)))) promised.push(row)
    }
    unreliable.crash(random)
  }
}

test.each([1, 2, 3, 4])('no row is lost (seed %i)', (seed) => {
  const random = new Random(seed)
  for (let file = 0; file < 25; file++) crashRepeatedly(random)
})
