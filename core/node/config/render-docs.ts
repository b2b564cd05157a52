// Writes the configuration as text: the tables of the page of settings, and the values that are in effect.

import { settingTable } from '../../../shared/config/schema.ts'
import type { MemberSetting, Setting } from '../../../shared/config/setting.ts'
import { hidden, hideSettingSecrets } from '../../../shared/redaction.ts'
import { fieldForms, isScalar } from './key.ts'
import type { EffectiveLine } from './resolution.ts'
import { formatWritten } from './syntax.ts'
import type { VerdictRow } from './verdict-table.ts'
import { keyGroups, verdictRows } from './verdict-table.ts'

/** The lines of docs/reference/settings.md between which the tables are put. */
export const docsMarkers = {
  start: '<!-- config:start -->',
  end: '<!-- config:end -->',
} as const

/** The headings of the page. A setting is put under the first one whose pattern matches its key. */
const subjects: readonly (readonly [title: string, keys: RegExp])[] = [
  ['TLS for HTTP and WebSockets', /^\w+\.ssl\./],
  ['TLS to other servers', /^(auth_\w+\.(ssl_options|https)|definitions\.tls)\./],
  ['MQTT', /^(web_)?mqtt\./],
  ['STOMP', /^(web_)?stomp\./],
  ['Shovels', /^(shovel|links|amqp(10)?_client)\./],
  ['Cluster', /^cluster(_formation)?\./],
  ['Standby at another site', /^standby\./],
  [
    'Logins and passwords',
    /^(auth_(?!mech)|password_|credential_|management\.(oauth|disable_basic))/,
  ],
  ['HTTP API and metrics', /^(management\.|prometheus\.|track_auth)/],
  ['Streams', /^stream\./],
  ['TCP and TLS', /^(tcp_listen_options|ssl_\w+|handshake_timeout)/],
  ['Memory and disk', /^(vm_memory|total_memory|disk_free|queue_memory|data_dir)/],
  [
    'Users and virtual hosts',
    /^(default_(?!queue)|loopback_users|anonymous_login|auth_mechanisms|vhost_max)/,
  ],
  ['Definitions at the start', /^(load_)?definitions/],
  [
    'Queues and exchanges',
    /^(consumer_timeout|quorum_queue|default_queue_type|queue_leader|policy_steps|cluster_\w+_limit)/,
  ],
  ['Threads and processes', /^(shards$|shard_thread$|thread_timeout$|gateways\.)/],
  [
    'Security',
    /^(login_throttle|allowed_addresses|trusted_proxies|max_connections_per_address|core_dumps)/,
  ],
  ['Log', /^log\./],
  ['What clients are told, and what is deprecated', /^(cluster_(name|tags)|product|deprecated)/],
  ['AMQP', /^/],
]

type Entry = readonly [key: string, setting: Setting]

/** Writes all settings as markdown, with one table for each heading, sorted by heading. */
export function renderDocs(): string {
  return [...Map.groupBy(Object.entries(settingTable), ([key]) => subjectOf(key))]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([title, entries]) => `## ${title}\n\n${table(entries)}`)
    .join('\n\n')
}

function subjectOf(key: string): string {
  return subjects.find(([, keys]) => keys.test(key))?.[0] ?? ''
}

/** Keys that are described alike share a row, which names each in full so that a search finds it. */
function table(entries: readonly Entry[]): string {
  const rows = [...Map.groupBy(entries, ([, setting]) => cells(setting))].map(
    ([rest, alike]) => `| ${alike.map(writtenKey).join(', ')} | ${rest} |`,
  )
  return ['| Key | Value | Default | Meaning |', '| --- | --- | --- | --- |', ...rows].join('\n')
}

function cells(setting: Setting): string {
  return [describeValue(setting), describeDefault(setting), describe(setting)]
    .map((cell) => cell.replaceAll('|', '\\|'))
    .join(' | ')
}

/** Returns `page` with new tables between its markers; undefined if it has no markers. */
export function insertDocs(page: string): string | undefined {
  return insertBetween(page, docsMarkers, renderDocs)
}

/** The same for docs/reference/rabbitmq-keys.md. */
export function insertVerdicts(page: string): string | undefined {
  const markers = { start: '<!-- verdicts:start -->', end: '<!-- verdicts:end -->' }
  return insertBetween(page, markers, renderVerdicts)
}

function renderVerdicts(): string {
  const list = (words: readonly string[]): string => words.map(code).join(', ')
  const keysOf = ({ keys, values, harmless }: VerdictRow): string =>
    `${list(keys.split(' '))}${values ? ` with ${list(values)}` : ''}${harmless ? `, unless it is ${list(harmless)}` : ''}`
  const why = ({ reason }: VerdictRow): string =>
    `${reason.replace(/^[a-z](?![\w]*[._])/, (first) => first.toUpperCase())}.`
  return [
    '| Short form | Stands for |\n| --- | --- |',
    ...Object.entries(keyGroups).map(([name, keys]) => `| ${code(name)} | ${code(keys)} |`),
    '\n## Keys that stop the start\n\n| Keys | Why | What to do |\n| --- | --- | --- |',
    ...verdictRows.flatMap((row) =>
      row.advice === undefined ? [] : `| ${keysOf(row)} | ${why(row)} | ${row.advice}. |`,
    ),
    '\n## Keys that are passed over\n\n| Keys | Why |\n| --- | --- |',
    ...verdictRows.flatMap((row) =>
      row.advice === undefined ? `| ${keysOf(row)} | ${why(row)} |` : [],
    ),
  ].join('\n')
}

