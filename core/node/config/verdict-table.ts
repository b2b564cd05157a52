// What becomes of each key of RabbitMQ 3.13 to 4.4 that is no setting here. One that has no meaning is passed over.
// If ignoring it would lose data or open something, the start stops. A setting of the same name wins over its
// row, and an earlier row over a later one. docs/reference/rabbitmq-keys.md is generated from this table.

export interface VerdictRow {
  /** Patterns, with spaces between them. They can have `{a,b}`, a name of `keyGroups`, and `*` for any text. */
  readonly keys: string
  /** The row is only for these values, and then also for a key that is a setting. */
  readonly values?: readonly string[]
  /** It follows the word "since". */
  readonly reason: string
  /** What to do about the line. A row that has this stops the start. */
  readonly advice?: string
  /** The values that are passed over all the same. */
  readonly harmless?: readonly string[]
}

export const keyGroups: Readonly<Record<string, string>> = {
  WEB: '{management,prometheus,web_mqtt,web_stomp}',
  SERVER_TLS: '{ssl_options,WEB.ssl}',
  CLIENT_TLS:
    '{{auth_ldap,auth_http,amqp_client,amqp10_client}.ssl_options,PROVIDER.https,definitions.tls}',
  TLS: '{SERVER_TLS,CLIENT_TLS}',
  PROVIDER: 'auth_oauth2{,.oauth_providers.*}',
  SOCKETS: '{,mqtt.,stomp.,stream.}tcp_listen_options',
}

const yes = ['true', 'on']
const no = ['false', 'off']
const remove = 'Remove the line if you can do without it'

const tls: readonly VerdictRow[] = [
  {
    // Larger values are there to allow long chains, while these are meant to shut authorities out.
    keys: 'TLS.depth',
    values: ['0', '1'],
    reason: 'intermediate authorities are limited only by the path lengths in their certificates',
    advice: 'Trust only an authority with such a path length, and remove the line',
  },
  {
    keys: 'TLS.depth',
    reason: 'a chain is limited to 12 certificates, and by the path lengths in them',
  },
  {
    keys: 'SERVER_TLS.crl_check ssl_options.crl_sources.*',
    harmless: no,
    reason: 'revocation lists are not fetched',
    advice: 'Put them into a file, and name that as crlfile in place of this line',
  },
  {
    keys: 'CLIENT_TLS.crl_check',
    harmless: no,
    reason: 'the certificates of other servers are not checked for revocation',
    advice: remove,
  },
  {
    keys: 'TLS.{cert,key.*,cacerts.*}',
    reason: 'certificates and keys come only from files',
    advice: 'Name those as certfile, keyfile and cacertfile',
  },
  { keys: 'TLS.psk_identity', reason: 'TLS with pre-shared keys is not offered', advice: remove },
  {
    keys: 'TLS.reuse_session{,s}',
    harmless: yes,
    reason: 'TLS sessions can always be resumed',
    advice: remove,
  },
  {
    keys: '{WEB.ssl,CLIENT_TLS}.supported_groups.*',
    reason: 'only ssl_options.supported_groups chooses groups for the key exchange',
    advice: remove,
  },
  {
    keys: 'trust_store.*',
    reason: 'there is no list of single trusted certificates',
    advice:
      'The plugin also makes listeners verify clients, so do not just remove its keys: set ssl_options.verify = verify_peer and ssl_options.cacertfile',
  },
  { keys: 'TLS.honor_{cipher,ecc}_order', reason: 'listeners always go by their own order' },
  {
    keys: 'TLS.{client_renegotiation,secure_renegotiate}',
    reason: 'listeners never renegotiate',
  },
  { keys: 'TLS.dh{,file}', reason: 'cipher suites with DHE are never used' },
  {
    keys: 'TLS.{log_alert,log_level,bypass_pem_cache}',
    reason: 'it is an option of Erlang',
  },
  {
    keys: 'ssl_allow_poodle_attack definitions.tls.{versions,ciphers}.*',
    reason: 'only TLS 1.2 and 1.3 are used, with their usual cipher suites',
  },
  { keys: 'CLIENT_TLS.fail_if_no_peer_cert', reason: 'a server always has to show a certificate' },
  {
    keys: 'CLIENT_TLS.hostname_verification',
    reason: 'verify_peer always checks the host name, and allows wildcards',
  },
  {
    keys: 'ssl_options CLIENT_TLS SOCKETS',
    values: ['none'],
    reason: 'each option has a key of its own, and its default if that is not set',
  },
]

