// A virtual host as the API tells of it.

import type { MessageStats, QueueTotals } from '../../api/types.ts'

export interface VhostEntry extends QueueTotals {
  readonly name: string
  readonly description: string
  readonly tags: readonly string[]
  readonly default_queue_type: 'classic' | 'quorum' | 'stream'
  readonly protected_from_deletion: boolean
  /** Only of a single one. A deletion with it spares a later one of the same name. */
  readonly mark?: string
  readonly tracing: boolean
  readonly message_stats?: MessageStats
}
