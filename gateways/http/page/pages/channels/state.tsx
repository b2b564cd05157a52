// How a channel does, in a word.

import type { VNode } from 'preact'
import type { Channel } from '../../api/types.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'

export function ChannelState({ channel }: { readonly channel: Channel }): VNode {
  const [tone, text, title] = stateOf(channel)
  return (
    <Badge tone={tone} title={title}>
      {text}
    </Badge>
  )
}

function stateOf(channel: Channel): readonly [tone: Tone, text: string, title: string] {
  if (channel.condition === 'flow') {
    return ['warning', 'flow', 'It publishes faster than the broker takes messages']
  }
  if (channel.condition === 'prefetch_full') {
    return channel.message_stats?.ack_details?.rate
      ? ['good', 'prefetch full', 'It has as many messages as it may have, and works on them']
      : [
          'warning',
          'prefetch full',
          'It has as many messages as it may have, and gets no more until it acknowledges some',
        ]
  }
  return ['good', 'running', 'Messages come and go']
}
