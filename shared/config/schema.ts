// Every setting of Warren, once: rabbitmq.conf key, kind, bounds, default and its explanation. The
// type `Config`, the loader, `warren config` and the tables in docs/reference/settings.md all come from
// here. Keys that RabbitMQ has keep its name, unit and default; the others are Warren's own. A change
// takes effect at the next start, but for those in core/node/config/changes.ts.

import { clusterSettings } from './cluster-settings.ts'
import { definitionsSettings } from './definitions-settings.ts'
import { eventSettings } from './event-settings.ts'
import { httpSettings } from './http-settings.ts'
import { interceptorSettings } from './interceptor-settings.ts'
import { linkSettings, linkTlsSettings } from './link-settings.ts'
import { logSettings } from './log-settings.ts'
import { loginSettings } from './login-settings.ts'
import { mqttSettings } from './mqtt-settings.ts'
import { securitySettings } from './security-settings.ts'
import type { SettingTable, SettingValue } from './setting.ts'
import { standbySettings } from './standby-settings.ts'
import { stompSettings } from './stomp-settings.ts'
import { streamSettings } from './stream-settings.ts'
import { webTlsSettings } from './tls-settings.ts'
import { vhostSettings } from './vhost-settings.ts'
import { websocketSettings } from './websocket-settings.ts'

