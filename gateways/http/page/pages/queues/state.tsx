// How a queue does, in a word, and what is special about it.

import type { VNode } from 'preact'
import type { Queue } from '../../api/types.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { visible } from '../../parts/name.tsx'

type Facts = Pick<Queue, 'state' | 'consumers' | 'messages_ready' | 'type'>

export function QueueState({ queue }: { readonly queue: Facts }): VNode {
  const { text, title, tone } = stateOf(queue)
  return (
    <Badge tone={tone} title={title}>
      {text}
    </Badge>
  )
}

function stateOf({ consumers, messages_ready: ready = 0, state, type }: Facts): {
  readonly text: string
  readonly tone: Tone
  readonly title?: string
} {
  if (state === 'paused') {
    return {
      text: 'paused',
      tone: 'warning',
      title: 'Takes messages, and gives none until resumed',
    }
  }
  // A stream keeps its messages whoever reads them.
  if (ready > 0 && consumers === 0 && type !== 'stream') {
    return {
      text: 'no consumer',
      tone: 'warning',
      title: 'Messages wait, and nobody consumes them',
    }
  }
  return { text: 'running', tone: 'good' }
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
