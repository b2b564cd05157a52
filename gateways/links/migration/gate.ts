// A destination that a message may enter only when something has been done for it.

import type { Attempt } from '../runtime/attempt.ts'
import type { Destination, DestinationEvents } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'

/** Gives what the message has to wait for, after so many were `sent`. It is asked again afterwards, so a change that it makes has to bear repeating. */
export type Admit = (message: LinkMessage, sent: number) => Promise<unknown> | undefined

export function gated(attempt: Attempt, destination: Destination, admit: Admit): Destination {
  let events: DestinationEvents | undefined
  let isWaiting = false
  let sent = 0
  return {
    start: (given) => {
      events = given
      destination.start(given)
    },
    isBlocked: () => destination.isBlocked(),
    send: (message) => {
      if (isWaiting) return false
      const work = admit(message, sent)
      if (work === undefined) {
        const isSent = destination.send(message)
        if (isSent) sent++
        return isSent
      }
      isWaiting = true
      work.then(
        () => {
          isWaiting = false
          events?.onReady()
        },
        (error: unknown) => attempt.fail(error),
      )
      return false
    },
  }
}
