// Keys of RabbitMQ that have no setting here. A line that can be done without is ignored with a warning.
// One that asks for something which Warren does not do stops the start.

import { settingTable } from '../../shared/config/schema.ts'
import { hidden } from '../../shared/redaction.ts'
import type { Assignment } from './syntax.ts'

const web = '(management|prometheus|web_mqtt|web_stomp)'
const server = `(ssl_options|${web}\\.ssl)`
const client = '(auth_(ldap|http)\\.ssl_options|auth_oauth2(\\.oauth_providers\\..+)?\\.https)'
const tls = `(${server}|${client})`
const discovery = 'auth_oauth2(\\.oauth_providers\\..+)?\\.discovery'
const signOn = 'management(\\.oauth_resource_servers\\..+)?'
const protocol = '(mqtt|stomp|stream)'
const logOutput = 'log\\.(file|syslog|journald|exchange)'
const logCategory = 'log\\.(default|connection|channel|queue|federation|mirroring|upgrade|ra)'
const any = /^/
const never = /^(?!)/
const secretKeys = /\.(password|psk_identity|key|url)(\.|$)/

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
  [`${tls}\\.dh(file)?`, any, 'cipher suites with DHE are never used'],
  [`${tls}\\.(cert|key\\..+)`, never, 'certificates and keys come only from certfile and keyfile'],
  [`${tls}\\.psk_identity`, never, 'TLS with pre-shared keys is not offered'],
  [
    `(${web}\\.ssl|${client})\\.supported_groups\\..+`,
    never,
    'only ssl_options.supported_groups chooses groups for the key exchange',
  ],
  [
    '(auth_(ldap|http)\\.)?ssl_options',
    /^none$/,
    'each TLS option has a key of its own, and its default if that is not set',
  ],
  [
    'ssl_options\\.crl_sources\\..+',
    never,
    'revocation lists come only from ssl_options.crlfile, without which revoked certificates are accepted',
  ],
  [
    'trust_store\\..+',
    never,
    'there is no list of single trusted certificates. The plugin also makes listeners verify clients, so do not just remove its keys: set ssl_options.verify = verify_peer and ssl_options.cacertfile',
  ],
  [
    'http_dispatch\\.auth_backends\\..+',
    never,
    'the HTTP API has no backends of its own: without these keys, it lets in the tagged users of all auth_backends',
  ],
  // These would be taken for the names of listeners, and their values for ports.
  [
    `${web}\\.(tcp|ssl)\\.(backlog|compress|max_keepalive|(idle|inactivity|request|shutdown)_timeout)`,
    any,
    "it tunes RabbitMQ's web server",
  ],
  [
    `${web}\\.(tcp|ssl)\\.max_connections`,
    /^infinity$/,
    'a listener has no limit of its own (max_connections_per_address limits each client address)',
  ],
  ['auth_cache\\.cache_module', any, 'there is only one kind of cache'],
  [
    'auth_http\\.authorization_failure_disclosure',
    any,
    'clients are never told why the web service has denied something',
  ],
  [
    'auth_oauth2(\\.resource_servers\\..+)?\\.require_exp',
    /^(true|on)$/,
    'a token without the claim exp is always refused',
  ],
  [
    `${discovery}\\.verify_https_endpoints`,
    /^(true|on)$/,
    'the endpoints of a provider always need https, unless they are on this machine',
  ],
  [
    `${discovery}\\.verify_issuer`,
    any,
    'the issuer is checked in each token (see auth_oauth2.verify_issuer), and not in the discovery document',
  ],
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
    'auth_oauth2(\\.resource_servers\\..+)?\\.scope_pattern_syntax',
    /^wildcard$/,
    'scopes have wildcards, and no regular expressions',
  ],
  ['management\\.headers\\.referrer_policy', any, 'the page always has the policy no-referrer'],
  [
    'management\\.http\\.hide_allow_header',
    any,
    'the header Allow is sent only with the status 405 and in answers to OPTIONS',
  ],
  [
    '(management\\.http_log_dir|http_dispatch\\.access_log_dir)',
    any,
    'there is no log of all HTTP requests (log.audit.file is for logins and changes)',
  ],
  [
    'management\\.definitions\\.require_json_extension',
    /^(false|off)$/,
    'uploaded definitions are checked by their contents, and not by the name of their file',
  ],
  [
    'management\\.require_auth_for_api_reference',
    /^(false|off)$/,
    'the reference of the HTTP API needs no login',
  ],
  [
    'management\\.listener\\.(ip|port|ssl|ssl_opts\\..+)',
    /^false$/,
    'the listeners of the HTTP API are management.tcp and management.ssl',
  ],
  [
    'cluster_formation\\.(internal_lock_retries|lock_retry_(limit|timeout)|node_type)',
    any,
    'nodes join without a lock, and each keeps its data on disk',
  ],
  [
    '(distribution\\.listener|stream\\.replication)\\.port_range\\.(min|max)',
    any,
    'nodes talk on cluster.port and the two ports after it',
  ],
  ['raft\\.data_dir', never, 'all files are in data_dir'],
  [
    '(raft\\..+|metadata_store\\..+|mirroring_sync_.+|queue_index_embed_msgs_below|classic_queue\\.default_version|message_store_shutdown_timeout|vm_memory_high_watermark_paging_ratio|quorum_queue\\.(compute_checksums|commands_soft_limit)|mqtt\\.retained_message_store_dets_sync_interval)',
    any,
    "it tunes RabbitMQ's storage",
  ],
  [
    `(background_gc_.+|hipe_compile|delegate_count|default_worker_pool_size|socket_writer\\.gc_threshold|sysmon_handler\\..+|vm_memory_calculation_strategy|memory_monitor_interval|(\\w+\\.)?num_acceptors\\.(tcp|ssl))`,
    any,
    'it tunes the processes of Erlang',
  ],
  [
    '(collect_statistics(_interval)?|management_agent\\.disable_metrics_collector|management\\.(rates_mode|disable_stats|enable_queue_totals|db_cache_multiplier|sample_retention_policies\\..+))',
    any,
    'statistics are always collected, and in one way',
  ],
  [
    `${protocol}\\.tcp_listen_options\\.(backlog|nodelay|keepalive)`,
    any,
    'tcp_listen_options holds for all protocols',
  ],
  [
    `(${protocol}\\.)?tcp_listen_options\\.(sndbuf|recbuf|buffer|exit_on_close|send_timeout(_close)?|linger\\.(on|timeout))`,
    any,
    "it tunes RabbitMQ's sockets",
  ],
  [
    'web_(mqtt|stomp)\\.(cowboy_opts\\..+|ws_opts\\.compress|use_file_handle_cache)',
    any,
    "it tunes RabbitMQ's web server",
  ],
  [
    `(${logOutput}|${logCategory}\\.file|log\\.dir)`,
    /^false$/,
    'the log goes to standard output only (log.audit.file is for logins and changes)',
  ],
  [
    `(${logOutput}\\..+|(?!log\\.default\\.level)${logCategory}\\.(level|rotation\\..+)|log\\.console\\.(use_colors|(color_esc_seqs|formatter)\\..+))`,
    any,
    'there is one log, with log.console.level and log.console.formatter',
  ],
  ['deprecated_features\\.permit\\..+', /^true$/, 'Warren has no switch for that feature'],
]

const keyPatterns = rows.map(([keys]) => new RegExp(`^${keys}$`))

/** What to tell the user about such a line. Undefined for all other lines. */
export function judgeForeignKey({
  key,
  origin,
  value,
  written = value,
}: Assignment): { readonly isIgnored: boolean; readonly text: string } | undefined {
  if (Object.hasOwn(settingTable, key)) return undefined
  const row = rows[keyPatterns.findIndex((pattern) => pattern.test(key))]
  if (row === undefined) return undefined
  const [, ignored, reason] = row
  const isIgnored = ignored.test(value)
  const shown = secretKeys.test(key) ? hidden : written
  const verdict = isIgnored ? 'is ignored' : `= ${shown} is not supported`
  return { isIgnored, text: `${origin}: ${key} ${verdict}, since ${reason}` }
}
