// Settings of the stream protocol, a part of the table in schema.ts.

/** The rows, with literal types. */
export const streamSettings = {
  'stream.frame_max': {
    type: 'integer',
    default: 1048576,
    min: 8192,
    max: 16777216,
    unit: 'bytes',
    doc: 'Largest frame of the stream protocol that is taken from a client.',
  },
  'stream.initial_frame_max': {
    type: 'integer',
    default: 8192,
    min: 1024,
    max: 1048576,
    unit: 'bytes',
    doc: 'Largest frame of the stream protocol before the client has logged in and opened a virtual host.',
  },
  'stream.heartbeat': {
    type: 'integer',
    default: 60,
    min: 0,
    max: 65535,
    unit: 's',
    doc: 'Heartbeat interval proposed to stream clients; 0 proposes none.',
  },
  'stream.initial_credits': {
    type: 'integer',
    default: 50000,
    min: 1,
    max: 10000000,
    doc: 'Messages of a stream client that may be unconfirmed before it is no longer read.',
  },
  'stream.credits_required_for_unblocking': {
    type: 'integer',
    default: 12500,
    min: 1,
    max: 10000000,
    doc: 'A client that is no longer read for `stream.initial_credits` is read again when fewer of its messages are unconfirmed.',
  },
  'stream.advertised_host': {
    type: 'string',
    default: '',
    doc: 'Host that stream clients are told to connect to; empty: the address that they came to.',
  },
  'stream.advertised_port': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 65535,
    doc: 'Port that stream clients are told to connect to; 0: the one that they came to.',
  },
  'stream.advertised_tls_host': {
    type: 'string',
    default: '',
    doc: 'As `stream.advertised_host`, for clients that came over TLS.',
  },
  'stream.advertised_tls_port': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 65535,
    doc: 'As `stream.advertised_port`, for clients that came over TLS.',
  },
  'stream.max_super_stream_partitions': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 100000,
    doc: 'Largest number of partitions of a super stream.',
  },
  'stream.max_uncompressed_sub_entry_batch_size': {
    type: 'integer',
    default: 67108864,
    min: 1,
    max: 1073741824,
    unit: 'bytes',
    doc: 'Largest size of a batch of a stream client when it is unpacked.',
  },
  'stream.max_tracked_names': {
    type: 'integer',
    default: 100_000,
    min: 2000,
    max: 5_000_000,
    doc: 'Largest number of stored offsets in a stream. Until a restart, it also remembers so many publishers.',
  },
} as const
