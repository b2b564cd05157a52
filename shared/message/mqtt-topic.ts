// Which topics and topic filters MQTT allows.

import { utf8Size } from '../bytes/utf8.ts'

/** The longest topic filter, in bytes [MQTT 1.5.4]. */
const filterBytesMax = 65535

/** Whether a topic filter is well-formed [MQTT-4.7.1-1 to 4.7.1-3, MQTT-4.7.3-1]. */
export function isFilter(filter: string): boolean {
  if (isTooDeep(filter)) return false
  if (filter === '' || utf8Size(filter) > filterBytesMax) return false
  if (!filter.includes('#') && !filter.includes('+')) return true
  const levels = filter.split('/')
  return levels.every((level, i) => {
    if (level === '#') return i === levels.length - 1
    return level === '+' || !/[#+]/.test(level)
  })
}

/** Whether a topic name is well-formed: not empty, no wildcards. */
export function isTopic(topic: string): boolean {
  return topic !== '' && !/[#+\0]/.test(topic)
}

/** The trees of filters and binding keys are walked by recursion, so their depth needs a limit. */
export const topicLevelsMax = 1024

/** Whether a filter or a binding key has too many levels, with either separator. */
export function isTooDeep(key: string): boolean {
  return key.length >= topicLevelsMax && key.split(/[./]/).length > topicLevelsMax
}
