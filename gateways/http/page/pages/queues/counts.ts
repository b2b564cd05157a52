// What a dialog says about a queue, counted when it opens: what the page shows may be old. The act passes the mark
// of that count to the broker, which then keeps to those messages.

import { useEffect, useState } from 'preact/hooks'
import { RequestError, request } from '../../api/client.ts'
import { useAct } from '../../parts/form.tsx'

export interface QueueCounts {
  readonly mark: string
  readonly messages_ready: number
  readonly messages_unacknowledged: number
  readonly consumers: number
}

interface Counted {
  /** Undefined until the broker has answered. */
  readonly counts: QueueCounts | undefined
  readonly error: Error | undefined
  /** Runs an act. If it is refused since the queue has changed, the queue is counted again. */
  guard(act: () => Promise<unknown>): Promise<void>
}

/** From so many messages on, the name of their queue has to be typed before they are lost. */
const typedFrom = 1000

export function nameToType(name: string, lostMessages: number): string | undefined {
  return lostMessages >= typedFrom ? name : undefined
}

export function useCounts(path: string): Counted {
  const [counts, setCounts] = useState<QueueCounts>()
  const { error, run } = useAct()
  const count = async (): Promise<void> => setCounts(await request('GET', `${path}/mark`))
  useEffect(() => void run(count), [path])
  const guard: Counted['guard'] = async (act) => {
    try {
      await act()
    } catch (thrown) {
      if (!(thrown instanceof RequestError && thrown.status === 412)) throw thrown
      await count()
      throw new Error(`${thrown.message} The number above is new.`)
    }
  }
  return { counts, error, guard }
}
