// Keys of RabbitMQ that have no setting here. A line that can be done without is ignored with a warning.
// One that asks for something which Warren does not do stops the start.

import { settingTable } from '../../shared/config/schema.ts'
import type { Assignment } from './syntax.ts'

const web = '(management|prometheus|web_mqtt|web_stomp)'
const server = `(ssl_options|${web}\\.ssl)`
const client = '(auth_(ldap|http)\\.ssl_options|auth_oauth2(\\.oauth_providers\\..+)?\\.https)'
const tls = `(${server}|${client})`
const signOn = 'management(\\.oauth_resource_servers\\..+)?'
const any = /^/

const rows: readonly (readonly [keys: string, ignored: RegExp, reason: string])[] = [
  // Larger values are there to allow long chains, while 0 and 1 are meant to shut authorities out.
  [
    `${tls}\\.depth`,
    /^([2-9]|[1-9]\d+)$/,
    'a chain is limited to 12 certificates, and by the path lengths in them',
  ],
  [`${tls}\\.crl_check`, /^false$/, 'revocation lists come only from the crlfile of a listener'],
  [`${tls}\\.honor_(cipher|ecc)_order`, any, 'listeners always go by their own order'],
  [`${tls}\\.(client_renegotiation|secure_renegotiate)`, any, 'listeners never renegotiate'],
  [`${tls}\\.reuse_sessions`, /^true$/, 'TLS sessions can always be resumed'],
  [`${tls}\\.(log_alert|log_level|bypass_pem_cache)`, any, 'it is an option of Erlang'],
  [`${client}\\.fail_if_no_peer_cert`, any, 'a server always has to show a certificate'],
  [
    `${client}\\.hostname_verification`,
    any,
    'verify_peer always checks the host name, and allows wildcards',
  ],
  // These would be taken for the names of listeners, and their values for ports.
  [
    `${web}\\.(tcp|ssl)\\.(backlog|compress|max_keepalive|(idle|inactivity|request|shutdown)_timeout)`,
    any,
    "it tunes RabbitMQ's web server",
  ],
  ['auth_cache\\.cache_module', any, 'there is only one kind of cache'],
  [`${signOn}\\.oauth_response_type`, /^code$/, 'the page always uses the authorization code flow'],
  ['management\\.headers\\.content_type_options', /^nosniff$/, 'nosniff is always sent'],
  [
    'management\\.(csp\\.policy|headers\\.xss_protection)',
    any,
    'the page has a strict content security policy of its own',
  ],
  [
    'cluster_partition_handling(\\.pause_if_all_down\\..+)?',
    any,
    'a node without a majority always pauses',
  ],
  [
    'cluster_formation\\.k8s\\.(host|port|scheme|(token|cert|namespace)_path|address_type|service_name|hostname_suffix)',
    any,
    'the API of Kubernetes is not asked for the nodes',
  ],
  [
    'cluster_formation\\.node_cleanup\\.(interval|only_log_warning)',
    any,
    'a node stays a member until `warren cluster leave`',
  ],
  [
    '(cluster_formation\\.(discovery_retry_(limit|interval)|randomized_startup_delay_range\\.(min|max))|mnesia_table_loading_retry_(limit|timeout))',
    any,
    'a node waits for the others as long as it takes',
  ],
  [
    '(net_ticktime|cluster_keepalive_interval)',
    any,
    'cluster.failure_timeout says when a node is down',
  ],
  [
    'quorum_queue\\.(initial_cluster_size|continuous_membership_reconciliation\\..+)',
    any,
    'every node has a replica of every queue',
  ],
  [
    'total_memory_available_override_value',
    any,
    'the memory of the machine or container counts (vm_memory_high_watermark.absolute sets another limit)',
  ],
]

const keyPatterns = rows.map(([keys]) => new RegExp(`^${keys}$`))

/** What to tell the user about such a line. Undefined for all other lines. */
export function judgeForeignKey({
  key,
  origin,
  value,
}: Assignment): { readonly isIgnored: boolean; readonly text: string } | undefined {
  if (Object.hasOwn(settingTable, key)) return undefined
  const row = rows[keyPatterns.findIndex((pattern) => pattern.test(key))]
  if (row === undefined) return undefined
  const [, ignored, reason] = row
  const isIgnored = ignored.test(value)
  const verdict = isIgnored ? 'is ignored' : `= ${value} is not supported`
  return { isIgnored, text: `${origin}: ${key} ${verdict}, since ${reason}` }
}
