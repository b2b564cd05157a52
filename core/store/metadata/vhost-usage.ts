// Keeps the rows of each vhost within the quota that a write names. What a vhost uses is counted when it first writes,
// so it is stored nowhere and cannot differ from the rows after a crash.

import type { OpOf, RowQuota } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { mapKey } from '../../../shared/text-map.ts'
import { behind, tableKey } from './key-value-key.ts'
import type { SortedRows } from './key-value-scan.ts'

type Write = OpOf<'keyValueWrite'>

interface Usage {
  rows: number
  bytes: number
}

const nearlyFullShare = 0.8

export class VhostUsage {
  /** By the beginning of the keys: the table and the id of the vhost. */
  private readonly usages: Map<string, Usage> = new Map()

  /** Leaves out the rows that do not fit. The caller has to write the others, or else to call `forget`. */
  admit(db: SortedRows, op: Write): { admitted: Write; reply: Replies['keyValueWrite'] } {
    const { quota, table } = op
    if (quota === undefined) return { admitted: op, reply: {} }
    const refused: [Uint8Array, number][] = []
    const nearlyFull = new Set<number>()
    /** The sizes after the earlier rows of this write, undefined for a deleted row. */
    const sizes = new Map<string, number | undefined>()
    const rows = op.rows.filter(([rowKey, value]) => {
      const key = tableKey(table, rowKey)
      const vhostAt = key.indexOf(0) + 1
      const prefix = key.subarray(0, key.indexOf(0, vhostAt) + 1)
      const usage = this.usageOf(db, prefix)
      const name = mapKey(key.toString('latin1'))
      const before = sizes.has(name) ? sizes.get(name) : db.getBinaryFast(key)?.length
      const fits = add(usage, quota, before, value?.length)
      if (fits) sizes.set(name, value?.length)
      else refused.push([rowKey, value?.length ?? 0])
      if (!fits || isNearlyFull(usage, quota))
        nearlyFull.add(Number.parseInt(prefix.toString('latin1', vhostAt), 10))
      return fits
    })
    const reply = nearlyFull.size === 0 ? {} : { refused, nearlyFull: [...nearlyFull] }
    return { admitted: { ...op, rows }, reply }
  }

  forget(): void {
    this.usages.clear()
  }

  private usageOf(db: SortedRows, start: Buffer): Usage {
    return this.usages.getOrInsertComputed(start.toString('latin1'), () => {
      const usage = { rows: 0, bytes: 0 }
      for (const key of db.getKeys({ start, end: behind(start) })) {
        usage.rows++
        usage.bytes += db.getBinaryFast(key)?.length ?? 0
      }
      return usage
    })
  }
}

/** A change that adds nothing always fits, so a vhost that is beyond its quota keeps its rows and can replace them. */
function add(
  usage: Usage,
  quota: RowQuota,
  before: number | undefined,
  after: number | undefined,
): boolean {
  const rows = Number(after !== undefined) - Number(before !== undefined)
  const bytes = (after ?? 0) - (before ?? 0)
  if (rows > 0 && usage.rows + rows > quota.rowsMax) return false
  if (bytes > 0 && usage.bytes + bytes > quota.bytesMax) return false
  usage.rows += rows
  usage.bytes += bytes
  return true
}

function isNearlyFull({ bytes, rows }: Usage, { bytesMax, rowsMax }: RowQuota): boolean {
  return rows >= nearlyFullShare * rowsMax || bytes >= nearlyFullShare * bytesMax
}
