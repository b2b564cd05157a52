// Follows the tags of the user who is logged in, since an administrator can change them at any time.

import { useEffect } from 'preact/hooks'
import type { User } from './client.ts'
import { session, setSession } from './client.ts'
import { useLive } from './live.ts'

export function useCurrentTags(): void {
  const { data } = useLive<Pick<User, 'tags'>>('whoami?columns=tags')
  useEffect(() => {
    const known = session.peek()
    if (known === undefined || data === undefined) return
    if (String(data.tags) !== String(known.user.tags))
      setSession({ ...known, user: { ...known.user, tags: data.tags } })
  }, [data])
}
