// What policies can set: the help of the form, and what each setting is for.

export type Target = 'classic' | 'quorum' | 'stream' | 'exchange'

export interface Setting {
  readonly key: string
  readonly group: string
  /** A whole sentence. */
  readonly help: string
  /** `textOrEmpty`: an empty text has a meaning. */
  readonly type: 'number' | 'text' | 'textOrEmpty' | 'yes' | readonly string[]
  /** The setting is offered for these. */
  readonly targets: readonly Target[]
  readonly isForOperators: boolean
}

const queues = ['classic', 'quorum', 'stream'] as const
const noStreams = ['classic', 'quorum'] as const
const all = [...queues, 'exchange'] as const

export const settings: readonly Setting[] = [
  ...group('Length', [
    ['max-length', 'number', noStreams, 'Holds at most so many ready messages.'],
    ['max-length-bytes', 'number', queues, 'Holds at most so many bytes of messages.'],
    [
      'overflow',
      ['drop-head', 'reject-publish', 'reject-publish-dlx'],
      noStreams,
      'What happens when it is full: the oldest message goes, or new ones are refused.',
    ],
    ['max-publish-rate', 'number', queues, 'Takes at most so many messages per second.'],
  ]),
  ...group('Time', [
    ['message-ttl', 'number', noStreams, 'Messages expire after so many milliseconds.'],
    ['expires', 'number', noStreams, 'A queue that nobody uses is deleted after so many ms.'],
    ['consumer-timeout', 'number', queues, 'Consumers have so many milliseconds to acknowledge.'],
  ]),
  ...group(
    'Dead letters',
    [
      [
        'dead-letter-exchange',
        'textOrEmpty',
        noStreams,
        'Where rejected and expired messages go. Empty: to the queue that their key names.',
      ],
      [
        'dead-letter-routing-key',
        'textOrEmpty',
        noStreams,
        'The key that they go with, not their own.',
      ],
      [
        'dead-letter-strategy',
        ['at-most-once', 'at-least-once'],
        ['quorum'],
        'Whether a message stays until its dead letter has arrived.',
      ],
    ],
    false,
  ),
  ...group('Deliveries', [
    ['delivery-limit', 'number', ['quorum'], 'After so many failed deliveries, a message goes.'],
    [
      'delivery-limit-counts',
      ['all', 'failed'],
      ['quorum'],
      'Whether a nack counts too. Otherwise it does with a limit and a dead-letter exchange.',
    ],
    [
      'delayed-retry-type',
      ['all', 'failed', 'returned', 'disabled'],
      queues,
      'Which messages wait before they are delivered again.',
    ],
    ['delayed-retry-min', 'number', queues, 'How long they wait at first, in milliseconds.'],
    ['delayed-retry-max', 'number', queues, 'How long they wait at most, in milliseconds.'],
  ]),
  ...group(
    'Streams',
    [
      ['max-age', 'text', ['stream'], 'Keeps messages for so long: 7D, 12h, 30m.'],
      ['stream-max-segment-size-bytes', 'number', ['stream'], 'The size of the files on disk.'],
    ],
    false,
  ),
  ...group(
    'Exchanges',
    [['alternate-exchange', 'text', all, 'Where messages go that no binding takes.']],
    false,
  ),
  ...group(
    'Federation',
    [
      [
        'federation-upstream-set',
        'text',
        all,
        'Gets messages from this set of upstreams, or from all.',
      ],
      ['federation-upstream', 'text', all, 'Gets messages from this upstream.'],
    ],
    false,
  ),
  ...group(
    'Duplicates',
    [
      ['message-deduplication', 'yes', all, 'Messages with a deduplication header pass once.'],
      ['cache-size', 'number', all, 'So many headers are remembered.'],
      ['cache-ttl', 'number', all, 'They are remembered for so many milliseconds.'],
    ],
    false,
  ),
]

type Row = readonly [key: string, type: Setting['type'], targets: readonly Target[], help: string]

function group(name: string, rows: readonly Row[], isForOperators = true): Setting[] {
  return rows.map(([key, type, targets, help]) => ({
    key,
    group: name,
    help,
    type,
    targets,
    isForOperators,
  }))
}

/** What `apply-to` stands for. */
export const applyTo: Readonly<Record<string, { text: string; targets: readonly Target[] }>> = {
  all: { text: 'Queues and exchanges', targets: all },
  queues: { text: 'All queues and streams', targets: queues },
  classic_queues: { text: 'Classic queues', targets: ['classic'] },
  quorum_queues: { text: 'Quorum queues', targets: ['quorum'] },
  streams: { text: 'Streams', targets: ['stream'] },
  exchanges: { text: 'Exchanges', targets: ['exchange'] },
}
