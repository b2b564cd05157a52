// Each queue, exchange and vhost gets an id that nothing in the data directory has had before. The bus and the log
// have 31 bits for it, which is 8 months of 100 new queues a second.

import type { Refusal } from '../../shared/errors.ts'
import type { WriteLog } from '../../shared/log.ts'
import { preconditionFailed } from './refusals.ts'

export const idMax = 0x7fffffff
const idsPerWarning = 1_000_000
const advice = 'move the definitions and messages to a broker with a new data directory'

export const outOfIds: Refusal = preconditionFailed(
  `no ids are left for new queues, exchanges and vhosts: ${advice}`,
)

/** Warns again and again while the last quarter of the ids is used. */
export function warnOfFewIds(report: WriteLog, idBefore: number, id: number): void {
  if (id > idMax * 0.75 && Math.floor(id / idsPerWarning) > Math.floor(idBefore / idsPerWarning))
    report('warn', `the ids for new queues, exchanges and vhosts are running out: ${advice}`, {
      left: idMax - id,
    })
}
