// Warren takes no settings from RabbitMQ's advanced.config. It warns if that file has any. A fixed list of
// options that protect the broker stop the start until they are set here too.

import type { Config } from '../../../shared/config/schema.ts'
import { tlsGroupOf, usedTlsGroups } from '../../../shared/config/services.ts'
import type { EffectiveLine } from './resolution.ts'

const never = /^(?!)/
const off = /^false$/
const ldap = 'rabbitmq_auth_backend_ldap'

/**
 * The place of an option in the file, the setting for it, and the values that can be done without. Without
 * `isMatched`, any value of the setting will do.
 */
type Row = readonly [
  place: string,
  key: string,
  harmless: RegExp,
  isMatched?: (config: Config, value: string) => boolean,
]

const rows: readonly Row[] = [
  ['rabbit.loopback_users', 'loopback_users', /^\[\]$/, hasLoopbackUsers],
  ['rabbit.auth_backends', 'auth_backends', /^\[(rabbit_auth_backend_)?internal\]$/],
  // A list without one of the default mechanisms turns that one off.
  ['rabbit.auth_mechanisms', 'auth_mechanisms', /^(?=.*'PLAIN')(?=.*'AMQPLAIN').*'ANONYMOUS'/],
  ['rabbit.default_user', 'default_user', /^<<"guest">>$/],
  ['rabbit.default_pass', 'default_pass', /^<<"guest">>$/],
  ['rabbit.anonymous_login_user', 'anonymous_login_user', /^<<"guest">>$/],
  ['rabbit.ssl_cert_login_from', 'ssl_cert_login_from', /^distinguished_name$/],
  ['rabbit.tcp_listeners', 'listeners.tcp', /^\[(5672|\{"(0\.0\.0\.0|::)",5672\})\]$/],
  ['rabbitmq_mqtt.allow_anonymous', 'mqtt.allow_anonymous', /^true$/],
  ['rabbitmq_trust_store', 'ssl_options.verify', /^\[\]$/],
]

function hasLoopbackUsers({ loopback_users }: Config, value: string): boolean {
  return value.matchAll(/"([^"]*)"/g).every(([, name = '']) => loopback_users.includes(name))
}

const ldapRows: readonly Row[] = [
  [`${ldap}.use_ssl`, 'auth_ldap.use_ssl', off],
  [`${ldap}.use_starttls`, 'auth_ldap.use_starttls', off],
  ...['vhost_access', 'resource_access', 'topic_access'].map(
    (name): Row => [`${ldap}.${name}_query`, `auth_ldap.queries.${name}`, never],
  ),
]

const tlsPlaces = [
  ['rabbit.ssl_options', 'listeners.ssl'],
  ['rabbitmq_management.ssl_config', 'management.ssl'],
  ['rabbitmq_management.listener.ssl_opts', 'management.ssl'],
  ['rabbitmq_prometheus.ssl_config', 'prometheus.ssl'],
  ['rabbitmq_web_mqtt.ssl_config', 'web_mqtt.ssl'],
  ['rabbitmq_web_stomp.ssl_config', 'web_stomp.ssl'],
] as const

function tlsRows(config: Config): Row[] {
  return tlsPlaces.flatMap(([place, listeners]): Row[] => {
    const group = tlsGroupOf(config, listeners)
    const isServed =
      listeners === 'listeners.ssl'
        ? usedTlsGroups(config).includes(group)
        : config[listeners].length > 0
    // For these two, TLS options make RabbitMQ open a TLS listener in place of the plain one.
    if (!isServed && listeners !== 'management.ssl' && listeners !== 'prometheus.ssl') return []
    return [
      [
        `${place}.verify`,
        `${group}.verify`,
        /^verify_none$/,
        () => config[`${group}.verify`] === 'verify_peer',
      ],
      [
        `${place}.fail_if_no_peer_cert`,
        `${group}.fail_if_no_peer_cert`,
        off,
        () => config[`${group}.fail_if_no_peer_cert`],
      ],
      [`${place}.cacertfile`, `${group}.cacertfile`, never],
      [`${place}.crl_check`, `${group}.crlfile`, off],
      [`${place}.versions`, `${group}.versions`, /'tlsv1\.2'/],
      [`${place}.ciphers`, `${group}.ciphers`, never],
    ]
  })
}

/** What to tell the user about the text of that file. */
export function judgeAdvancedConfig(
  path: string,
  text: string,
  config: Config,
  lines: readonly EffectiveLine[],
): { readonly problems: string[]; readonly warnings: string[] } {
  const all: readonly string[] =
    text.match(/"(?:[^"\\]|\\[\s\S])*"|'[^']*'|%.*|\$\\?.|\w+|\S/g) ?? []
  const tokens = all.filter((token) => !token.startsWith('%'))
  if (/^(\[\]\.?)?$/.test(tokens.join(''))) return { problems: [], warnings: [] }
  const options = optionsIn(tokens)
  const usesLdap = config['auth_ldap.servers'].length > 0
  const problems = [...rows, ...tlsRows(config), ...(usesLdap ? ldapRows : [])].flatMap(
    ([place, key, harmless, isMatched]) => {
      const value = options.get(place)
      const isSet = lines.some(
        (line) => line.origin !== 'default' && `${line.key}.`.startsWith(`${key}.`),
      )
      if (value === undefined || harmless.test(value)) return []
      if (isMatched?.(config, value) ?? isSet) return []
      return `${path}: ${place.split('.').at(-1)} has no effect here, so the broker would be less protected: set ${key} to match`
    },
  )
  const warning = `${path} is ignored, since Warren takes no settings from it. RabbitMQ lets it override rabbitmq.conf, so compare the two: Warren checks only a fixed list of its options, and for most only that the setting is present`
  return { problems, warnings: [warning] }
}

/** The text of each value by its place: `[{a, [{b, 1}]}]` has the value `1` at `a.b`. */
function optionsIn(tokens: readonly string[]): Map<string, string> {
  const options = new Map<string, string>()
  const starts: number[] = []
  for (const [at, token] of tokens.entries()) {
    if (token === '{') starts.push(at)
    if (token !== '}') continue
    const place = starts.map((start) => tokens[start + 1]?.replaceAll("'", '')).join('.')
    options.set(place, tokens.slice((starts.pop() ?? at) + 3, at).join(''))
  }
  return options
}
