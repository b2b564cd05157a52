// What a gateway thread has for all its MQTT connections.

import type { MqttSettings } from '../mapping/settings.ts'
import type { BanList } from './ban-list.ts'
import type { ThreadCounters } from './counters.ts'
import type { LoginContext } from './login.ts'
import type { MessageView } from './message-view.ts'
import type { Qos0Deliveries } from './qos0-delivery.ts'
import type { RetainedStore } from './retained-store.ts'
import type { Retries } from './retries.ts'
import type { SharedQueues } from './shared-queues.ts'
import type { SysTopics } from './sys-topics.ts'

export interface MqttThread extends LoginContext {
  readonly settings: MqttSettings
  readonly counters: ThreadCounters
  readonly bans: BanList
  readonly sharedQueues: SharedQueues
  /** Reads the messages that come from the bus, one after another. */
  readonly view: MessageView
  readonly deliveries: Qos0Deliveries
  readonly retained: RetainedStore
  readonly sys: SysTopics
  readonly retries: Retries
}
