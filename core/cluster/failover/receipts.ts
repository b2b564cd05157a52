// A change of the key-value store must not happen twice: a second write could undo a later one, and a second take
// would find nothing. So each change stores a receipt in the same commit, which the next leader looks for. A later
// change removes it, so the last receipts of a gateway that has stopped remain.

import { randomBytes } from 'node:crypto'
import type { ControlOp, OpOf } from '../../../shared/bus/control.ts'

type RowChange = OpOf<'keyValueWrite' | 'keyValueTake'>

export function changesRows(op: ControlOp): op is RowChange {
  return op.op === 'keyValueWrite' || op.op === 'keyValueTake'
}

export class Receipts {
  private readonly prefix: string = randomBytes(12).toString('base64')
  private count = 0
  private readonly spent: string[] = []

  addTo(op: RowChange): RowChange {
    return { ...op, receipt: { key: `${this.prefix}${++this.count}`, spent: this.spent.splice(0) } }
  }

  onAnswer(op: ControlOp | undefined, reply: object): void {
    if (op === undefined || !changesRows(op) || op.receipt === undefined) return
    // A take that has found nothing has written nothing.
    const isStored = !('value' in reply && reply.value === null)
    for (const key of isStored ? [op.receipt.key] : op.receipt.spent) this.spent.push(key)
  }
}
