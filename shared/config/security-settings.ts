// Settings that harden a node: TLS, limits for addresses, and the audit log.

export const securitySettings = {
  ssl_handshake_timeout: {
    type: 'duration',
    default: 5000,
    min: 1,
    max: 3600000,
    doc: 'How long the TLS handshake may take.',
  },
  'ssl_options.cacertfile': {
    type: 'string',
    default: '',
    doc: 'PEM file with the authorities that may sign client certificates.',
  },
  'ssl_options.certfile': {
    type: 'string',
    default: '',
    doc: "PEM file with the server's certificate, intermediate ones after it.",
  },
  'ssl_options.keyfile': {
    type: 'string',
    default: '',
    doc: "PEM file with the certificate's private key.",
  },
  'ssl_options.password': {
    type: 'string',
    default: '',
    secret: true,
    doc: 'Passphrase of an encrypted private key.',
  },
  'ssl_options.verify': {
    type: 'enum',
    values: ['verify_none', 'verify_peer'],
    default: 'verify_none',
    doc: 'Whether a client certificate is asked for and checked.',
  },
  'ssl_options.fail_if_no_peer_cert': {
    type: 'boolean',
    default: false,
    derived: '`true` with `verify_peer`',
    doc: 'With `verify_peer`: refuse clients that present no certificate.',
  },
  'ssl_options.versions': {
    type: 'list',
    values: ['tlsv1.3', 'tlsv1.2'],
    default: ['tlsv1.3', 'tlsv1.2'],
    doc: 'TLS versions that are offered.',
  },
  'ssl_options.sni_hosts': {
    type: 'records',
    default: [],
    fields: {
      certfile: { type: 'string', default: '', doc: 'PEM file with the certificate' },
      keyfile: { type: 'string', default: '', doc: 'PEM file with its key' },
      password: { type: 'string', default: '', secret: true, doc: 'passphrase of the key' },
    },
    doc: 'Further certificates. A client gets the first one that is valid for the host name it asks for (SNI), else `ssl_options.certfile`. NAME is only a label.',
  },
  'ssl_options.crlfile': {
    type: 'string',
    default: '',
    doc: 'PEM file with certificate revocation lists, one for every authority in the chains of clients. Needs `verify_peer`.',
  },
  'ssl_options.ocsp_staple_file': {
    type: 'string',
    default: '',
    doc: 'DER file with an OCSP response for `ssl_options.certfile`, which is sent to clients that ask for it.',
  },
  'ssl_options.ciphers': {
    type: 'list',
    default: [],
    doc: 'Cipher suites by their OpenSSL names, the preferred one first. Without any, those of Node.js are offered.',
  },
  'ssl_options.supported_groups': {
    type: 'list',
    default: [],
    doc: "Groups for the key exchange by their OpenSSL names, the preferred one first. Without any, these are X25519MLKEM768 (if Node.js has it), X25519, P-256, P-384 and P-521. `auto` alone leaves the choice to OpenSSL's configuration.",
  },
  'ssl_options.max_handshake_size': {
    type: 'bytes',
    default: 16384,
    min: 2048,
    max: 262144,
    doc: 'How much a client may send in its first message. With `verify_peer`, or if it is asked for a second hello, this is for its whole handshake. The more that is, the longer a stranger can hold up other clients.',
  },
  'ssl_options.allow_plain_ports': {
    type: 'list',
    default: [],
    doc: 'Ports of TLS listeners that also serve clients without TLS, for the time of a migration.',
  },
  max_connections_per_address: {
    type: 'integer',
    default: 'infinity',
    min: 1,
    max: 1000000000,
    doc: 'Sockets that one address (for IPv6, one /64 network) may have open on each listener, logged in or not.',
  },
  allowed_addresses: {
    type: 'map',
    default: [],
    doc: 'Where the user NAME may log in from: addresses and ranges, as `10.0.0.0/8, fd00::/8`. Other users may come from anywhere.',
  },
  'login_throttle.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether logins are refused for a while after too many different wrong passwords.',
  },
  'login_throttle.period': {
    type: 'duration',
    default: 60000,
    min: 1000,
    max: 86400000,
    doc: 'The time for which the three limits of `login_throttle` hold.',
  },
  'login_throttle.per_address_and_user': {
    type: 'integer',
    default: 10,
    min: 1,
    max: 1000000,
    doc: 'Wrong passwords in a period from one address for one user.',
  },
  'login_throttle.per_address': {
    type: 'integer',
    default: 100,
    min: 1,
    max: 1000000,
    doc: 'Wrong passwords in a period from one address for all users.',
  },
  'login_throttle.per_user': {
    type: 'integer',
    default: 100,
    min: 1,
    max: 1000000,
    doc: 'Wrong passwords in a period from all addresses for one user.',
  },
  'login_throttle.exempt': {
    type: 'list',
    default: ['127.0.0.1', '::1'],
    doc: 'Addresses or ranges, as `10.0.0.0/8`, that are never throttled. `login_throttle.exempt = none` throttles this machine too.',
  },
  'management.show_secrets': {
    type: 'enum',
    values: ['by_name', 'always', 'never'],
    default: 'by_name',
    doc: 'When `/api/parameters` shows passwords and keys: if one parameter is asked for by its name, also in lists as RabbitMQ does, or never. Exports of definitions have them in any case.',
  },
  'links.allowed_addresses': {
    type: 'list',
    default: [],
    doc: 'Addresses or ranges, as `10.0.0.0/8`, that shovels, federation, bridges and webhooks may connect to. Without it they reach all but the metadata services of clouds, and only administrators may define webhooks.',
  },
  'log.audit.file': {
    type: 'string',
    default: '',
    doc: 'File to which logins, changes and refusals are appended as JSON lines. SIGHUP opens it again.',
  },
  core_dumps: {
    type: 'boolean',
    default: false,
    doc: 'Whether core dumps may contain the memory of the broker, with its keys, passwords and messages. Linux only.',
  },
} as const