const listeners: readonly VerdictRow[] = [
  {
    keys: 'ranch_connection_max',
    harmless: ['infinity'],
    reason: 'the listeners of AMQP have no limit of their own',
    advice: 'Set max_connections or max_connections_per_address in its place',
  },
  {
    keys: '{mqtt,stomp,stream}.tcp_listen_options.{backlog,nodelay,keepalive}',
    reason: 'tcp_listen_options holds for all protocols',
  },
  {
    keys: 'SOCKETS.{sndbuf,recbuf,buffer,delay_send,dontroute,exit_on_close,fd,port,priority,tos,send_timeout{,_close},linger.{on,timeout},{high,low}{,_msgq}_watermark}',
    reason: "it tunes RabbitMQ's sockets",
  },
  {
    keys: 'WEB.{tcp,ssl}.{backlog,compress,max_keepalive,{idle,inactivity,request,shutdown}_timeout} management.listener.server.* web_{mqtt,stomp}.{cowboy_opts.*,ws_opts.compress,use_file_handle_cache}',
    reason: "it tunes RabbitMQ's web server",
  },
  { keys: 'reverse_dns_lookups', reason: 'clients are always shown by their addresses' },
]

const logins: readonly VerdictRow[] = [
  {
    keys: 'http_dispatch.auth_backends.*',
    reason: 'the HTTP API lets in the tagged users of all auth_backends',
    advice: 'Remove these lines once only those who may use it have a tag',
  },
  {
    keys: 'management{,.oauth_resource_servers.*}.oauth_response_type',
    harmless: ['code'],
    reason: 'the page always uses the authorization code flow',
    advice: 'Allow that flow at the provider, and remove the line',
  },
  {
    keys: '{mqtt,amqp1_0}.default_user mqtt.default_pass',
    harmless: ['guest'],
    reason: 'all protocols have the same user for clients without a login, as in RabbitMQ 4',
    advice: 'Set anonymous_login_user and anonymous_login_pass in its place',
  },
  {
    keys: 'amqp1_0.default_vhost',
    harmless: ['/'],
    reason: 'AMQP 1.0 has no default of its own, as in RabbitMQ 4',
    advice: 'Set default_vhost in its place',
  },
  { keys: 'auth_cache.cache_module', reason: 'there is only one kind of cache' },
  {
    keys: 'auth_http.authorization_failure_disclosure',
    reason: 'clients are never told why the web service has denied something',
  },
  {
    keys: 'stream.ssl_cert_login',
    reason: 'stream clients log in with a certificate if auth_mechanisms has EXTERNAL',
  },
]

const http: readonly VerdictRow[] = [
  {
    keys: 'management.require_auth_for_api_reference',
    harmless: no,
    reason: 'the reference of the HTTP API needs no login',
    advice: remove,
  },
  {
    keys: 'management.{csp.policy,headers.{xss_protection,content_type_options}}',
    reason: 'the page has a strict content security policy of its own, and nosniff is always sent',
  },
  {
    keys: 'management.http.hide_allow_header',
    reason: 'the header Allow is sent only with the status 405 and in answers to OPTIONS',
  },
  {
    keys: 'management.http_log_dir http_dispatch.access_log_dir',
    reason: 'there is no log of all HTTP requests (log.audit.file is for logins and changes)',
  },
  {
    keys: 'management.definitions.require_json_extension',
    reason: 'uploaded definitions are checked by their contents, and not by the name of their file',
  },
  {
    keys: 'definitions.hashing.algorithm',
    reason: 'Warren has its own way to tell whether definitions have changed',
  },
  {
    keys: 'collect_statistics{,_interval} management_agent.disable_metrics_collector {management_agent,prometheus}.filter_aggregated_queue_metrics_pattern management.{rates_mode,disable_stats,enable_queue_totals,db_cache_multiplier,sample_retention_policies.*}',
    reason: 'statistics are always collected, in one way and for all queues',
  },
]

