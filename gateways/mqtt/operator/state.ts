// What MQTT has stored, for the HTTP API. The thread of the API reads and deletes it with the code that MQTT's own
// threads use, so it needs none of them, and works while MQTT has no listener.

import type { HttpHost } from '../../host/http-app.ts'
import type { MqttState } from '../../host/mqtt-state.ts'
import { threadOf } from '../index.ts'
import { StoredRetained } from './retained.ts'
import { StoredSessions } from './sessions.ts'

export function openMqttState(host: HttpHost): MqttState {
  const thread = threadOf(host.port, host.log, host.settings, host)
  return {
    sessions: new StoredSessions(host, thread),
    retained: new StoredRetained(host, thread.store),
  }
}
