// Settings for STOMP, a part of the table in schema.ts.

/** The rows, with literal types. */
export const stompSettings = {
  'stomp.listeners.tcp': {
    type: 'listeners',
    default: [{ name: 'default', host: '', port: 61613 }],
    doc: 'Where STOMP is served.',
  },
  'stomp.listeners.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where STOMP over TLS is served, usually on 61614.',
  },
  'stomp.proxy_protocol': {
    type: 'boolean',
    default: false,
    doc: 'Connections of STOMP begin with a PROXY protocol header.',
  },
  'web_stomp.tcp': {
    type: 'listeners',
    default: [{ name: 'port', host: '', port: 15674 }],
    doc: 'Where STOMP (and AMQP 0-9-1, sub-protocol `amqp`) is served to browsers over WebSocket; `web_stomp.tcp.port = 15674` in RabbitMQ.',
  },
  'web_stomp.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where STOMP is served to browsers over WebSocket with TLS, usually on 15673.',
  },
  'web_stomp.tcp.ip': {
    type: 'string',
    default: '',
    doc: 'Address for the ports of `web_stomp.tcp` that are given without one.',
  },
  'web_stomp.ws_path': {
    type: 'string',
    default: '/ws',
    doc: 'Path of the WebSocket URL.',
  },
  'web_stomp.ws_opts.max_frame_size': {
    type: 'bytes',
    default: 17825792,
    min: 1024,
    max: 536870912,
    doc: 'Largest WebSocket message that is taken.',
  },
  'web_stomp.ws_opts.idle_timeout': {
    type: 'duration',
    default: 60000,
    min: 0,
    max: 86400000,
    doc: 'A WebSocket that is silent this long, pings unanswered, is closed; 0: never.',
  },
  'web_stomp.proxy_protocol': {
    type: 'boolean',
    default: false,
    doc: 'Connections of `web_stomp` begin with a PROXY protocol header.',
  },
  'web_stomp.ws_frame': {
    type: 'enum',
    values: ['text', 'binary'],
    default: 'text',
    doc: 'Kind of WebSocket message that STOMP frames are sent in; `binary` for bodies that are no UTF-8.',
  },
  'web_stomp.use_http_auth': {
    type: 'boolean',
    default: false,
    doc: 'STOMP clients that give no login have that of the HTTP Basic authentication of their WebSocket request.',
  },
  'stomp.default_vhost': {
    type: 'string',
    default: '/',
    doc: 'Virtual host of STOMP clients that name none.',
  },
  'stomp.default_user': {
    type: 'string',
    default: 'guest',
    doc: 'User of STOMP clients that give no login; empty: they are refused.',
  },
  'stomp.default_pass': {
    type: 'string',
    default: 'guest',
    secret: true,
    doc: 'Password that goes with `stomp.default_user`.',
  },
  'stomp.implicit_connect': {
    type: 'boolean',
    default: false,
    doc: 'Log STOMP clients in as the default user when they send frames without CONNECT.',
  },
  'stomp.ssl_cert_login': {
    type: 'boolean',
    default: false,
    doc: 'STOMP clients that give no login are the user of their checked certificate.',
  },
  'stomp.default_topic_exchange': {
    type: 'string',
    default: 'amq.topic',
    doc: 'Exchange behind the STOMP destinations `/topic/...`.',
  },
  'stomp.default_nack_requeue': {
    type: 'boolean',
    default: true,
    doc: 'Whether a NACK without the header `requeue` puts the message back.',
  },
  'stomp.max_prefetch_count': {
    type: 'integer',
    default: 65535,
    min: 1,
    max: 65535,
    doc: 'Largest `prefetch-count` of a SUBSCRIBE.',
  },
  'stomp.trailing_lf': {
    type: 'boolean',
    default: true,
    doc: 'Send a line feed behind each STOMP frame.',
  },
  'stomp.hide_server_info': {
    type: 'boolean',
    default: false,
    doc: 'Leave the header `server` out of CONNECTED.',
  },
  'stomp.max_connections': {
    type: 'integer',
    default: 'infinity',
    min: 0,
    max: 1000000000,
    doc: 'STOMP connections to this node, those over WebSocket included.',
  },
  'stomp.login_timeout': {
    type: 'duration',
    default: 10000,
    min: 1,
    max: 3600000,
    doc: 'How long a STOMP client may take to log in.',
  },
  'stomp.max_frame_size': {
    type: 'bytes',
    default: 4194304,
    min: 1024,
    max: 268435456,
    doc: 'Largest STOMP frame; a larger one ends the connection.',
  },
  'stomp.max_frame_size_unauthenticated': {
    type: 'bytes',
    default: 65536,
    min: 1024,
    max: 16777216,
    doc: 'Largest STOMP frame before the login.',
  },
} as const
