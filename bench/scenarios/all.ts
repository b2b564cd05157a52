/** Every scenario, in the order in which they are measured. */

import { acknowledgementScenarios } from './acknowledgement.ts'
import { amqp10Scenarios } from './amqp10.ts'
import { applicationScenarios } from './applications.ts'
import { churnScenarios } from './churn.ts'
import { deepQueueScenarios } from './deep-queue.ts'
import { embeddedScenario } from './embedded.ts'
import { fairnessScenarios } from './fairness.ts'
import { fanOutScenarios } from './fan-out.ts'
import { afterApplications, afterLoads, beforeLoads } from './footprint.ts'
import { housekeepingScenarios } from './housekeeping.ts'
import { httpScenarios } from './http.ts'
import { manyQueuesHttpScenarios } from './http-many-queues.ts'
import { idleConnectionScenarios } from './idle-connections.ts'
import { latencyScenarios } from './latency.ts'
import { libraryScenarios } from './library.ts'
import { linkScenarios } from './links.ts'
import { manyBacklogsScenarios } from './many-backlogs.ts'
import { manyQueuesScenarios } from './many-queues.ts'
import { mqttScenarios } from './mqtt.ts'
import { operatingScenario } from './operating.ts'
import { persistentScenarios } from './persistent.ts'
import { queueFeatureScenarios } from './queue-features.ts'
import { recoveryScenarios } from './recovery.ts'
import { scaleScenarios } from './scale.ts'
import type { Scenario } from './scenario.ts'
import { shardScenarios } from './shards.ts'
import { stompScenarios } from './stomp.ts'
import { streamScenarios } from './streams.ts'
import { throughputScenarios } from './throughput.ts'
import { topicBindingsScenarios } from './topic-bindings.ts'

export const allScenarios: readonly Scenario[] = [
  ...beforeLoads,
  ...applicationScenarios,
  ...libraryScenarios,
  afterApplications,
  ...throughputScenarios,
  ...acknowledgementScenarios,
  ...fanOutScenarios,
  ...manyQueuesScenarios,
  ...idleConnectionScenarios,
  ...latencyScenarios,
  ...churnScenarios,
  ...topicBindingsScenarios,
  ...shardScenarios,
  ...persistentScenarios,
  ...queueFeatureScenarios,
  ...deepQueueScenarios,
  ...manyBacklogsScenarios,
  ...housekeepingScenarios,
  ...stompScenarios,
  ...amqp10Scenarios,
  ...streamScenarios,
  ...mqttScenarios,
  ...linkScenarios,
  ...httpScenarios,
  operatingScenario,
  // These have brokers of their own, so that the shared ones rest meanwhile.
  ...manyQueuesHttpScenarios,
  ...fairnessScenarios,
  ...scaleScenarios,
  ...recoveryScenarios,
  embeddedScenario,
  afterLoads,
]
