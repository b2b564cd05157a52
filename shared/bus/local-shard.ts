// A shard may work on the thread of a gateway. This is what the gateway knows of it.

import type { LocalShardStart } from './mail.ts'

export interface LocalShard {
  /** Whether the gateway has sent something since the last turn. */
  isAsked(): boolean
  /** Whether its bulk work waits, so that other clients have the thread to themselves. */
  isPaused(): boolean
  /** Gives the shard a turn. True if the next one should follow soon, since it may find more. */
  turn(): boolean
  /** The shard calls this when it needs a turn, because time has passed. */
  onDue: () => void
}

/** What the module at `LocalShardStart.url` exports. */
export interface LocalShardModule {
  startLocalShard(start: LocalShardStart): LocalShard
}
