// The standby at another site is gone or far behind, or has replaced this broker.

import type { Replacement } from '../../../shared/standby.ts'
import { describeReplacement, replacedParameter } from '../../../shared/standby.ts'
import { nodeName } from '../node-name.ts'
import { standbyOf } from '../standby.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { duration } from './words.ts'

export async function findStandbyTrouble({ api, now }: Watch): Promise<Problem[]> {
  const object = { type: 'node', name: nodeName } as const
  const replacement = api.topology.globalParameters.get(replacedParameter) as
    | Replacement
    | undefined
  if (replacement !== undefined) {
    const { at } = replacement
    return [
      {
        code: 'replaced_by_standby',
        severity: 'critical',
        text: describeReplacement(replacement),
        object,
        since: at,
        remedy: {
          text: 'Send all clients to the promoted standby, and consume or shovel what only this broker has.',
        },
        // The text names queues of all vhosts.
        withoutDetails: { text: describeReplacement({ at }) },
      },
    ]
  }
  const standby = await standbyOf(api)
  const lagMsMax = api.settings['standby.lag_max']
  if (standby === undefined) return []
  const { isConnected, lagMs, silentMs } = standby
  // After a start of this node, a standby needs a moment to come back.
  if ((lagMs ?? (isConnected ? Number.POSITIVE_INFINITY : silentMs)) <= lagMsMax) return []
  const lag = lagMs === undefined ? 'has no complete copy yet' : `is ${duration(lagMs)} behind`
  return [
    {
      code: isConnected ? 'standby_behind' : 'standby_gone',
      severity: 'warning',
      text: `The standby ${isConnected ? lag : `has not been heard for ${duration(silentMs)}`}, so a loss of this site would cost what it lacks.`,
      object,
      since: now,
      remedy: { text: 'Run `warren standby status` on its machine, and read its log.' },
    },
  ]
}
