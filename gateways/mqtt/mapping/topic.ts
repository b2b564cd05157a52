// Checks topics and topic filters, and names the queues that belong to sessions and subscriptions.

import { createHash } from 'node:crypto'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import { isFilter } from '../../../shared/message/mqtt-topic.ts'
import { lineBreak } from '../../../shared/topology/line-breaks.ts'

/** The longest name of a queue, in bytes. */
const queueNameMax = 255

/** The client ids of this node's own bridges begin with it, and no other may. */
export const bridgeClientPrefix = '$bridge/'

/** The parts of a shared subscription. */
export interface SharedFilter {
  readonly group: string
  readonly filter: string
}

/**
 * The parts of `$share/group/filter`. Undefined for another filter, 'malformed' if it only begins
 * like one [MQTT-4.8.2-1].
 */
export function sharedParts(filter: string): SharedFilter | 'malformed' | undefined {
  if (!filter.startsWith('$share/') && filter !== '$share') return undefined
  const slash = filter.indexOf('/', sharePrefix.length)
  if (slash < 0) return 'malformed'
  const group = filter.slice(sharePrefix.length, slash)
  const rest = filter.slice(slash + 1)
  if (group === '' || /[#+]/.test(group) || !isFilter(rest)) return 'malformed'
  return { group, filter: rest }
}

/** The queue for a session's messages of QoS 1 and 2. RabbitMQ gives it the same name. */
export function sessionQueue(session: string): string {
  return `mqtt-subscription-${session}qos1`
}

/** The name for which permissions are checked at QoS 0. RabbitMQ has a queue of this name. */
export function directQueue(session: string): string {
  return `mqtt-subscription-${session}qos0`
}

/** The queue that the members of a shared subscription consume from. */
export function sharedQueue({ group, filter }: SharedFilter): string {
  const name = `mqtt-shared-${group}/${filter}`
  if (utf8Size(name) <= queueNameMax && !lineBreak.test(name)) return name
  const hash = createHash('sha256').update(`${group}/${filter}`).digest('hex')
  return `mqtt-shared-${hash}`
}

/** Whether a topic or filter belongs to the messages that the broker publishes about itself. */
export function isOwnTopic(topic: string): boolean {
  return topic === '$SYS' || topic.startsWith('$SYS/')
}

/**
 * Whether `topic` matches `filter` [MQTT 4.7]. This is the plain definition, for code that runs
 * rarely.
 */
export function matches(filter: string, topic: string): boolean {
  const wanted = filter.split('/')
  const levels = topic.split('/')
  const wild = wanted[0] === '#' || wanted[0] === '+'
  if (wild && topic.startsWith('$')) return false
  for (let i = 0; i < wanted.length; i++) {
    if (wanted[i] === '#') return true
    if (i >= levels.length) return false
    if (wanted[i] !== '+' && wanted[i] !== levels[i]) return false
  }
  return wanted.length === levels.length
}

const sharePrefix = '$share/'
