// All that is wrong now. It is looked for when somebody asks, and not again for the next few seconds.

import { outboxName } from '../../../shared/links/migration.ts'
import type { Api } from '../api.ts'
import { nodeName } from '../node-name.ts'
import { findAlarms } from './alarms.ts'
import {
  findExpiringCertificates,
  findExpiringRevocationLists,
  findUnusableTlsFiles,
} from './certificates.ts'
import {
  findAmbitiousQueues,
  findCrowdedZones,
  findLeaderlessGroups,
  findShortGroups,
} from './cluster-groups.ts'
import { findDifferingNodes, findUnfitNodes } from './cluster-nodes.ts'
import { findDeadLetterCircles } from './dead-letter-circles.ts'
import { findFillingDisk } from './disk-space.ts'
import { findDroppedDeadLetters, findDroppedDelayedMessages } from './dropped-messages.ts'
import { findEndlessRedeliveries } from './endless-redeliveries.ts'
import { findFailedLinks } from './failed-links.ts'
import { findFailingMigration } from './failing-migration.ts'
import { findFullQueues } from './full-queues.ts'
import { findGrowingQueues } from './growing-queues.ts'
import { findHeldPublishers } from './held-publishers.ts'
import { findOpenFiles } from './open-files.ts'
import { findPausedQueues } from './paused-queues.ts'
import type { Problem, ProblemKind, Severity } from './problem.ts'
import { findRefusingLimits } from './refusing-limits.ts'
import { findStandbyTrouble } from './standby.ts'
import { findStuckConsumers } from './stuck-consumers.ts'
import { findThrottledLogins } from './throttled-logins.ts'
import { findUnconsumedQueues } from './unconsumed-queues.ts'
import { findUnknownUpstreams } from './unknown-upstreams.ts'
import { findUnroutableMessages } from './unroutable-messages.ts'
import { Watch } from './watch.ts'

/** Of several with the same severity, the first kind comes first. */
const kinds: readonly ProblemKind[] = [
  findAlarms,
  findLeaderlessGroups,
  findUnfitNodes,
  findShortGroups,
  findStandbyTrouble,
  findFillingDisk,
  findExpiringCertificates,
  findExpiringRevocationLists,
  findUnusableTlsFiles,
  findDifferingNodes,
  findCrowdedZones,
  findAmbitiousQueues,
  findOpenFiles,
  findRefusingLimits,
  findFailedLinks,
  findFailingMigration,
  findUnknownUpstreams,
  findThrottledLogins,
  findDroppedDeadLetters,
  findDroppedDelayedMessages,
  findEndlessRedeliveries,
  findStuckConsumers,
  findFullQueues,
  findUnconsumedQueues,
  findGrowingQueues,
  findDeadLetterCircles,
  findPausedQueues,
  findUnroutableMessages,
  findHeldPublishers,
]

export const severities: readonly Severity[] = ['critical', 'warning', 'info']
const freshMs = 2000
/** Some kinds ask the shards or the other gateways. One that hangs must not hide all other problems. */
const answerMs = 5000

const ofApis = new WeakMap<Api, Problems>()

/** Those of a node, whoever asks for them. */
export function problemsOf(api: Api): Problems {
  const problems = ofApis.get(api) ?? new Problems(api)
  ofApis.set(api, problems)
  return problems
}

export class Problems {
  private readonly watch: Watch
  private found: Promise<readonly Problem[]> | undefined
  private foundAt: number

  constructor(api: Api) {
    this.watch = new Watch(api)
    this.found = undefined
    this.foundAt = 0
  }

  close(): void {
    this.watch.close()
  }

  /** Something was changed, perhaps to end a problem. So the next answer is not an earlier one. */
  forget(): void {
    this.found = undefined
  }

  /** The worst come first. */
  find(): Promise<readonly Problem[]> {
    const now = this.watch.api.host.now()
    if (this.found === undefined || now - this.foundAt >= freshMs) {
      this.foundAt = now
      this.found = this.look()
    }
    return this.found
  }

  private async look(): Promise<readonly Problem[]> {
    const { watch } = this
    watch.look()
    const since = watch.now
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<undefined>((resolve) => {
      timer = setTimeout(resolve, answerMs, undefined)
    })
    const lists = await Promise.all(kinds.map((find) => Promise.race([this.findKind(find), late])))
    clearTimeout(timer)
    const found = lists.flatMap((list) => list ?? []).filter((problem) => !isAboutOutbox(problem))
    if (lists.includes(undefined)) found.unshift(unresponsive(since))
    const rank = ({ severity }: Problem): number => severities.indexOf(severity)
    return found.sort((one, other) => rank(one) - rank(other))
  }

  private async findKind(find: ProblemKind): Promise<readonly Problem[]> {
    try {
      return await find(this.watch)
    } catch (error) {
      // The others are worth knowing all the same.
      this.watch.api.host.log.error('cannot look for problems', {
        code: 'internal_error',
        reason: String(error),
      })
      return []
    }
  }
}

/** Messages wait there on purpose, or for a reason that is a problem of its own. */
function isAboutOutbox({ object }: Problem): boolean {
  return object.type === 'queue' && object.name === outboxName
}

function unresponsive(since: number): Problem {
  return {
    code: 'node_unresponsive',
    severity: 'critical',
    text: `A shard, a gateway or the disk has not answered for ${answerMs / 1000} seconds, so this list may be incomplete.`,
    object: { type: 'node', name: nodeName },
    since,
    remedy: {
      text: 'See whether the machine is overloaded, or a process of the broker is stopped. If this lasts, restart the node.',
    },
  }
}
