// Writes the configuration as text: the tables of SETTINGS.md, and the values that are in effect.

import { settingTable } from '../../shared/config/schema.ts'
import type { MemberSetting, Setting } from '../../shared/config/setting.ts'
import { hidden, hideSettingSecrets } from '../../shared/redaction.ts'
import { fieldForms, isScalar } from './key.ts'
import type { EffectiveLine } from './resolution.ts'
import { formatWritten } from './syntax.ts'
import { describeKind } from './value.ts'

/** The lines of SETTINGS.md between which the tables are put. */
export const docsMarkers = {
  start: '<!-- config:start -->',
  end: '<!-- config:end -->',
} as const

/** The headings of SETTINGS.md. A setting is put under the first one whose pattern matches its key. */
const subjects: readonly (readonly [title: string, keys: RegExp])[] = [
  ['TLS for HTTP and WebSockets', /^\w+\.ssl\./],
  ['MQTT', /^(web_)?mqtt\./],
  ['STOMP', /^(web_)?stomp\./],
  ['Shovels', /^shovel\./],
  ['Cluster', /^cluster(_formation)?\./],
  [
    'Logins and passwords',
    /^(auth_(?!mech)|password_|credential_|management\.(oauth|disable_basic))/,
  ],
  ['Streams', /^stream\./],
  ['TCP and TLS', /^(tcp_listen_options|ssl_\w+|handshake_timeout)/],
  ['Memory and disk', /^(vm_memory|disk_free|queue_memory|data_dir)/],
  [
    'Users and virtual hosts',
    /^(default_(?!queue)|loopback_users|anonymous_login|auth_mechanisms|vhost_max)/,
  ],
  ['Definitions at the start', /^(load_)?definitions/],
  [
    'Queues and exchanges',
    /^(consumer_timeout|default_queue_type|queue_leader|policy_steps|cluster_\w+_limit)/,
  ],
  ['Threads and processes', /^(shards$|shard_thread$|thread_timeout$|gateways\.)/],
  [
    'Security',
    /^(login_throttle|allowed_addresses|trusted_proxies|max_connections_per_address|core_dumps|links\.max)/,
  ],
  ['Log', /^log\./],
  ['What clients are told, and what is deprecated', /^(cluster_(name|tags)|product|deprecated)/],
  ['AMQP', /^/],
]

/** Writes all settings as markdown, with one table for each heading, sorted by heading. */
export function renderDocs(): string {
  const rows = new Map<string, string[]>()
  for (const [key, setting] of Object.entries(settingTable)) {
    const [title = ''] = subjects.find(([, keys]) => keys.test(key)) ?? []
    rows.set(title, [...(rows.get(title) ?? []), tableRow(key, setting)])
  }
  return [...rows]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([title, its]) => [`## ${title}`, '', ...tableHead, ...its].join('\n'))
    .join('\n\n')
}

const tableHead = ['| Key | Value | Default | Meaning |', '| --- | --- | --- | --- |']

function tableRow(key: string, setting: Setting): string {
  const cells = [
    writtenKey(key, setting),
    describeValue(setting),
    describeDefault(setting),
    describe(setting),
  ]
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
}

/** Returns `page` with new tables between its markers; undefined if it has no markers. */
export function insertDocs(page: string): string | undefined {
  return insertBetween(page, docsMarkers, renderDocs)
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

function writtenKey(key: string, setting: Setting): string {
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

function describeValue(setting: Setting): string {
  return isScalar(setting) ? describeKind(setting) : describeMember(setting)
}

function describeMember(setting: MemberSetting): string {
  switch (setting.type) {
    case 'listeners':
      return 'PORT or HOST:PORT (port 0: any free one); `none` for the whole key'
    case 'list':
      return setting.values === undefined ? 'text' : setting.values.join(', ')
    case 'flags':
      return 'true or false; `none` for the whole key'
    case 'map':
    case 'records':
      return 'text'
  }
}

function describeDefault(setting: Setting): string {
  switch (setting.type) {
    case 'listeners':
      return setting.default.length === 0
        ? 'none'
        : setting.default.map(({ name, port }) => code(`.${name} = ${port}`)).join(', ')
    case 'list':
      return setting.default.length === 0 ? 'none' : setting.default.map(code).join(', ')
    case 'flags':
      return setting.default.map((name) => code(`.${name} = true`)).join(', ')
    case 'map':
    case 'records':
      return 'none'
    case 'string':
    case 'integer':
    case 'bytes':
    case 'boolean':
      if (setting.derived !== undefined) return setting.derived
      return setting.default === '' ? 'not set' : code(String(setting.default))
    default:
      return setting.default === '' ? 'not set' : code(String(setting.default))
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
  if (setting.type === 'string' && setting.secret) parts.push('A [secret](#secrets).')
  if (setting.aliases !== undefined) parts.push(`Also ${setting.aliases.map(code).join(', ')}.`)
  if (setting.env !== undefined) parts.push(`Also ${code(setting.env)} in the environment.`)
  return parts.join(' ')
}

function code(text: string): string {
  return `\`${text}\``
}
