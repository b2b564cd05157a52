// Settings for shovels, a part of the table in schema.ts.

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
