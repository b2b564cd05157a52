// The definition of an MQTT bridge: the value of a runtime parameter of the component `mqtt-bridge`.
// docs/messaging/mqtt-bridges.md explains the keys, which follow mosquitto's.

import { isFilter, isTopic } from '../message/mqtt-topic.ts'
import { DefinitionError, Keys, readReconnectDelay } from './keys.ts'
import type { LinkUri } from './uri.ts'
import { readUris } from './uri.ts'

export interface BridgeDefinition {
  readonly uris: readonly LinkUri[]
  /** For messages from the remote broker, and for those to it. */
  readonly incoming: readonly TopicRule[]
  readonly outgoing: readonly TopicRule[]
  readonly version: 3 | 4 | 5
  readonly clientId: string | undefined
  readonly isCleanSession: boolean
  readonly keepAliveSeconds: number
  /** Whether to tell a broker of MQTT 3 that this is a bridge. */
  readonly triesPrivate: boolean
  readonly notificationTopic: string | undefined
  readonly reconnectDelayMs: number
}

/** A topic that matches `filter` is forwarded, with `toPrefix` in place of `fromPrefix`. */
export interface TopicRule {
  readonly filter: string
  readonly qos: 0 | 1 | 2
  readonly fromPrefix: string
  readonly toPrefix: string
}

const versions = { mqttv31: 3, mqttv311: 4, mqttv50: 5 } as const

/** Throws DefinitionError. */
export function readBridge(json: unknown): BridgeDefinition {
  const keys = new Keys(json)
  const topics = keys.texts('topics').map(readTopic)
  const bridge: BridgeDefinition = {
    uris: readUris(keys, 'uri', { mqtt: 1883, mqtts: 8883 }),
    incoming: topics.flatMap(({ incoming }) => incoming),
    outgoing: topics.flatMap(({ outgoing }) => outgoing),
    version:
      versions[keys.oneOf('protocol-version', ['mqttv50', 'mqttv311', 'mqttv31']) ?? 'mqttv50'],
    clientId: keys.name('client-id') || undefined,
    isCleanSession: keys.flag('clean-session') ?? false,
    keepAliveSeconds: keys.integer('keepalive', 1, 65_535) ?? 60,
    triesPrivate: keys.flag('try-private') ?? true,
    notificationTopic: keys.name('notification-topic'),
    reconnectDelayMs: readReconnectDelay(keys),
  }
  keys.finish()
  if (bridge.uris.some(({ host, vhost }) => host === '' || vhost !== undefined)) {
    throw new DefinitionError(
      'uri needs a host and has no path; a vhost is a part of the user name, as in mqtt://vhost%3Auser:password@host',
    )
  }
  if (bridge.notificationTopic !== undefined && !isTopic(bridge.notificationTopic)) {
    throw new DefinitionError('notification-topic must be a topic without wildcards')
  }
  return bridge
}

/** Reads what follows the word `topic` in mosquitto's configuration. */
function readTopic(line: string): Pick<BridgeDefinition, 'incoming' | 'outgoing'> {
  const words = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)
  const [pattern = '', direction = 'out', level = '0', local = '', remote = ''] = words
  const qos = ([0, 1, 2] as const).find((each) => String(each) === level)
  if (words.length > 5 || qos === undefined || !['in', 'out', 'both'].includes(direction)) {
    throw new DefinitionError(
      `topics: '${line}' must have the form PATTERN [in|out|both [QOS [LOCAL-PREFIX REMOTE-PREFIX]]]`,
    )
  }
  const ruleOf = (fromPrefix: string, toPrefix: string): TopicRule => {
    const filter = fromPrefix + pattern
    if (/[#+]/.test(fromPrefix))
      throw new DefinitionError(`topics: the prefix '${fromPrefix}' has a wildcard`)
    if (!isFilter(filter) || filter.includes('\0'))
      throw new DefinitionError(`topics: '${filter}' is no topic filter`)
    // MQTT cannot keep a client's own messages out of one, so they would go round for ever.
    if (filter.startsWith('$share/'))
      throw new DefinitionError('topics: a bridge cannot have a shared subscription')
    return { filter, qos, fromPrefix, toPrefix }
  }
  const [incoming, outgoing] = [ruleOf(remote, local), ruleOf(local, remote)]
  if (direction !== 'out' && /^\$SYS(?:\/|$)/.test(outgoing.filter)) {
    throw new DefinitionError(
      `topics: '${line}' needs a local prefix, since $SYS belongs to this broker`,
    )
  }
  return {
    incoming: direction === 'out' ? [] : [incoming],
    outgoing: direction === 'in' ? [] : [outgoing],
  }
}