const cluster: readonly VerdictRow[] = [
  {
    keys: 'cluster_formation.peer_discovery_backend',
    values: ['consul', 'etcd', 'aws'].flatMap((name) => [name, `rabbit_peer_discovery_${name}`]),
    reason: 'nodes find each other by a list, by DNS or in Kubernetes',
    advice:
      'In its place write cluster.nodes = rabbit@HOST1,rabbit@HOST2,rabbit@HOST3. Or write cluster_formation.peer_discovery_backend = dns and cluster_formation.dns.hostname = NAME, such as rabbitmq.service.consul',
  },
  {
    keys: 'prevent_startup_if_node_was_reset',
    harmless: no,
    reason: 'a node with an empty data directory starts as a new one',
    advice: 'Let the service depend on the mount of data_dir, and remove the line',
  },
  {
    keys: 'cluster_formation.{consul,etcd,aws,proxy}.* cluster_formation.registration.enabled aws.prefer_imdsv2',
    reason: 'Consul, etcd and AWS are not asked for the nodes',
  },
  {
    keys: 'cluster_formation.k8s.{host,port,scheme,{token,cert,namespace}_path,address_type,service_name,hostname_suffix,tls.*}',
    reason: 'the API of Kubernetes is not asked for the nodes',
  },
  {
    keys: 'cluster_partition_handling{,.pause_if_all_down.*}',
    reason: 'a node without a majority always pauses',
  },
  {
    keys: 'cluster_formation.node_cleanup.{interval,only_log_warning}',
    reason: 'a node stays a member until `warren cluster leave`',
  },
  {
    keys: 'cluster_formation.{discovery_retry_{limit,interval},randomized_startup_delay_range.{min,max}} mnesia_table_loading_retry_{limit,timeout}',
    reason: 'a node waits for the others as long as it takes',
  },
  {
    keys: 'cluster_formation.{internal_lock_retries,lock_retry_{limit,timeout},node_type}',
    reason: 'nodes join without a lock, and each keeps its data on disk',
  },
  {
    keys: 'net_ticktime cluster_keepalive_interval consumer_disconnected_timeout',
    reason: 'cluster.failure_timeout says when a node is down',
  },
  {
    keys: 'distribution.listener.port_range.{min,max} stream.replication.{address_family,port_range.{min,max}}',
    reason:
      'only the nodes of a cluster listen for each other, on cluster.port and the two after it',
  },
  {
    keys: 'quorum_queue.initial_cluster_size',
    reason:
      'cluster.replicas says how many replicas all queues have, and only where that is not set does a size above 3 make it 5',
  },
  {
    keys: 'quorum_queue.{member_placement_tag,continuous_membership_reconciliation.*} management.restrictions.quorum_queue_replica_operations.disabled',
    reason:
      'a queue has the replicas of its shard group, which the cluster places by node_tags.zone',
  },
]

