// How a queue does, in a word, and what is special about it.

import type { VNode } from 'preact'
import type { Queue } from '../../api/types.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { visible } from '../../parts/name.tsx'

const conditions: Readonly<
  Record<Queue['condition'], readonly [tone: Tone, text: string, title?: string]>
> = {
  down: ['bad', 'down', 'Too few of the nodes that hold it are up'],
  no_consumer: ['warning', 'no consumer', 'Messages wait, and nobody consumes them'],
  paused: ['warning', 'paused', 'Takes messages, and gives none until resumed'],
  running: ['good', 'running'],
}

export function QueueState({ queue }: { readonly queue: Pick<Queue, 'condition'> }): VNode {
  const [tone, text, title] = conditions[queue.condition]
  return (
    <Badge tone={tone} title={title}>
      {text}
    </Badge>
  )
}

const abbreviations: Readonly<Record<string, string>> = {
  'x-message-ttl': 'TTL',
  'x-expires': 'Exp',
  'x-max-length': 'Lim',
  'x-max-length-bytes': 'Lim B',
  'x-overflow': 'Ovfl',
  'x-dead-letter-exchange': 'DLX',
  'x-dead-letter-routing-key': 'DLK',
  'x-max-priority': 'Pri',
  'x-single-active-consumer': 'SAC',
  'x-message-deduplication': 'Dedup',
  'x-max-age': 'Age',
}

type Features = Pick<Queue, 'arguments' | 'auto_delete' | 'durable' | 'exclusive' | 'policy'>

/** By the letters that RabbitMQ's page has for them. */
export function QueueFeatures({ queue }: { readonly queue: Features }): VNode {
  const { arguments: args, auto_delete: autoDelete, durable, exclusive, policy } = queue
  return (
    <span class="badges">
      {durable ? <Badge title="Durable: is there after a restart">D</Badge> : null}
      {autoDelete ? <Badge title="Auto-delete: goes with its last consumer">AD</Badge> : null}
      {exclusive ? <Badge title="Exclusive: belongs to one connection">Excl</Badge> : null}
      {Object.entries(args)
        .filter(([name]) => name in abbreviations)
        .map(([name, value]) => (
          <Badge key={name} title={`${name}: ${value}`}>
            {abbreviations[name]}
          </Badge>
        ))}
      {policy ? <Badge title={`Policy: ${policy}`}>{visible(policy)}</Badge> : null}
    </span>
  )
}
