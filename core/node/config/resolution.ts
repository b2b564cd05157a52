// Finds the value of every setting from all that was assigned, and where it came from.

import type { Config } from '../../../shared/config/schema.ts'
import { settings, settingTable } from '../../../shared/config/schema.ts'
import { isSecretMember, splitSectionMember } from '../../../shared/config/sections.ts'
import { tlsGroupOf, tlsListenerKeys } from '../../../shared/config/services.ts'
import type {
  ListenerAddress,
  MapSetting,
  MemberSetting,
  RecordsSetting,
  ScalarSetting,
} from '../../../shared/config/setting.ts'
import { findStandbyProblems } from '../../../shared/config/standby-settings.ts'
import { webTlsGroups, webTlsOptions } from '../../../shared/config/tls-settings.ts'
import { findClusterProblems } from './cluster-problems.ts'
import { findHttpProblems } from './http-problems.ts'
import { fieldForms, isScalar, resolveKey, suggestKey } from './key.ts'
import { findLogProblems } from './log-defaults.ts'
import { findLoginProblems } from './login-problems.ts'
import { checkSecuritySettings } from './security-checks.ts'
import type { Assignment } from './syntax.ts'
import type { Parsed } from './value.ts'
import { parseAddress, parseBoolean, parseScalar, parseSocketPath, parseWord } from './value.ts'

/** All mistakes in a configuration, one line for each. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly problems: readonly string[]

  constructor(problems: readonly string[]) {
    super(problems.join('\n'))
    this.problems = problems
  }
}

/** One line of `warren config show`. */
export interface EffectiveLine {
  readonly key: string
  readonly text: string
  readonly origin: string
  readonly secret: boolean
  /** The text with its references, if it had any. */
  readonly written?: string | undefined
}

interface Assigned {
  readonly value: unknown
  readonly text: string
  readonly origin: string
  readonly written?: string | undefined
}

interface Members {
  layer: Assignment['layer']
  origin: string
  readonly byName: Map<string, Assigned>
}

/** Collects assignments. A later one wins over an earlier one for the same setting. */
export class Resolution {
  private derived: Readonly<Record<string, string>>
  private readonly scalars = new Map<string, Assigned>()
  private readonly members = new Map<string, Members>()

  /** `derived` has the defaults that depend on the machine, as text. */
  constructor(derived: Readonly<Record<string, string>>) {
    this.derived = derived
  }

  /** Adds defaults that also depend on what was assigned. */
  derive(defaults: Readonly<Record<string, string>>): void {
    this.derived = { ...this.derived, ...defaults }
  }

  /** Applies an assignment. If it is wrong, returns the text of the error. */
  assign(assignment: Assignment): string | undefined {
    const { key, value, origin, written = value } = assignment
    const target = resolveKey(key)
    if (target === undefined) {
      const near = suggestKey(key)
      const hint = near === undefined ? '' : ` (did you mean '${near}'?)`
      return `${origin}: unknown key '${key}'${hint}`
    }
    const secret = isSecret(target.setting, target.member)
    if ((secret || key.endsWith('.url')) && value.startsWith('encrypted:'))
      return `${origin}: bad value for ${key}: encrypted values are not supported. Put the output of \`rabbitmqctl decrypt_conf_value\` into a file, and write ${key} = $(< PATH)`
    // The error of opening such a path would quote it, and it may be a private key.
    if (key.endsWith('file') && value.includes('\n'))
      return `${origin}: bad value for ${key}: expected the path of a file, and not its contents`
    const expected = isScalar(target.setting)
      ? this.assignScalar(target.key, target.setting, assignment)
      : this.assignMember(target.key, target.setting, target.member, assignment)
    if (expected === undefined) return undefined
    // The value of a misspelled field may be a secret too.
    const shown = 'fields' in target.setting || secret ? '' : ` '${written}'`
    return `${origin}: bad value${shown} for ${key}: expected ${expected}`
  }

  /** Finds settings whose values are valid alone, but not together. */
  contradictions(): string[] {
    const config = this.config()
    const found: string[] = []
    const complain = (key: string, text: string): void => {
      const scalar = this.scalars.get(key)
      const origin = scalar?.origin ?? this.members.get(key)?.origin ?? 'configuration'
      const { written = '', text: value = '' } = scalar ?? {}
      found.push(`${origin}: ${written && value ? text.replaceAll(value, () => written) : text}`)
    }
    for (const key of tlsListenerKeys.filter((each) => config[each].length > 0)) {
      const group = tlsGroupOf(config, key)
      if (config[`${group}.certfile`] === '' || config[`${group}.keyfile`] === '')
        complain(key, `${key} needs ${group}.certfile and ${group}.keyfile`)
    }
    for (const group of webTlsGroups.filter((each) => tlsGroupOf(config, each) !== each)) {
      for (const key of webTlsOptions.map((option) => `${group}.${option}` as const)) {
        if (String(config[key]) !== String(settings[key].default))
          complain(key, `${key} needs ${group}.certfile`)
      }
    }
    checkSecuritySettings(config, complain)
    if (config.initial_frame_max > config.frame_max)
      complain('initial_frame_max', 'initial_frame_max must not be larger than frame_max')
    findClusterProblems(config, complain)
    findStandbyProblems(config, complain)
    findHttpProblems(config, complain)
    findLoginProblems(config, complain)
    findLogProblems(config, complain)
    return found
  }

