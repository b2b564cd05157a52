// Settings for definitions that are imported at every start, a part of the table in schema.ts.

/** The rows, with literal types. */
export const definitionsSettings = {
  load_definitions: {
    type: 'string',
    default: '',
    aliases: ['definitions.local.path', 'management.load_definitions'],
    doc: 'Definitions file, or folder of such files, that is imported at every start, before clients are let in. A new node then gets its first user and virtual host from there.',
  },
  'definitions.https.url': {
    type: 'string',
    default: '',
    doc: 'The same from a web server.',
  },
  'definitions.import_backend': {
    type: 'enum',
    values: ['local_filesystem', 'local', 'https', 'http'],
    default: 'local_filesystem',
    doc: 'Needed by RabbitMQ alone: Warren imports from each place that is set.',
  },
  'definitions.skip_if_unchanged': {
    type: 'boolean',
    default: false,
    doc: 'Import them only if they are others than at the last import.',
  },
  'definitions.tls.verify': {
    type: 'enum',
    values: ['verify_peer', 'verify_none'],
    default: 'verify_peer',
    doc: 'Whether the certificate of the server is verified.',
  },
  'definitions.tls.cacertfile': {
    type: 'string',
    default: '',
    doc: 'PEM file with the authorities that may have signed it; unset: those that Node.js knows.',
  },
  'definitions.tls.certfile': {
    type: 'string',
    default: '',
    doc: 'PEM file with the client certificate for that server.',
  },
  'definitions.tls.keyfile': {
    type: 'string',
    default: '',
    doc: "PEM file with that certificate's private key.",
  },
  'definitions.tls.password': {
    type: 'string',
    default: '',
    secret: true,
    doc: 'Passphrase of that key.',
  },
} as const

/** Whether definitions are imported at the start. */
export function loadsDefinitions(config: {
  readonly load_definitions: string
  readonly 'definitions.https.url': string
}): boolean {
  return config.load_definitions !== '' || config['definitions.https.url'] !== ''
}
