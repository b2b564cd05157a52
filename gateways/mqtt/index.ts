// MQTT as one of the protocols that gateways serve.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { Log } from '../../shared/log.ts'
import type { BackgroundWork, Clock, Protocol, Session, SessionHost } from '../host/protocol.ts'
import type { MqttSettings } from './mapping/settings.ts'
import { readSettings } from './mapping/settings.ts'
import { BanList } from './session/ban-list.ts'
import { MqttConnection } from './session/connection.ts'
import { ThreadCounters } from './session/counters.ts'
import { KeyValueClient } from './session/key-value-client.ts'
import { MessageView } from './session/message-view.ts'
import { MigrationNotes } from './session/migration-notes.ts'
import { Qos0Deliveries } from './session/qos0-delivery.ts'
import { RetainedStore } from './session/retained-store.ts'
import { Retries } from './session/retries.ts'
import { SessionEnds } from './session/session-ends.ts'
import { SharedQueues } from './session/shared-queues.ts'
import { SysTopics } from './session/sys-topics.ts'
import type { MqttThread } from './session/thread.ts'
import { VhostChoice } from './session/vhost-choice.ts'

export const mqtt: Protocol = {
  name: 'mqtt',
  createSession(host: SessionHost, settings: Readonly<Record<string, unknown>>): Session {
    return new MqttConnection(host, threadOf(host.port, host.log, settings, host))
  },
  startBackground(
    port: GatewayPort,
    log: Log,
    settings: Readonly<Record<string, unknown>>,
    clock: Clock,
  ): BackgroundWork {
    return backgroundOf(threadOf(port, log, settings, clock))
  },
}

// The parts that all MQTT connections of a thread share.
const threads = new WeakMap<GatewayPort, MqttThread>()

export function threadOf(
  port: GatewayPort,
  log: Log,
  settings: Readonly<Record<string, unknown>>,
  clock: Clock,
): MqttThread {
  let thread = threads.get(port)
  if (thread === undefined) {
    thread = createThread(port, log, readSettings(settings), clock)
    threads.set(port, thread)
  }
  return thread
}

function createThread(
  port: GatewayPort,
  log: Log,
  settings: MqttSettings,
  clock: Clock,
): MqttThread {
  const store = new KeyValueClient(port)
  const retained = new RetainedStore(store, clock, log, settings)
  const sharedQueues = new SharedQueues(store, clock)
  const retries = new Retries()
  const counters = new ThreadCounters()
  const view = new MessageView(port, clock)
  const deliveries = new Qos0Deliveries(port, view, settings.exchange)
  return {
    settings,
    counters,
    view,
    deliveries,
    store,
    retained,
    retries,
    sharedQueues,
    notes: new MigrationNotes(store),
    bans: new BanList(settings),
    vhosts: new VhostChoice(port, clock, settings.vhost),
    sys: new SysTopics(counters, deliveries, settings, clock.now()),
    sessionEnds: new SessionEnds({
      port,
      log,
      clock,
      settings,
      store,
      retained,
      retries,
      sharedQueues,
    }),
  }
}

/** Work that has to be done even if no client is connected. */
function backgroundOf({ retries, sessionEnds, store, sys }: MqttThread): BackgroundWork {
  return {
    deadline: () => Math.min(retries.deadline(), sys.deadline(), sessionEnds.deadline()),
    onDeadline: (now) => {
      retries.onDeadline()
      if (sys.deadline() <= now) sys.onDeadline(now)
      if (sessionEnds.deadline() <= now) sessionEnds.onDeadline(now)
    },
    // A will whose row stayed would be published again after the start.
    finish: (done) => sessionEnds.wills.publisher.afterAll(() => store.afterWrites(done)),
  }
}