const ownSettings = {
  'listeners.tcp': {
    type: 'listeners',
    default: [{ name: 'default', host: '', port: 5672 }],
    env: 'RABBITMQ_NODE_PORT',
    takesPaths: true,
    doc: 'Where AMQP is served, also on a [Unix socket](../operate/configuration.md#unix-sockets). Setting any listener replaces the default one.',
  },
  'listeners.ssl': {
    type: 'listeners',
    default: [],
    takesPaths: true,
    doc: 'Where AMQP over TLS is served, usually on 5671; needs a certificate and its key.',
  },
  'listeners.startup_delay': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 86400,
    unit: 's',
    doc: 'How long a node waits at its start before it opens any port.',
  },
  proxy_protocol: {
    type: 'boolean',
    default: false,
    doc: 'Connections of AMQP begin with a PROXY protocol header (version 1 or 2), as from HAProxy or AWS NLB.',
  },
  'stream.listeners.tcp': {
    type: 'listeners',
    default: [{ name: 'default', host: '', port: 5552 }],
    doc: 'Where the stream protocol is served.',
  },
  'stream.listeners.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where the stream protocol over TLS is served, usually on 5551.',
  },
  'stream.proxy_protocol': {
    type: 'boolean',
    default: false,
    doc: 'Connections of the stream protocol begin with a PROXY protocol header.',
  },
  'web_mqtt.tcp': {
    type: 'listeners',
    default: [{ name: 'port', host: '', port: 15675 }],
    doc: 'Where MQTT is served to browsers over WebSocket; `web_mqtt.tcp.port = 15675` in RabbitMQ.',
  },
  'web_mqtt.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where MQTT is served to browsers over WebSocket with TLS, usually on 15676.',
  },
  'web_mqtt.tcp.ip': {
    type: 'string',
    default: '',
    doc: 'Address for the ports of `web_mqtt.tcp` that are given without one.',
  },
  'web_mqtt.ws_path': {
    type: 'string',
    default: '/ws',
    doc: 'Path of the WebSocket URL.',
  },
  'web_mqtt.ws_opts.max_frame_size': {
    type: 'bytes',
    default: 17825792,
    min: 1024,
    max: 536870912,
    doc: 'Largest WebSocket message that is taken.',
  },
  'web_mqtt.ws_opts.idle_timeout': {
    type: 'duration',
    default: 60000,
    min: 0,
    max: 86400000,
    doc: 'A WebSocket that is silent this long, pings unanswered, is closed; 0: never.',
  },
  'web_mqtt.proxy_protocol': {
    type: 'boolean',
    default: false,
    doc: 'Connections of `web_mqtt` begin with a PROXY protocol header.',
  },
  'tcp_listen_options.backlog': {
    type: 'integer',
    default: 4096,
    min: 1,
    max: 2147483647,
    doc: 'Connections the operating system may queue before they are accepted; further clients wait a second or more. RabbitMQ has 128. Linux allows at most `net.core.somaxconn`.',
  },
  'tcp_listen_options.nodelay': {
    type: 'boolean',
    default: true,
    doc: "Send small packets at once (TCP_NODELAY: no waiting by Nagle's algorithm).",
  },
  'tcp_listen_options.keepalive': {
    type: 'boolean',
    default: false,
    doc: 'Let the operating system probe idle connections (SO_KEEPALIVE).',
  },
  handshake_timeout: {
    type: 'duration',
    default: 10000,
    min: 1,
    max: 3600000,
    infinityIsMax: true,
    doc: 'How long a new connection may take until connection.open.',
  },
  ssl_cert_login_from: {
    type: 'enum',
    values: ['distinguished_name', 'common_name', 'subject_alternative_name', 'subject_alt_name'],
    default: 'distinguished_name',
    doc: 'Which part of a client certificate is the user name for EXTERNAL. The last two values mean the same.',
  },
  heartbeat: {
    type: 'integer',
    default: 60,
    min: 0,
    max: 65535,
    unit: 's',
    doc: 'Heartbeat interval proposed to clients; 0 proposes none.',
  },
  frame_max: {
    type: 'bytes',
    default: 131072,
    min: 8192,
    max: 2147483647,
    doc: 'Largest frame proposed to clients.',
  },
  initial_frame_max: {
    type: 'bytes',
    default: 8192,
    min: 4096,
    max: 2147483647,
    doc: 'Largest frame before connection.tune-ok.',
  },
  channel_max: {
    type: 'integer',
    default: 2047,
    min: 0,
    max: 65535,
    aliases: ['max_channels', 'max_channels_per_connection'],
    doc: 'Channels per connection; 0 leaves only the limit of the protocol, 65535.',
  },
  max_connections: {
    type: 'integer',
    default: 'infinity',
    min: 0,
    max: 1000000000,
    aliases: ['connection_max'],
    doc: 'Client connections to this node, or in a cluster to all nodes together.',
  },
  channel_max_per_node: {
    type: 'integer',
    default: 'infinity',
    min: 1,
    max: 1000000000,
    doc: 'Channels of all AMQP 0-9-1 connections to this node.',
  },
  consumer_max_per_channel: {
    type: 'integer',
    default: 'infinity',
    min: 1,
    max: 1000000000,
    doc: 'Consumers per channel.',
  },
  channel_tx_message_max: {
    type: 'integer',
    default: 'infinity',
    min: 1,
    max: 1000000000,
    doc: 'Publishes in one transaction of AMQP 0-9-1. RabbitMQ has a default of 10,000.',
  },
  max_message_size: {
    type: 'bytes',
    default: 16777216,
    min: 1,
    max: 536870912,
    doc: 'Largest message body; a larger one closes its channel with 406.',
  },
  session_max_per_connection: {
    type: 'integer',
    default: 64,
    min: 1,
    max: 65536,
    doc: 'AMQP 1.0: sessions per connection.',
  },
  link_max_per_session: {
    type: 'integer',
    default: 256,
    min: 1,
    max: 65536,
    doc: 'AMQP 1.0: links per session.',
  },
  max_link_credit: {
    type: 'integer',
    default: 2000,
    min: 1,
    max: 65535,
    doc: 'AMQP 1.0: messages that a client may send on a link before it is given more credit.',
  },
  max_incoming_window: {
    type: 'integer',
    default: 4000,
    min: 1,
    max: 1000000,
    doc: 'AMQP 1.0: frames with messages that a client may send on a session before the window moves.',
  },
  total_memory_available_override_value: {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 9007199254740991,
    doc: 'The memory of the node, if that is less than what the machine or container has. 0 sets no limit.',
  },
  'vm_memory_high_watermark.relative': {
    type: 'ratio',
    default: 0.6,
    min: 0,
    max: 1,
    doc: "Part of the node's memory above which publishers are blocked.",
  },
  'vm_memory_high_watermark.absolute': {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 9007199254740991,
    doc: 'The same in bytes. Unless it is 0, the relative one does not count.',
  },
  'disk_free_limit.absolute': {
    type: 'bytes',
    default: 50000000,
    min: 0,
    max: 9007199254740991,
    derived: '1 GB and 250 MB for each shard, at most a third of the volume',
    doc: 'Publishers are blocked while less than this is free where `data_dir` is; 0 never blocks them. If the size of the volume is unknown, the default is 50 MB.',
  },
  'disk_free_limit.relative': {
    type: 'ratio',
    default: 0,
    min: 0,
    max: 1000,
    doc: "The same as a multiple of the node's memory. Unless it is 0, the absolute one does not count.",
  },
  default_vhost: {
    type: 'string',
    default: '/',
    env: 'RABBITMQ_DEFAULT_VHOST',
    doc: 'Virtual host that is made at the first start, in a blank data directory.',
  },
  default_vhosts: {
    type: 'list',
    default: [],
    doc: 'Further virtual hosts, one name each; one that is missing is made at every start.',
  },
  consumer_timeout: {
    type: 'duration',
    default: 1800000,
    min: 0,
    max: 315360000000,
    doc: 'How long a consumer of a quorum queue may hold a delivery without acknowledging it. 0 allows any time. The argument `x-consumer-timeout` of a queue or consumer wins.',
  },
  consumer_timeout_response: {
    type: 'enum',
    values: ['notify_consumer', 'close_channel'],
    default: 'notify_consumer',
    doc: 'Whether an AMQP 0-9-1 consumer of a quorum queue is cancelled when it [times out](../messaging/queues.md#slow-and-stuck-consumers), or its channel is closed.',
  },
  'quorum_queue.property_equivalence.relaxed_checks_on_redeclaration': {
    type: 'boolean',
    default: false,
    doc: 'Lets a client declare an existing quorum queue as a classic one. Only TTLs, length limits, the target of dead letters and `x-single-active-consumer` are compared then.',
  },
  default_queue_type: {
    type: 'enum',
    values: ['classic', 'quorum', 'stream'],
    default: 'classic',
    doc: 'Type of queues that are declared without one, where their virtual host has no default of its own.',
  },
  'queue_types.classic.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether new classic queues may be declared.',
  },
  'queue_types.quorum.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether new quorum queues may be declared.',
  },
  'queue_types.stream.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether new streams may be declared.',
  },
  'exchange_types.local_random.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether new exchanges of the type `x-local-random` may be declared.',
  },
  queue_leader_locator: {
    type: 'enum',
    values: ['auto', 'client-local', 'balanced', 'min-masters', 'random'],
    aliases: ['queue_master_locator'],
    default: 'auto',
    doc: 'Where [a cluster](../operate/cluster.md#where-a-queue-is-put) puts a new queue. `auto` is `client-local` for classic queues, and `balanced` for quorum queues. The last two values mean `balanced`.',
  },
  cluster_queue_limit: {
    type: 'integer',
    default: 'infinity',
    min: 0,
    max: 1000000000,
    doc: 'Queues on this node.',
  },
  cluster_exchange_limit: {
    type: 'integer',
    default: 'infinity',
    min: 0,
    max: 1000000000,
    doc: 'Exchanges on this node, the predeclared ones included.',
  },
  policy_steps_per_name: {
    type: 'integer',
    default: 2000,
    min: 100,
    max: 1000000000,
    doc: 'The [budget](limits.md#policies) for matching the policies of a virtual host, in steps for each of its queues and exchanges.',
  },
  default_user: {
    type: 'string',
    default: 'guest',
    env: 'RABBITMQ_DEFAULT_USER',
    doc: 'User that is made at the first start, in a blank data directory.',
  },
  default_pass: {
    type: 'string',
    default: 'guest',
    secret: true,
    env: 'RABBITMQ_DEFAULT_PASS',
    doc: 'Password of the default user.',
  },
  default_user_tags: {
    type: 'flags',
    default: ['administrator'],
    doc: 'Tags of the default user.',
  },
  'default_permissions.configure': {
    type: 'string',
    default: '.*',
    doc: 'What the default user may declare and delete in the default virtual host (a regular expression).',
  },
  'default_permissions.write': {
    type: 'string',
    default: '.*',
    doc: 'What the default user may publish to.',
  },
  'default_permissions.read': {
    type: 'string',
    default: '.*',
    doc: 'What the default user may consume from.',
  },
  default_users: {
    type: 'records',
    default: [],
    fields: {
      name: {
        type: 'string',
        default: '',
        doc: 'User name, where it differs from NAME in the key',
      },
      password: { type: 'string', default: '', secret: true, doc: 'empty: no password login' },
      tags: { type: 'words', default: '', doc: 'separated by commas' },
      configure: { type: 'string', default: '.*', doc: 'permission' },
      write: { type: 'string', default: '.*', doc: 'permission' },
      read: { type: 'string', default: '.*', doc: 'permission' },
      vhost_pattern: {
        type: 'string',
        default: '.*',
        doc: 'regular expression for the virtual hosts where the permissions hold',
      },
    },
    doc: 'Further users. One that is missing is made at every start; one that is there stays as it is.',
  },
  loopback_users: {
    type: 'flags',
    default: ['guest'],
    doc: 'Users that may connect from this machine only.',
  },
  anonymous_login_user: {
    type: 'string',
    default: 'guest',
    doc: 'User that ANONYMOUS logs in as; `none` turns ANONYMOUS off.',
  },
  anonymous_login_pass: {
    type: 'string',
    default: 'guest',
    secret: true,
    doc: 'Password used for ANONYMOUS; `none` turns ANONYMOUS off.',
  },
  auth_mechanisms: {
    type: 'list',
    values: ['PLAIN', 'AMQPLAIN', 'ANONYMOUS', 'EXTERNAL'],
    default: ['PLAIN', 'AMQPLAIN', 'ANONYMOUS'],
    doc: 'SASL mechanisms that are offered; EXTERNAL shows only to clients with a checked certificate.',
  },
  'deprecated_features.permit.transient_nonexcl_queues': {
    type: 'boolean',
    default: true,
    doc: 'Whether queues may be neither durable nor exclusive.',
  },
  'deprecated_features.permit.global_qos': {
    type: 'boolean',
    default: true,
    doc: 'Whether basic.qos may set one prefetch for the whole channel.',
  },
  'deprecated_features.permit.amqp_address_v1': {
    type: 'boolean',
    default: false,
    doc: 'Whether AMQP 1.0 clients may use addresses in the form of RabbitMQ 3.',
  },
  cluster_name: {
    type: 'string',
    default: '',
    derived: 'warren@ and the host name',
    doc: 'Name announced to clients.',
  },
  cluster_tags: {
    type: 'map',
    default: [],
    doc: 'A label that `cluster_status` and `GET /api/overview` show. Give all nodes the same ones.',
  },
  node_tags: {
    type: 'map',
    default: [],
    doc: 'A label of this node that `rabbitmq-diagnostics status` and `GET /api/overview` show. A cluster spreads the replicas of each group over the values of `node_tags.zone`.',
  },
  'product.name': {
    type: 'string',
    default: 'Warren',
    doc: 'Product announced to clients.',
  },
  'product.name_amqp10': {
    type: 'string',
    default: 'RabbitMQ',
    doc: 'Product announced to clients of AMQP 1.0: the client libraries of RabbitMQ talk to no other.',
  },
  'product.version': {
    type: 'string',
    default: '4.4.2',
    doc: 'Version announced to clients: the level of RabbitMQ that is matched, since client libraries turn features on by it.',
  },
  shards: {
    type: 'integer',
    default: 0,
    min: 1,
    max: 64,
    derived: 'a third of the cores, [at most 8](../operate/tuning.md#threads)',
    doc: 'Threads that own queues.',
  },
  thread_timeout: {
    type: 'duration',
    default: 30000,
    min: 1000,
    max: 86400000,
    doc: 'A thread that does not answer for this long is logged as hung. If it is a shard or a gateway, a single node fails its readiness check, and the leader of a cluster gives up the lead.',
  },
  shard_thread: {
    type: 'enum',
    values: ['shared', 'own'],
    default: 'own',
    derived: '`shared` on up to 2 cores, else `own`',
    doc: 'Whether the first shard works on the thread that serves AMQP. On few cores that answers sooner and takes less processor time and memory. With a thread of its own, a fault in the code of a protocol costs connections, not the node.',
  },
  'gateways.busy_poll_us': {
    type: 'integer',
    default: 200,
    min: 0,
    max: 1000,
    derived: '`200`, or 0 on one core',
    doc: 'A gateway polls instead of sleeping for clients that ask again within so many microseconds, and three times as long for the disk. That shortens round trips and costs processor time. 0: never.',
  },
  'gateways.amqp.workers': {
    type: 'integer',
    default: 1,
    min: 1,
    max: 64,
    derived: 'half of the cores, [at most 16](../operate/tuning.md#threads)',
    doc: 'Threads that serve AMQP connections. Only Linux allows several. In a cluster they are processes, and at most two by default.',
  },
  'gateways.amqp.isolation': {
    type: 'enum',
    values: ['thread', 'process'],
    default: 'thread',
    doc: 'Run the gateway of AMQP in threads of the broker, or as a process of its own.',
  },
  'gateways.mqtt.workers': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 64,
    derived: '0 on up to 4 cores or with little memory, else 1',
    doc: 'Threads that serve MQTT. With 0, it shares one thread with the other protocols that have 0.',
  },
  'gateways.mqtt.isolation': {
    type: 'enum',
    values: ['thread', 'process'],
    default: 'thread',
    doc: 'Run the gateway of MQTT in threads of the broker, or as a process of its own.',
  },
  'gateways.stomp.workers': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 64,
    derived: '0 on up to 4 cores or with little memory, else 1',
    doc: 'Threads that serve STOMP. With 0, it shares one thread with the other protocols that have 0.',
  },
  'gateways.stomp.isolation': {
    type: 'enum',
    values: ['thread', 'process'],
    default: 'thread',
    doc: 'Run the gateway of STOMP in threads of the broker, or as a process of its own.',
  },
  'gateways.stream.workers': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 64,
    derived: '0 on up to 4 cores or with little memory, else 1',
    doc: 'Threads that serve the stream protocol. With 0, it shares one thread with the other protocols that have 0.',
  },
  'gateways.stream.isolation': {
    type: 'enum',
    values: ['thread', 'process'],
    default: 'thread',
    doc: 'Run the gateway of the stream protocol in threads of the broker, or as a process of its own.',
  },
  'gateways.shared.isolation': {
    type: 'enum',
    values: ['thread', 'process'],
    default: 'thread',
    doc: 'The same for the protocols that share a thread.',
  },
  queue_memory_budget: {
    type: 'bytes',
    default: 67108864,
    min: 0,
    max: 1099511627776,
    doc: 'How many bytes of messages a durable queue keeps in memory when they are on disk too.',
  },
  data_dir: {
    type: 'string',
    default: '',
    derived:
      '`~/.local/state/warren`, or [what the system expects](../operate/configuration.md#the-data-directory)',
    doc: 'Folder for everything that is kept on disk.',
  },
} as const

