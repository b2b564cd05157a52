// Whether the client of a session is there, and when the session ends.

import type { VNode } from 'preact'
import { Badge } from '../../parts/badge.tsx'
import { duration } from '../../parts/numbers.ts'
import type { MqttSession } from './types.ts'

export function SessionState({ online }: Pick<MqttSession, 'online'>): VNode {
  return online ? <Badge tone="good">online</Badge> : <Badge tone="quiet">offline</Badge>
}

export function expiryText({ expires_at: at, expiry_interval: seconds }: MqttSession): string {
  if (at !== null) return `in ${duration(at - Date.now())}`
  if (seconds === null) return 'never'
  return seconds === 0 ? 'on disconnect' : `after ${duration(seconds * 1000)} away`
}