/** `page` with what `render` gives between two markers; undefined when it has no such markers. */
export function insertBetween(
  page: string,
  markers: { readonly start: string; readonly end: string },
  render: () => string,
): string | undefined {
  const start = page.indexOf(markers.start) + markers.start.length
  const end = page.indexOf(markers.end)
  if (start < markers.start.length || end < start) return undefined
  return `${page.slice(0, start)}\n\n${render()}\n\n${page.slice(end)}`
}

/**
 * Writes the values in effect in the syntax of the configuration file, each with a comment that says where
 * it comes from. Secrets are masked.
 */
export function renderEffective(lines: readonly EffectiveLine[]): string {
  const rows = lines.map(({ key, text, written = text, secret, origin }) => {
    if (text === '') return { setting: `# ${key} is not set`, origin: '' }
    return {
      setting: `${key} = ${secret ? hidden : formatWritten(hideSettingSecrets(written))}`,
      origin,
    }
  })
  const width = Math.max(...rows.map(({ setting }) => setting.length))
  return rows
    .map(({ setting, origin }) =>
      origin === '' ? setting : `${setting.padEnd(Math.min(width, 60))}  # ${origin}`,
    )
    .join('\n')
}

function writtenKey([key, setting]: Entry): string {
  return code(
    isScalar(setting)
      ? key
      : `${key}${memberForms['fields' in setting ? 'records' : setting.type]}`,
  )
}

const memberForms = {
  listeners: '.NAME',
  list: '.N',
  flags: '.NAME',
  map: '.NAME',
  records: '.NAME.FIELD',
} as const satisfies Record<MemberSetting['type'], string>

/** The top of the page explains these short forms. */
function describeValue(setting: Setting): string {
  switch (setting.type) {
    case 'integer':
    case 'bytes':
    case 'duration':
    case 'ratio':
      return describeRange(setting)
    case 'boolean':
    case 'flags':
      return 'boolean'
    case 'listeners':
      return 'address'
    case 'enum':
    case 'list':
      return setting.values?.filter((word) => word !== '').join(', ') ?? 'text'
    case 'string':
      return setting.secret ? 'secret' : 'text'
    case 'map':
    case 'records':
      return 'text'
  }
}

type NumberSetting = Extract<Setting, { readonly min: number }>

function describeRange(setting: NumberSetting): string {
  const range =
    setting.max === Number.MAX_SAFE_INTEGER
      ? `${withUnit(setting, setting.min)} or more${setting.type === 'bytes' ? ' bytes' : ''}`
      : `${withUnit(setting, setting.min)} to ${withUnit(setting, setting.max)}`
  const unit = 'unit' in setting ? ` ${setting.unit}` : ''
  const takesInfinity = setting.default === 'infinity' || 'infinityIsMax' in setting
  return `${range}${unit}${takesInfinity ? ', infinity' : ''}`
}

/** The largest unit comes first. */
const units: Partial<Record<Setting['type'], Readonly<Record<string, number>>>> = {
  bytes: { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10, B: 1 },
  duration: { h: 3_600_000, m: 60_000, s: 1000, ms: 1 },
}

/** Writes a number as the configuration file takes it, in the largest unit that keeps it exact. */
function withUnit({ type }: Setting, value: number): string {
  const [name = '', factor = 1] =
    Object.entries(units[type] ?? {}).find(([, each]) => value >= each && value % each === 0) ?? []
  return `${value / factor}${name}`
}

function describeDefault(setting: Setting): string {
  if ('derived' in setting && setting.derived !== undefined) return setting.derived
  switch (setting.type) {
    case 'listeners':
      return setting.default.map(({ name, port }) => code(`.${name} = ${port}`)).join(', ')
    case 'list':
      return setting.default.map(code).join(', ')
    case 'flags':
      return setting.default.map((name) => code(`.${name} = true`)).join(', ')
    case 'map':
    case 'records':
      return ''
    case 'bytes':
    case 'duration':
      return code(withUnit(setting, setting.default))
    default:
      return setting.default === '' ? '' : code(String(setting.default))
  }
}

function describe(setting: Setting): string {
  const parts: string[] = [setting.doc]
  if (setting.type === 'records') {
    const fields = Object.entries(setting.fields).map(([name, { doc, default: initial }]) =>
      initial === '' ? `${code(name)} (${doc})` : `${code(name)} (${doc}; ${code(initial)})`,
    )
    parts.push(`Fields: ${fields.join(', ')}.`)
  }
  if (setting.type === 'map' && setting.fields !== undefined)
    parts.push(`Fields: ${fieldForms(setting).map(code).join(', ')}.`)
  if (setting.aliases !== undefined) parts.push(`Also ${setting.aliases.map(code).join(', ')}.`)
  if (setting.env !== undefined) parts.push(`Also ${code(setting.env)} in the environment.`)
  return parts.join(' ')
}

function code(text: string): string {
  return `\`${text}\``
}
