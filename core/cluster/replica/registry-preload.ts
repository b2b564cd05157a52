// Preloads the topology for a standby of another group than the registry's, which has no metadata thread. The rows
// come from this node's replica of the registry's group. They may be behind or ahead of the registry, or missing,
// since the shards use nothing of them before the registry has corrected it (`catchUp` in shard-requests.ts).

import { setTimeout as delay } from 'node:timers/promises'
import { PreloadedRows } from '../../store/metadata/preloaded-rows.ts'
import type { PreloadChannel } from './preload-channel.ts'
import { pollMs } from './preload-channel.ts'
import { RowTail } from './row-tail.ts'

/** Follows the file of rows until `signal` is aborted. The thread can read its mail between the steps. */
export async function preloadFromRegistry(
  file: string,
  shards: Pick<PreloadChannel, 'apply' | 'clear' | 'onCaughtUp' | 'end'>,
  signal: AbortSignal,
): Promise<void> {
  const tail = new RowTail(file)
  const rows = new PreloadedRows(shards)
  let hasCaughtUp = false
  while (!signal.aborted) {
    const news = tail.peek()
    if (news !== undefined) rows.advance(news)
    if (!hasCaughtUp && !news?.hasMore) {
      hasCaughtUp = true
      shards.onCaughtUp()
    }
    await delay(news?.hasMore ? 0 : pollMs, undefined, { signal }).catch(() => {})
  }
  tail.close()
  shards.end()
}
