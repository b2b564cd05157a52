// The metadata store of a broker for tests. Declarations need none, since the node never starts again. The
// key-value store is read while it runs: it has the sessions and retained messages of MQTT.

import type { OpOf } from '../../../shared/bus/control.ts'
import { unpack } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { withoutChangedRows } from '../../store/metadata/key-value-changes.ts'
import { tableKey } from '../../store/metadata/key-value-key.ts'
import type { SortedRows } from '../../store/metadata/key-value-scan.ts'
import { scanRows } from '../../store/metadata/key-value-scan.ts'
import type { KeyValueReadName } from '../../store/metadata/metadata-store.ts'
import { NoMetadata } from '../../store/metadata/metadata-store.ts'
import { eachRow } from '../../store/metadata/row-batch.ts'
import { VhostUsage } from '../../store/metadata/vhost-usage.ts'

interface Row {
  readonly key: Buffer
  readonly value: Buffer
}

export class MemoryMetadata extends NoMetadata implements SortedRows {
  /** A test has filled the disk. */
  override refuses = false
  /** In the order of their keys. */
  private readonly rows: Row[] = []
  private readonly usage: VhostUsage = new VhostUsage()

  override writeKeyed(rows: Uint8Array<ArrayBuffer>): number {
    eachRow(rows, (key, value) => this.set(Buffer.from(key), value))
    return this.keyValueDurableUpTo
  }

  override readKeyed(packed: Uint8Array, answer: (reply: Answer<KeyValueReadName>) => void): void {
    const op = unpack<OpOf<KeyValueReadName>>(packed)
    if (op.op === 'keyValueScan') answer(scanRows(this, op))
    else if (op.op === 'keyValueGet') {
      answer({ values: op.keys.map((key) => this.get(tableKey(op.table, key))) })
    } else if (op.op === 'keyValueWrite') {
      const wanted = withoutChangedRows(op, (key) => this.get(tableKey(op.table, key)))
      const { admitted, reply } = this.usage.admit(this, wanted)
      for (const [key, value] of admitted.rows)
        this.set(tableKey(op.table, key), value ?? undefined)
      answer(reply)
    } else {
      const key = tableKey(op.table, op.key)
      const value = this.get(key)
      this.set(key, undefined)
      answer({ value })
    }
  }

  getKeys({ start, end }: { start: Buffer; end: Buffer }): Buffer[] {
    return this.rows.slice(this.indexOf(start), this.indexOf(end)).map(({ key }) => key)
  }

  getBinaryFast(key: Buffer): Buffer | undefined {
    return this.get(key) ?? undefined
  }

  private get(key: Buffer): Buffer | null {
    const row = this.rows[this.indexOf(key)]
    return row?.key.equals(key) === true ? row.value : null
  }

  private set(key: Buffer, value: Uint8Array | undefined): void {
    const added = value === undefined ? [] : [{ key, value: Buffer.from(value) }]
    this.rows.splice(this.indexOf(key), this.get(key) === null ? 0 : 1, ...added)
  }

  /** The index of the first row whose key is not smaller. */
  private indexOf(key: Buffer): number {
    let [low, high] = [0, this.rows.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.rows[middle] as Row).key.compare(key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
