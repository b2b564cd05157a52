// Tells those who look at queues that their messages may be on another broker.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { useLive } from '../../api/live.ts'
import { link } from '../../app/router.ts'
import { visible } from '../../parts/name.tsx'

const outboxName = 'amq.migration'

interface Props {
  /** Empty: all. */
  readonly vhost: string
  readonly queue?: string
}

export function MigrationNotice({ queue, vhost }: Props): VNode | null {
  const { data = [] } = useLive<readonly { name: string; migrating?: boolean }[]>(
    'vhosts?columns=name,migrating',
    30,
  )
  const names = data
    .filter(({ migrating, name }) => migrating && (vhost === '' || name === vhost))
    .map(({ name }) => name)
  if (names.length === 0) return null
  const where = names.length > 3 ? `${names.length} virtual hosts` : visible(names.join(', '))
  const outbox =
    'holds what is published here until the old broker has routed it, and goes when the migration ends.'
  return (
    <p class="notice migration-notice">
      A migration is under way in {where}.{' '}
      {queue === outboxName
        ? `This queue ${outbox}`
        : 'Messages wait on the old broker until a consumer here asks for them.'}
      {queue === undefined && ` The queue ${outboxName} ${outbox}`}{' '}
      {may('administrator') && <a href={link('migration')}>Show the migration</a>}
    </p>
  )
}