  /** The values of all settings. */
  config(): Config {
    const values = Object.entries(settingTable).map(([key, setting]) => [
      key,
      isScalar(setting) ? this.scalar(key, setting).value : this.memberValue(key, setting),
    ])
    // `Config` follows from the type of the table, but TypeScript can't see that a loop over the table
    // makes one.
    return Object.fromEntries(values) as Config
  }

  /** All values as text, in the order of the table. */
  lines(): EffectiveLine[] {
    return Object.entries(settingTable).flatMap(([key, setting]) => {
      if (!isScalar(setting)) return this.memberLines(key, setting)
      const { text, origin, written } = this.scalar(key, setting)
      return [{ key, text, origin, written, secret: isSecret(setting, '') }]
    })
  }

  private assignScalar(key: string, setting: ScalarSetting, from: Assignment): string | undefined {
    const parsed = parseScalar(setting, from.value)
    if (parsed.expected !== undefined) return parsed.expected
    this.scalars.set(key, assignedBy(parsed.value, from))
    return undefined
  }

  private assignMember(
    key: string,
    setting: MemberSetting,
    member: string,
    from: Assignment,
  ): string | undefined {
    if (member === '' && from.value !== 'none')
      return `none (other values belong to keys like ${key}${memberForm(setting)})`
    const parsed = member === '' ? undefined : parseMember(setting, member, from.value)
    if (parsed?.expected !== undefined) return parsed.expected
    let members = this.members.get(key)
    // A list from a stronger source replaces the whole list of a weaker one. Mixing them entry by entry
    // would make a list that nobody has written.
    const replaced = setting.type === 'list' && members?.layer !== from.layer
    if (members === undefined || replaced || member === '') {
      members = { layer: from.layer, origin: from.origin, byName: new Map() }
      this.members.set(key, members)
    }
    members.layer = from.layer
    members.origin = from.origin
    if (parsed !== undefined) members.byName.set(member, assignedBy(parsed.value, from))
    return undefined
  }

  private scalar(key: string, setting: ScalarSetting): Assigned {
    const assigned = this.scalars.get(key)
    if (assigned !== undefined) return assigned
    const derived = this.derived[key] ?? this.implied(key)
    if (derived !== undefined) {
      const parsed = parseScalar(setting, derived)
      return {
        value: parsed.expected === undefined ? parsed.value : '',
        text: derived,
        origin: 'default',
      }
    }
    const value = setting.default === 'infinity' ? Number.POSITIVE_INFINITY : setting.default
    return { value, text: String(setting.default), origin: 'default' }
  }

  /** The defaults that follow from another setting, as they do in RabbitMQ. */
  private implied(key: string): string | undefined {
    const beside = (name: string): string | undefined =>
      this.scalars.get(key.replace(/\w+$/, name))?.text
    if (key.endsWith('.fail_if_no_peer_cert')) return String(beside('verify') === 'verify_peer')
    if (key === 'management.tcp.ip' || key === 'prometheus.tcp.ip') {
      // RabbitMQ has no plain listener then. Ours stays for the command line and for health checks.
      const hasTls = (this.members.get(key.replace('tcp.ip', 'ssl'))?.byName.size ?? 0) > 0
      // Metrics name queues, so strangers get them only if the operator has asked for that.
      const isUnguarded =
        key === 'prometheus.tcp.ip' &&
        this.scalars.get('prometheus.authentication.enabled')?.value !== true
      const isLocal = (hasTls || isUnguarded) && !this.members.has(key.replace('.ip', ''))
      return isLocal ? '127.0.0.1' : undefined
    }
    if (key !== 'credential_validator.min_length') return undefined
    return beside('validation_backend')?.endsWith('min_password_length') ? '5' : undefined
  }

  private memberValue(key: string, setting: MemberSetting): unknown {
    const members = this.members.get(key)
    if (members === undefined) return setting.default
    if (setting.type === 'records') return records(setting, members.byName)
    if (setting.type === 'map')
      return [...members.byName].map(([name, { value }]) => [name, String(value)])
    if (setting.type === 'flags')
      return [...members.byName].filter(([, each]) => each.value === true).map(([name]) => name)
    return inOrder(setting, members.byName).map(([, each]) => each.value)
  }

