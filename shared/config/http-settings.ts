// Settings of the HTTP API (`management.*`) and of the metrics for Prometheus.

const sockets = {
  type: 'integer',
  default: 'infinity',
  min: 1,
  max: 1000000000,
  doc: 'Sockets on each of these listeners. Further ones are closed.',
} as const

export const httpSettings = {
  'management.tcp': {
    type: 'listeners',
    default: [{ name: 'port', host: '', port: 15672 }],
    doc: 'Where the HTTP API is served; `management.tcp.port = 15672` in RabbitMQ. `none`: nowhere.',
  },
  'management.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where the HTTP API is served over TLS, usually on 15671.',
  },
  'management.tcp.ip': {
    type: 'string',
    default: '',
    doc: 'Address for the ports of `management.tcp` that are given without one. It is 127.0.0.1 if `management.ssl` has a listener and `management.tcp` is not set.',
  },
  'management.tcp.request_timeout': {
    type: 'duration',
    default: 10000,
    min: 100,
    max: 86400000,
    doc: 'How long a client may take to send the headers of a request. A whole request may take 30 times as long.',
  },
  'management.tcp.max_connections': sockets as typeof sockets,
  'management.ssl.max_connections': sockets as typeof sockets,
  'prometheus.tcp.max_connections': sockets as typeof sockets,
  'prometheus.ssl.max_connections': sockets as typeof sockets,
  'management.path_prefix': {
    type: 'string',
    default: '',
    doc: 'What all paths of the HTTP API begin with, as `/rabbit` behind a proxy.',
  },
  'management.http.max_body_size': {
    type: 'bytes',
    default: 10000000,
    min: 1024,
    max: 1073741824,
    doc: 'Largest body of a request to the HTTP API, definitions files included.',
  },
  'management.login_session_timeout': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 525600,
    unit: 'min',
    doc: 'A login to the management page ends after this time; 0: 8 hours.',
  },
  'management.credential_encryption_secret': {
    type: 'string',
    default: '',
    secret: true,
    doc: 'Any long text, from which the key for the tokens of `POST /api/login` is made. They then outlast a restart or a takeover, which the memory of logouts does not. Without it, the key is random.',
  },
  track_auth_attempt_source: {
    type: 'boolean',
    default: false,
    doc: 'Whether `GET /api/auth/attempts/NODE/source` shows the users and addresses that logins came from: the latest 1000.',
  },
  'management.check_policy_permissions': {
    type: 'boolean',
    default: true,
    doc: 'Whether a policymaker needs permissions for all that their policy can apply to and send messages to. Without the check, as in RabbitMQ, a policy lets them read any queue of the vhost.',
  },
  'management.restrictions.operator_policy_changes.disabled': {
    type: 'boolean',
    default: false,
    doc: 'Whether operator policies cannot be changed by the HTTP API.',
  },
  'management.hsts.policy': {
    type: 'string',
    default: '',
    doc: 'The header `Strict-Transport-Security`, such as `max-age=31536000`.',
  },
  'management.headers.referrer_policy': {
    type: 'string',
    default: '',
    doc: 'The header `Referrer-Policy` of all answers. Without it, the management page has `no-referrer`.',
  },
  'management.headers.frame_options': {
    type: 'enum',
    values: ['SAMEORIGIN', 'DENY'],
    default: 'SAMEORIGIN',
    doc: 'Who may show the management page in a frame: pages of the same origin, or none.',
  },
  'management.cors.allow_origins': {
    type: 'list',
    default: [],
    doc: 'Origins whose pages may use the HTTP API, as `https://ops.example`; `*`: any. Pages of other machines count as local for `loopback_users` only if they are listed by name.',
  },
  'management.cors.max_age': {
    type: 'integer',
    default: 1800,
    min: 0,
    max: 86400,
    unit: 's',
    doc: 'How long browsers may remember that they are allowed to.',
  },
  'prometheus.tcp': {
    type: 'listeners',
    default: [{ name: 'port', host: '', port: 15692 }],
    doc: 'Where Prometheus finds the metrics. `prometheus.tcp.port = 15692` opens them to other machines. `none`: nowhere.',
  },
  'prometheus.ssl': {
    type: 'listeners',
    default: [],
    doc: 'Where the metrics are served over TLS, usually on 15691.',
  },
  'prometheus.tcp.ip': {
    type: 'string',
    default: '',
    doc: 'Address for the ports of `prometheus.tcp` that are given without one. It is 127.0.0.1 unless `prometheus.tcp` is set, or there is no `prometheus.ssl` and the metrics need a login or are in the list of plugins.',
  },
  'prometheus.authentication.enabled': {
    type: 'boolean',
    default: false,
    doc: 'Whether the metrics need the login of a user with the tag `monitoring`.',
  },
  'prometheus.path': {
    type: 'string',
    default: '/metrics',
    doc: 'Path of the metrics.',
  },
  'prometheus.return_per_object_metrics': {
    type: 'boolean',
    default: false,
    doc: 'Whether `/metrics` itself has a row for each queue, channel and connection, as `/metrics/per-object` has.',
  },
} as const
