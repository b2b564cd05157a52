// A migration as the API shows it, with the words that the command line and the page have in common.

import type {
  Migration,
  MigrationPhase,
  MigrationProgress,
} from '../../../shared/links/migration.ts'
import type { LinkStatus } from '../../../shared/links/status.ts'
import { migrationProblems } from '../../../shared/links/status.ts'
import type { Json } from '../lists/list.ts'
import { count } from '../problems/words.ts'
import { shownAddress } from './address.ts'
import type { Client } from './clients.ts'

export interface Clients {
  /** Undefined: the old broker has not answered. */
  readonly there: readonly Client[] | undefined
  readonly here: readonly Client[]
}

const descriptions: Readonly<Record<MigrationPhase, string>> = {
  joined: 'The brokers are joined: a message reaches its consumer on either of them.',
  finishing: 'The messages that wait on the old broker are coming over.',
  closing: 'The old broker gets nothing more, and its last messages are coming over.',
  releasing: 'What was published meanwhile is going into the queues here.',
  switching: 'This broker is taking over the routing.',
  checking: 'This broker routes now, and makes sure that the old one is empty.',
  finished: 'The migration is finished.',
  undoing: 'The messages here are going back to the old broker.',
  undone: 'The migration is undone: the old broker is on its own again.',
}

const listedMax = 100

export function renderStatus(
  state: Migration | undefined,
  link?: LinkStatus,
  clients?: Clients,
): Json {
  if (state === undefined) {
    return {
      phase: 'none',
      description: 'No migration has been started.',
      next_step: 'See what would move: warren migrate plan --from http://user@host:15672',
    }
  }
  const progress = link?.fields as MigrationProgress | undefined
  // The link is ahead of what is stored, but an end counts only with its result.
  const phase =
    progress === undefined || ['finished', 'undone'].includes(progress.phase)
      ? state.phase
      : progress.phase
  const { counts = [] } = state
  const isAbandoned = state.isAbandoned === true
  const problems = link === undefined ? [] : migrationProblems(link)
  const waitsFor = progress?.waitsFor ?? []
  return {
    phase,
    description:
      isAbandoned && phase === 'finished'
        ? 'The migration has ended without the old broker.'
        : descriptions[phase],
    next_step: nextStep({ ...state, phase }, { problems, waitsFor }, clients?.there),
    from: shownAddress(state.url),
    product: state.product,
    vhosts: state.vhosts,
    started_at: state.startedAt,
    ended_at: state.endedAt,
    forced: state.isForced,
    abandoned: isAbandoned,
    counts: counts.map((each) => ({ ...each, there: each.there ?? null })),
    waits_for: waitsFor,
    problems,
    ...(clients && {
      clients_there: clients.there === undefined ? null : renderClients(clients.there),
      clients_here: renderClients(clients.here),
    }),
  }
}

function renderClients(clients: readonly Client[]): Json {
  return { count: clients.length, items: clients.slice(0, listedMax) }
}

function nextStep(
  { counts = [], isAbandoned, isForced, phase }: Migration,
  { problems, waitsFor }: Pick<MigrationProgress, 'problems' | 'waitsFor'>,
  there: Clients['there'],
): string {
  const sum = (side: 'here' | 'there'): number =>
    counts.reduce((all, each) => all + (each[side] ?? 0), 0)
  if (phase === 'undone') {
    return isForced && sum('here') > 0
      ? `This broker still has ${count(sum('here'), 'message')}. Start and undo again to give back the rest.`
      : 'Nothing is left to do. The definitions that were copied stay here.'
  }
  if (phase === 'finished') {
    if (isAbandoned === true)
      return 'The messages, shovels and upstreams of the old broker have not moved. If it comes back, start again to fetch them.'
    const left = sum('there')
    return left === 0
      ? 'Stop the old broker, unless other vhosts or what could not move keep it in use.'
      : `The old broker still has ${count(left, 'message')}. Start and finish again to fetch the rest.`
  }
  if (problems.length > 0)
    return 'Remove the cause; messages wait meanwhile. A new password is given by starting again, and finish --abandon does without an old broker that is gone for good.'
  const step = `warren migrate ${phase === 'undoing' ? 'undo' : 'finish'}`
  if (waitsFor.length > 0) return `Wait, or end without that: ${step} --force`
  if (phase !== 'joined') return `It goes on by itself. To follow it: ${step}`
  return there?.length === 0
    ? `No client is left on the old broker. Move the rest: ${step}`
    : `Point your applications at this broker, in any order. Then: ${step}`
}
