// What the supervisor knows of each thread that it has started.

import type { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { LinkMemory } from '../../../shared/bus/link.ts'
import type { Backoff } from './backoff.ts'
import type { GatewayPlan } from './gateway-plan.ts'
import type { Thread } from './thread.ts'

export interface ShardSlot {
  readonly thread: Thread
  readonly bell: Doorbell
  ready: boolean
  /** The shard waits for no answer of another shard any more, and begins nothing new. */
  finished: boolean
  stopped: boolean
  /** The shard has stopped because it was asked to, and has written everything to disk. */
  stoppedCleanly: boolean
}

export interface LogSlot {
  readonly thread: Thread
  readonly bell: Doorbell
}

export interface MetadataSlot {
  readonly thread: Thread
  stopped: boolean
}

export interface GatewaySlot {
  readonly plan: GatewayPlan
  readonly backoff: Backoff
  thread: Thread | undefined
  bell: Doorbell
  links: readonly LinkMemory[]
  /** See RemoteShards. */
  disconnect: (() => void) | undefined
  serving: boolean
  stopped: boolean
}
