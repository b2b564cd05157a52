// The parts of a shard that carry out what gateways ask for. Shard builds each of them once.

import type { BackendQuestions } from '../dispatch/backend-questions.ts'
import type { DeadLetters } from '../dispatch/dead-letters.ts'
import type { DeduplicatedMessages } from '../dispatch/deduplicated-messages.ts'
import type { DeduplicatingExchanges } from '../dispatch/deduplicating-exchanges.ts'
import type { DelayedReleases } from '../dispatch/delayed-releases.ts'
import type { FanOutScheduler } from '../dispatch/fan-out-scheduler.ts'
import type { GatewaySubscriptions } from '../dispatch/gateway-subscriptions.ts'
import type { HistoryReplays } from '../dispatch/history-replays.ts'
import type { MessageTaps } from '../dispatch/message-taps.ts'
import type { SplittingDispatcher } from '../dispatch/splitting-dispatcher.ts'
import type { Jobs } from '../operator/job.ts'
import type { PrioritySorts } from '../operator/priority-sort.ts'
import type { QueueFactory } from '../state/queue-factory.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { DeliveryTimeouts } from './delivery-timeouts.ts'
import type { ReplyQueues } from './reply-queues.ts'
import type { StreamClients } from './stream-clients.ts'

export interface RequestParts {
  readonly state: ShardState
  readonly backlogs: FanOutScheduler
  readonly backendQuestions: BackendQuestions
  readonly queues: QueueFactory
  readonly delayed: DelayedReleases
  readonly deduplicated: DeduplicatedMessages
  readonly deduplicating: DeduplicatingExchanges
  readonly replays: HistoryReplays
  readonly deadLetters: DeadLetters
  readonly splitting: SplittingDispatcher
  readonly jobs: Jobs
  readonly sorts: PrioritySorts
  readonly timeouts: DeliveryTimeouts
  readonly streamClients: StreamClients
  readonly replies: ReplyQueues
  readonly subscriptions: GatewaySubscriptions
  readonly taps: MessageTaps
}