const messaging: readonly VerdictRow[] = [
  {
    keys: '{raft,stream}.data_dir',
    reason: 'all files are in one folder',
    advice: 'Set data_dir in its place, on a disk that has room for all messages',
  },
  {
    keys: 'mqtt.subscription_ttl',
    reason: 'it has a successor, as in RabbitMQ 3.13',
    advice: 'Set mqtt.max_session_expiry_interval_seconds in its place',
  },
  {
    keys: 'mqtt.sparkplug',
    harmless: no,
    reason: 'the namespace of Sparkplug is translated like any other topic',
    advice: 'Check the bindings of AMQP clients that read these topics, and remove the line',
  },
  {
    keys: '{,mqtt.}message_interceptors.*',
    reason: 'there is no such interceptor, and plugins in Erlang are not run',
    advice: remove,
  },
  {
    keys: 'shovel.operating_mode',
    harmless: ['standard'],
    reason: 'all shovels that are defined run',
    advice: 'Delete those that are not to run, and remove the line',
  },
  {
    keys: 'amqp1_0.{convert_amqp091_headers_to_app_props,convert_app_props_to_amqp091_headers,protocol_strict_mode}',
    reason: 'AMQP 1.0 is served and converted as in RabbitMQ 4',
  },
  {
    keys: 'policies.max_{definition_size,name_length} runtime_parameters.{global.max_{name_length,value_size},limits.*} management.polling_consumer.max_{messages,payload_bytes} mqtt.max_{topic_filters,user_properties}_per_packet shovel.delete_after_duration_floor',
    reason: 'Warren has limits of its own for what one request may cost',
  },
  {
    keys: 'default_policies.operator.*.{classic_queues.*,max_in_memory_{bytes,length}}',
    reason: 'queues are not mirrored, and have one way to store messages',
  },
  { keys: 'deprecated_features.permit.*', reason: 'Warren has no switch for that feature' },
  { keys: 'channel_interceptor.priorities.*', reason: 'plugins in Erlang are not run' },
  { keys: 'tracing.{dir,username,password}', reason: 'traces are not written to files' },
]

const logging: readonly VerdictRow[] = [
  {
    keys: 'log.syslog',
    harmless: no,
    reason: 'the log is not sent to syslog',
    advice: 'Use log.journald or log.file, and let the syslog daemon read that',
  },
  { keys: 'log.syslog.*', reason: 'the log is not sent to syslog' },
  {
    keys: 'log.{mirroring,upgrade,ra,user}.{level,file,rotation.*}',
    reason: 'the log has no lines of that category',
  },
  {
    keys: 'log.console.{use_colors,color_esc_seqs.*} log.{console,file,exchange}.formatter.single_line',
    reason: 'each entry of the log is one line without colors',
  },
  { keys: 'log.journald.fields', reason: 'the journal gets the text and the priority of a line' },
  {
    keys: 'log.{error_logger_format_depth,summarize_process_state}',
    reason: 'it is about the crash reports of Erlang',
  },
  { keys: 'motd_file', reason: 'no message of the day is shown' },
]

const tuning: readonly VerdictRow[] = [
  {
    keys: 'raft.* metadata_store.* mirroring_sync_{batch_size,max_throughput} queue_index_embed_msgs_below classic_queue.default_version message_store_shutdown_timeout vm_memory_high_watermark_paging_ratio quorum_queue.{compute_checksums,commands_soft_limit,compress_mem_tables,max_append_entries_rpc_batch_size,snapshot_chunk_size,segment_*,wal_*} stream.read_ahead{,_limit} mqtt.retained_message_store_dets_sync_interval',
    reason: "it tunes RabbitMQ's storage",
  },
  {
    keys: 'erlang.K background_gc_{enabled,target_interval} hipe_compile {,management.}delegate_count default_worker_pool_size socket_writer.gc_threshold sysmon_handler.* vm_memory_calculation_strategy memory_monitor_interval vhost_restart_strategy {,mqtt.,stomp.,stream.,web_mqtt.,web_stomp.}num_acceptors.{tcp,ssl} mqtt.mailbox_soft_limit shovel.local.max_credit sole_connection.{default_timeout,leader_wait_retry_timeout,tick_interval} federation.shutdown.* federation.{exchanges,queues}.{connection_close_timeout,shutdown.*}',
    reason: 'it tunes the processes of Erlang',
  },
  // A setting of an earlier Warren.
  { keys: 'gateways.connection_storm_spread', reason: 'new connections are no longer held back' },
]

export const verdictRows: readonly VerdictRow[] = [
  ...tls,
  ...listeners,
  ...logins,
  ...http,
  ...cluster,
  ...messaging,
  ...logging,
  ...tuning,
]
