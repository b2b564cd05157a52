// The rows of the key-value store that belong to deleted vhosts.

import { expect, test } from 'vitest'
import { MemoryMetadata } from '../../../../core/embedded/storage/memory-metadata.ts'
import { tableKey } from '../../../../core/store/metadata/key-value-key.ts'
import { RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import { SimNode } from '../../../support/sim-node.ts'

test('a deleted vhost takes its rows along, and those that an earlier deletion has left', () => {
  const metadata = new MemoryMetadata()
  const node = new SimNode({ shards: 1, metadata })
  // They get the ids 1, 8 and 15. The id 100 is not given out yet.
  for (const name of ['now', 'earlier', 'stays']) node.admin({ op: 'addVhost', name })
  node.admin({ op: 'deleteVhost', name: 'earlier' })
  const keysOf = (table: string, ...ids: number[]): Buffer[] =>
    ids.flatMap((id) =>
      ['a', 'b', 'c'.repeat(3000)].map((key) => tableKey(table, Buffer.from(`${id}\0${key}`))),
    )
  const kept = [...keysOf('mqtt.retained', 100, 15), ...keysOf('other', 1)]
  const rows = new RowBatch()
  for (const key of [...kept, ...keysOf('mqtt.retained', 1, 8), ...keysOf('mqtt.session', 1)])
    rows.put(key, Buffer.alloc(40_000))
  metadata.writeKeyed(rows.take())
  node.admin({ op: 'deleteVhost', name: 'now' })
  const left = metadata.getKeys({ start: Buffer.of(0), end: Buffer.of(255) })
  expect(left.map((key) => String(key))).toEqual(kept.map(String))
})
