// The log of a gateway. Clients cause most of its lines and choose parts of their texts, so both the
// number of lines and their length are limited: otherwise anybody could fill the operator's disk.

import type { Log, LogFields, LogLevel } from '../../shared/log.ts'
import { createLog, mapTexts, shortened } from '../../shared/log.ts'
import { TokenBucket } from '../../shared/token-bucket.ts'
import { threadShare } from './thread-share.ts'
import type { TimeSource } from './time-source.ts'

const burstLines = 2000
const linesPerSecond = 100
const summaryMs = 5000

type Write = (level: LogLevel, msg: string, fields: LogFields | undefined) => void

export function createLimitedLog(time: TimeSource, write: Write): Log {
  // Each error code, and each level for lines without one, has its own limit. So a flood of refused
  // logins hides no other error.
  const limits = new Map<unknown, { readonly bucket: TokenBucket; dropped: number }>()
  return createLog((level, msg, fields) => {
    const now = time.now()
    const kind = fields?.['code'] ?? level
    const limit = limits.get(kind) ?? {
      bucket: new TokenBucket(threadShare(burstLines), 1000 / threadShare(linesPerSecond)),
      dropped: 0,
    }
    limits.set(kind, limit)
    if (limit.bucket.take(now))
      return write(level, shortened(msg), fields && mapTexts(fields, shortened))
    if (limit.dropped++ > 0) return
    time.callAt(now + summaryMs, () => {
      write(
        level === 'error' ? 'warn' : level,
        `${limit.dropped} log lines were dropped, since there were too many`,
        { kind },
      )
      limit.dropped = 0
    })
  })
}
