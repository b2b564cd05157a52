// What MQTT has stored, for the HTTP API and migrations. Their threads read and change it with the code that MQTT's
// own threads use, so they need none of those, and work while MQTT has no listener.

import type { MqttState, MqttStateHost } from '../../host/mqtt-state.ts'
import { threadOf } from '../index.ts'
import { StoredNotes } from './notes.ts'
import { StoredRetained } from './retained.ts'
import { StoredSessions } from './sessions.ts'

export function openMqttState(host: MqttStateHost): MqttState {
  const thread = threadOf(host.port, host.log, host.settings, host)
  return {
    sessions: new StoredSessions(host, thread),
    retained: new StoredRetained(host, thread.store),
    notes: new StoredNotes(host, thread.store),
  }
}