/** The table, with literal types. */
export const settings: typeof ownSettings &
  typeof securitySettings &
  typeof webTlsSettings &
  typeof websocketSettings &
  typeof vhostSettings &
  typeof clusterSettings &
  typeof standbySettings &
  typeof eventSettings &
  typeof logSettings &
  typeof loginSettings &
  typeof definitionsSettings &
  typeof stompSettings &
  typeof mqttSettings &
  typeof httpSettings &
  typeof interceptorSettings &
  typeof linkSettings &
  typeof linkTlsSettings &
  typeof streamSettings = {
  ...ownSettings,
  ...securitySettings,
  ...webTlsSettings,
  ...websocketSettings,
  ...vhostSettings,
  ...clusterSettings,
  ...standbySettings,
  ...eventSettings,
  ...logSettings,
  ...loginSettings,
  ...definitionsSettings,
  ...stompSettings,
  ...mqttSettings,
  ...httpSettings,
  ...interceptorSettings,
  ...linkSettings,
  ...linkTlsSettings,
  ...streamSettings,
}

/** A key of the configuration. */
export type ConfigKey = keyof typeof settings

/**
 * The configuration in effect: each setting's value by its key. It is plain data, so that threads
 * can get it.
 */
export type Config = { readonly [K in ConfigKey]: SettingValue<(typeof settings)[K]> }

/**
 * The same table for code that goes through all rows. Its type makes the compiler check each of
 * them.
 */
export const settingTable: SettingTable = settings