  private memberLines(key: string, setting: MemberSetting): EffectiveLine[] {
    const members = this.members.get(key)
    if (members === undefined) return defaultLines(key, setting)
    if (members.byName.size === 0)
      return [{ key, text: 'none', origin: members.origin, secret: false }]
    return inOrder(setting, members.byName).map(([name, { text, origin, written }]) => {
      const secret = isSecret(setting, name)
      return { key: `${key}.${name}`, text, origin, written, secret }
    })
  }
}

function assignedBy(value: unknown, { origin, value: text, written }: Assignment): Assigned {
  return { value, text, origin, written }
}

function parseMember(
  setting: MemberSetting,
  member: string,
  text: string,
): Parsed<ListenerAddress | string | boolean> {
  switch (setting.type) {
    case 'listeners':
      return (setting.takesPaths && parseSocketPath(member, text)) || parseAddress(member, text)
    case 'flags':
      return parseBoolean(text)
    case 'map':
      return setting.fields === undefined ? { value: text } : parseField(setting, member, text)
    case 'list':
      if (member.includes('.')) return { expected: 'a key that ends in one number or name' }
      return setting.values === undefined ? { value: text } : parseWord(setting.values, text)
    case 'records': {
      const [id, field] = splitRecordMember(member)
      if (id === '' || setting.fields[field] === undefined)
        return { expected: `a key that ends in one of ${Object.keys(setting.fields).join(', ')}` }
      return { value: text }
    }
  }
}

function parseField(setting: MapSetting, member: string, text: string): Parsed<string | boolean> {
  const kind = splitSectionMember(setting, member)?.kind
  if (kind === undefined)
    return { expected: `a key that ends in a name and one of ${fieldForms(setting).join(', ')}` }
  if (kind === 'boolean') return parseBoolean(text)
  return typeof kind === 'string' ? { value: text } : parseWord(kind, text)
}

function memberForm(setting: MemberSetting): string {
  if (setting.type === 'list') return '.1'
  return 'fields' in setting ? '.NAME.FIELD' : '.NAME'
}

/** Splits `a.b.password` into `a.b` and `password`. */
function splitRecordMember(member: string): [id: string, field: string] {
  const at = member.lastIndexOf('.')
  return [member.slice(0, Math.max(0, at)), member.slice(at + 1)]
}

function inOrder(
  setting: MemberSetting,
  byName: ReadonlyMap<string, Assigned>,
): [string, Assigned][] {
  const entries = [...byName]
  if (setting.type !== 'list') return entries
  const padded = (name: string): string => name.replace(/\d+/, (digits) => digits.padStart(9, '0'))
  return entries.sort(([a], [b]) => (padded(a) < padded(b) ? -1 : 1))
}

function records(setting: RecordsSetting, byName: ReadonlyMap<string, Assigned>): object[] {
  const ids = new Set([...byName.keys()].map((member) => splitRecordMember(member)[0]))
  return [...ids].map((id) => {
    const record: Record<string, unknown> = { id }
    for (const [name, field] of Object.entries(setting.fields)) {
      const text = byName.get(`${id}.${name}`)?.text ?? (name === 'name' ? id : field.default)
      record[name] = field.type === 'words' ? text.split(/[\s,]+/).filter(Boolean) : text
    }
    return record
  })
}

function defaultLines(key: string, setting: MemberSetting): EffectiveLine[] {
  const line = (member: string, text: string): EffectiveLine => ({
    key: `${key}.${member}`,
    text,
    origin: 'default',
    secret: false,
  })
  switch (setting.type) {
    case 'listeners':
      return setting.default.map(({ name, port }) => line(name, String(port)))
    case 'list':
      return setting.default.map((word, index) => line(String(index + 1), word))
    case 'flags':
      return setting.default.map((name) => line(name, 'true'))
    case 'map':
    case 'records':
      return []
  }
}

/** Whether a key, as users write it, is that of a secret. */
export function isSecretKey(key: string): boolean {
  const target = resolveKey(key)
  return target !== undefined && isSecret(target.setting, target.member)
}

function isSecret(setting: ScalarSetting | MemberSetting, member: string): boolean {
  if (setting.type === 'string') return setting.secret === true
  if (setting.type === 'map') return isSecretMember(setting, member)
  if (setting.type !== 'records') return false
  return setting.fields[splitRecordMember(member)[1]]?.secret === true
}

/** Whether the user has given a value for `key`. */
export function isSet(lines: readonly EffectiveLine[], key: string): boolean {
  return lines.some((line) => line.key === key && line.origin !== 'default')
}
