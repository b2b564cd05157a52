// Gathers the ids that the files of all shards and the key-value store name (see core/shard/registry/id-renewal.ts).

import { forAll } from '../../../shared/countdown.ts'
import type { ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Recovery } from './recovery.ts'
import type { VhostRows } from './vhost-rows.ts'

type OnIds = (ids: readonly number[] | undefined) => void

/** The answer is undefined if any of them cannot tell. */
export function surveyIds(
  state: ShardState,
  requests: ShardRequests,
  recovery: Recovery,
  vhostRows: VhostRows | undefined,
  done: OnIds,
): void {
  const sources: ((onIds: OnIds) => void)[] = [(onIds) => recovery.tellStoredIds(onIds)]
  if (vhostRows !== undefined) sources.push((onIds) => vhostRows.tellVhosts(onIds))
  for (const peer of state.peers) {
    if (peer !== undefined)
      sources.push((onIds) => requests.ask(peer, { peer: 'storedIds' }, ({ ids }) => onIds(ids)))
  }
  let all: readonly number[] | undefined = []
  const ask = (source: (onIds: OnIds) => void, answered: () => void): void =>
    source((ids) => {
      all = ids === undefined ? undefined : all?.concat(ids)
      answered()
    })
  forAll(sources, ask, () => done(all))
}
