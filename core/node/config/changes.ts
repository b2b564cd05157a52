// Which settings a running node can change, and what a new value or a new reading of its files comes to.

import type { LevelSetting } from '../../../shared/config/log-settings.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'
import { settings } from '../../../shared/config/schema.ts'
import type { SettableKey } from '../../../shared/node-control.ts'
import type { LoadedConfig } from './load.ts'
import { ConfigError, isSet } from './resolution.ts'
import { parseScalar } from './value.ts'

const keys = Object.keys(settings) as ConfigKey[]
const levelKeys = /^log\.\w+\.level$/

/** The keys of a group depend on each other, so a reload takes all of them from the files, or none. */
const groups = [
  /^vm_memory_high_watermark\./,
  /^disk_free_limit\./,
  levelKeys,
  // Shards learn only at their start whether there is an audit log or an exchange.
  /^log\.(?!audit\.|exchange$|\w+\.level$)/,
  /^node_tags$/,
].map((pattern) => keys.filter((key) => pattern.test(key)))

export const liveKeys: readonly ConfigKey[] = groups.flat()

export function valuesOf(config: Config, names: readonly ConfigKey[]): Partial<Config> {
  return Object.fromEntries(names.map((key) => [key, config[key]]))
}

export function differingKeys(one: Config, other: Config): ConfigKey[] {
  return keys.filter((key) => JSON.stringify(one[key]) !== JSON.stringify(other[key]))
}

/** The keys that a reload applies, if the files said `before` when they were last read. */
export function reloadedKeys(before: LoadedConfig, now: LoadedConfig): ConfigKey[] {
  const changed = differingKeys(before.config, now.config)
  // Its default depends on the volume, so setting it is a change whatever the value.
  const limit = 'disk_free_limit.absolute'
  if (isSet(before.lines, limit) !== isSet(now.lines, limit)) changed.push(limit)
  return groups.filter((group) => group.some((key) => changed.includes(key))).flat()
}

/** Defaults that have only followed another setting are left out, as the number of shards follows the watermark. */
export function keysForRestart(started: LoadedConfig, now: LoadedConfig): ConfigKey[] {
  const given = [...started.lines, ...now.lines].filter(({ origin }) => origin !== 'default')
  const isDerived = (key: ConfigKey): boolean =>
    /^(shards|gateways\.\w+\.workers)$/.test(key) && !given.some((line) => line.key === key)
  return differingKeys(started.config, now.config).filter(
    (key) => !liveKeys.includes(key) && !isDerived(key),
  )
}

/** All that changes when `key` is set to `text`. Throws a `ConfigError` if that is no value for it. */
export function valuesAfterSetting(
  config: Config,
  key: SettableKey,
  text: string,
): Partial<Config> {
  const setting = settings[key === 'log.level' ? 'log.default.level' : key]
  // An absolute watermark of 0 would mean that there is none.
  const isPositive = key === 'vm_memory_high_watermark.absolute'
  const parsed = parseScalar(isPositive ? { ...settings[key], min: 1 } : setting, text)
  if (parsed.expected !== undefined)
    throw new ConfigError([`bad value for ${key}: expected ${parsed.expected}`])
  if (key === 'log.level') return levelsOf(config, parsed.value as LevelSetting)
  const other = key.replace(/\w+$/, (form) => (form === 'absolute' ? 'relative' : 'absolute'))
  return { [key]: parsed.value, [other]: 0 }
}

/** As in RabbitMQ, what the files have silenced stays silent. */
function levelsOf(configured: Config, level: LevelSetting): Partial<Config> {
  const isOff = (key: ConfigKey): boolean =>
    configured[key] === '' ||
    (configured[key] === 'none' && configured['log.default.level'] !== 'none')
  const changing = keys.filter((key) => levelKeys.test(key) && !isOff(key))
  return Object.fromEntries(changing.map((key) => [key, level]))
}
