// Ends a session when `login_session_timeout` has passed since its login.

import { logOut, session } from '../api/client.ts'

/** A timer for the whole time would stand still while the computer sleeps. */
const lookMs = 10_000

/** Returns a function that stops watching. */
export function watchSessionEnd(): () => void {
  const look = (): void => {
    const endsAt = session.peek()?.endsAt
    if (endsAt !== undefined && Date.now() >= endsAt)
      logOut('Your session has reached its time limit. Log in to go on where you were.')
  }
  look()
  const timer = setInterval(look, lookMs)
  return () => clearInterval(timer)
}
