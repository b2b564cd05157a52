// The configuration in effect, as a file that would bring it about.

import { formatAddress } from '../listening-address.ts'
import { hidden, hideSettingSecrets } from '../redaction.ts'
import type { Config } from './schema.ts'
import { settingTable } from './schema.ts'
import { isSecretMember } from './sections.ts'
import type { ListenerAddress, MapValue, RecordValue, Setting } from './setting.ts'

type Line = readonly [key: string, value: unknown, secret?: boolean | undefined]

/** One `key = value` a line; secrets are hidden. */
export function effectiveText(config: Config): string {
  const values = config as Readonly<Record<string, unknown>>
  const lines = Object.entries(settingTable).flatMap(([key, setting]) =>
    linesOf(key, setting, values[key]),
  )
  return lines
    .map(([key, value, secret]) => {
      if (value === '') return `# ${key} is not set\n`
      return `${key} = ${secret === true ? hidden : formatLines(hideSettingSecrets(String(value)))}\n`
    })
    .join('')
}

function linesOf(key: string, setting: Setting, value: unknown): readonly Line[] {
  switch (setting.type) {
    case 'listeners':
      return members(key, value as readonly ListenerAddress[], ({ host, name, port }) => [
        [`${key}.${name}`, host === '' ? port : formatAddress(host, port)],
      ])
    case 'list':
      return members(key, value as readonly string[], (word, i) => [[`${key}.${i + 1}`, word]])
    case 'flags':
      return members(key, value as readonly string[], (name) => [[`${key}.${name}`, true]])
    case 'map':
      return (value as MapValue).map(([name, text]) => [
        `${key}.${name}`,
        text,
        isSecretMember(setting, name),
      ])
    case 'records':
      return (value as readonly RecordValue<typeof setting.fields>[]).flatMap((record) =>
        Object.entries(setting.fields).map(([field, { secret }]): Line => {
          const text = (record as Readonly<Record<string, unknown>>)[field]
          return [`${key}.${record.id}.${field}`, String(text), secret]
        }),
      )
    case 'string':
      return [[key, value, setting.secret]]
    default:
      return [[key, value]]
  }
}

function members<T>(
  key: string,
  all: readonly T[],
  linesOfMember: (member: T, index: number) => readonly Line[],
): readonly Line[] {
  return all.length === 0 ? [[key, 'none']] : all.flatMap(linesOfMember)
}

/** A value of several lines stands between triple quotes. */
export function formatLines(value: string): string {
  return value.includes('\n') ? `'''\n${value}\n'''` : value
}
