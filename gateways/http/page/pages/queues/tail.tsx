// The messages that come to a queue, as they come.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { useLive } from '../../api/live.ts'
import type { ReadMessage } from '../../api/types.ts'
import { MessageList } from '../../parts/message-list.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'

interface Tail {
  readonly items: readonly ReadMessage[]
  readonly next: number
}

export function LiveTail({
  path,
  vhost,
}: {
  readonly path: string
  readonly vhost: string
}): VNode {
  const [held, setHeld] = useState<Tail>()
  const { data, error } = useLive<Tail>(held === undefined ? `${path}/tail` : undefined, 1)
  const tail = held ?? data
  if (tail === undefined) return <ErrorNotice error={error} />
  const { items, next } = tail
  return (
    <div class="tail">
      <ErrorNotice error={error} />
      <div class="message-tools">
        <p class="quiet">
          {items.length < next && `A sample: ${items.length} of `}
          {counted(next, 'message')}, the newest first. Consumers get them as before.
        </p>
        <button
          type="button"
          class="button"
          onClick={() => setHeld(held === undefined ? tail : undefined)}
        >
          {held === undefined ? 'Hold' : 'Continue'}
        </button>
      </div>
      {items.length === 0 ? (
        <EmptyState title="Waiting for the next message." />
      ) : (
        <MessageList messages={[...items].reverse()} vhost={vhost} />
      )}
    </div>
  )
}
