// A migration that is under way runs as one link.

import { isUnderWay, migrationOf, migrationTag } from '../../../shared/links/migration.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { Move } from './move.ts'

export function migrationPlanner(host: LinkHost): LinkPlanner {
  let move: Move | undefined
  return {
    *plans(topology) {
      const state = migrationOf(topology.globalParameters)
      if (!isUnderWay(state)) {
        move = undefined
        return
      }
      yield {
        kind: 'migration',
        vhost: undefined,
        title: `${migrationTag} from ${new URL(state.url).origin}`,
        identity: { started_at: state.startedAt },
        // The phases change within one link, so that no connection is closed for them.
        definition: undefined,
        createTask: () => {
          move = new Move(host, topology, state)
          return move
        },
      }
    },
    onChange(change) {
      move?.onChange(change)
      return false
    },
  }
}
