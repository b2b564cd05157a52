// Finds the verdict on a line that is no setting here, and puts it into words.

import { splitSectionMember } from '../../../shared/config/sections.ts'
import { hidden } from '../../../shared/redaction.ts'
import { resolveKey } from './key.ts'
import type { Assignment } from './syntax.ts'
import type { VerdictRow } from './verdict-table.ts'
import { keyGroups, verdictRows } from './verdict-table.ts'

/** A line that has no effect. */
export interface PassedOver {
  readonly key: string
  readonly origin: string
  /** It follows the word "since". */
  readonly reason: string
}

/** A line is passed over, or it stops the start with the text of a `problem`. */
export type Verdict = (PassedOver & { readonly problem?: undefined }) | { readonly problem: string }

const secretKeys = /\.(password|default_pass|psk_identity|key|url)(\.|$)/
const patterns = new Map<VerdictRow, RegExp>()

/** Undefined for a setting, and for a key that nobody knows. */
export function verdictOn(line: Assignment): Verdict | undefined {
  const { key, origin, value, written = value } = line
  const works = isSetting(key)
  const row = verdictRows.find(
    (each) => (each.values?.includes(value) ?? !works) && patternOf(each).test(key),
  )
  if (row === undefined) return undefined
  const { advice, harmless, reason } = row
  if (advice === undefined || harmless?.includes(value)) return { key, origin, reason }
  const shown = secretKeys.test(key) ? hidden : written
  return { problem: `${origin}: ${key} = ${shown} is not supported, since ${reason}. ${advice}` }
}

/** The one line that a start has for all of them. */
export function summarize(passedOver: readonly PassedOver[]): string[] {
  const keys = [...new Set(passedOver.map(({ key }) => key))].join(', ')
  if (keys === '') return []
  return [`passed over, as they mean nothing here (\`warren config check\` says why): ${keys}`]
}

function isSetting(key: string): boolean {
  const { setting, member = '' } = resolveKey(key) ?? {}
  if (setting === undefined || member === '') return setting !== undefined
  // Any word can be the name of a listener, so `management.tcp.idle_timeout = 60000` would open a port.
  if (setting.type === 'listeners') return false
  if (setting.type === 'records') return Object.hasOwn(setting.fields, member.replace(/.*\./, ''))
  if (setting.type !== 'map' || setting.fields === undefined) return true
  return splitSectionMember(setting, member) !== undefined
}

function patternOf(row: VerdictRow): RegExp {
  return patterns.getOrInsertComputed(row, ({ keys }) => new RegExp(`^(${sourceOf(keys)})$`))
}

const operators: Readonly<Record<string, string>> = {
  '{': '(',
  '}': ')',
  ',': '|',
  ' ': '|',
  '.': '\\.',
  '*': '.+',
}

function sourceOf(keys: string): string {
  return keys.replaceAll(/[{}, .*]|[A-Z_]{3,}/g, (token) => {
    const group = keyGroups[token]
    return group === undefined ? (operators[token] ?? token) : sourceOf(group)
  })
}
