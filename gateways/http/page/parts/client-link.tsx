// Links to connections and channels. They are called as their client calls the connection, or else by the
// address of the client alone: that of the broker is the same for most.

import type { VNode } from 'preact'
import { link } from '../app/router.ts'
import { Name } from './name.tsx'

interface Props {
  readonly to: 'connections' | 'channels'
  /** `127.0.0.1:50000 -> 127.0.0.1:5672`, and the number of a channel: ` (1)`. */
  readonly name: string
  /** The `user_provided_name` of the connection. */
  readonly givenName?: string | undefined
}

export function ClientLink({ givenName, name, to }: Props): VNode {
  const text = clientName(name, givenName)
  // A shovel or a federation link of this node has no socket, and so no page.
  if (!name.includes(' -> ')) return <Name text={text} />
  return (
    <a href={link(to, name)} title={name}>
      <Name text={text} />
    </a>
  )
}

export function clientName(name: string, givenName?: string): string {
  return name.replace(/^(\S+) -> \S+/, (_, address) => givenName || address)
}
