// Settings for shovels and federation, a part of the table in schema.ts.

/** The TLS options of links that speak AMQP 0-9-1, and of those that speak 1.0. */
export const linkTlsGroups = ['amqp_client.ssl_options', 'amqp10_client.ssl_options'] as const
export type LinkTlsGroup = (typeof linkTlsGroups)[number]

const tlsOptions = {
  verify: {
    type: 'enum',
    values: ['verify_peer', 'verify_none'],
    default: 'verify_peer',
    doc: 'Whether links verify the certificate of the server. A URI can override each of [these options](../messaging/shovels.md#tls) but `versions`.',
  },
  cacertfile: {
    type: 'string',
    default: '',
    doc: 'PEM file with the authorities that may have signed it; unset: those that Node.js knows.',
  },
  certfile: { type: 'string', default: '', doc: 'PEM file with the client certificate of links.' },
  keyfile: { type: 'string', default: '', doc: "PEM file with that certificate's private key." },
  password: { type: 'string', secret: true, default: '', doc: 'Passphrase of that key.' },
  sni: {
    type: 'string',
    default: '',
    doc: 'Host name that is asked for, and that the certificate must have; `none` asks for none. With AMQP 0-9-1, it counts only for URIs with an IP address.',
  },
  versions: {
    type: 'list',
    values: ['tlsv1.3', 'tlsv1.2'],
    default: ['tlsv1.3', 'tlsv1.2'],
    doc: 'TLS versions that are offered.',
  },
} as const

type LinkTlsSettings = {
  readonly [Option in keyof typeof tlsOptions as `${LinkTlsGroup}.${Option}`]: (typeof tlsOptions)[Option]
}

export const linkTlsSettings: LinkTlsSettings = Object.fromEntries(
  linkTlsGroups.flatMap((group) =>
    Object.entries(tlsOptions).map(([option, row]) => [`${group}.${option}`, row]),
  ),
) as LinkTlsSettings

/** The rows, with literal types. */
export const linkSettings = {
  'shovel.static': {
    type: 'records',
    default: [],
    fields: {
      src_uri: { type: 'string', default: '', secret: true, doc: 'URIs, separated by spaces' },
      src_queue: { type: 'string', default: '', doc: 'the queue to consume from' },
      dest_uri: { type: 'string', default: '', secret: true, doc: 'URIs, separated by spaces' },
      dest_queue: { type: 'string', default: '', doc: 'the queue to publish to' },
      definition: {
        type: 'string',
        default: '',
        secret: true,
        doc: 'any other keys of a dynamic shovel, as a JSON object',
      },
    },
    doc: 'Static shovels, called NAME. They run as long as the node does.',
  },
  'shovel.topology.predeclared': {
    type: 'boolean',
    default: false,
    doc: 'Whether shovels wait for missing queues instead of declaring them, unless their definition says otherwise.',
  },
} as const
