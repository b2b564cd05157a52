// Logs in with the token that a portal has sent along, or that a proxy adds to each request.

import type { User } from './client.ts'
import { loginMethods, logOut, request, session, setSession } from './client.ts'

/** The answer to `POST /login` leaves the token here. */
const storageKey = 'warren.arrival'

export async function arriveFromPortal(): Promise<void> {
  const token = sessionStorage.getItem(storageKey)
  sessionStorage.removeItem(storageKey)
  // A proxy is asked at each start, since somebody else may have logged in there meanwhile.
  if (token === null && (session.value?.authorization || !(await loginMethods()).has_token)) return
  logOut()
  const authorization = token === null ? '' : `Bearer ${token}`
  try {
    const user = await request<User>('GET', 'whoami', undefined, undefined, { authorization })
    setSession({ user, authorization })
  } catch (error) {
    logOut(`The single sign-on has failed. ${(error as Error).message}`)
  }
}
