// The alarms stop no declarations or subscriptions, and no setting limits the number of bindings or the size of all
// arguments. When memory is about to run out, or the disks of a cluster are nearly full, each user may therefore add only
// a little more. They cannot simply be stopped, since the consumers that would make room may need to declare something.

import { pack } from '../../../shared/bus/control.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { ShardClock } from '../../model/time/clock.ts'
import { limitReached } from '../../model/topology/refusals.ts'
import { RecentMap } from './recent-map.ts'

/** Additions count with their packed size, which is about 200 bytes for a plain queue. In memory they take far more. */
const allowanceBytes = 256 * 1024
/** The allowance comes back slowly, so that an application which has restarted often is not shut out for good. */
const msPerByte = 10
const usersMax = 10_000
/** The registry is not told who sets a policy or a parameter, so these share one allowance. */
const policymakers = '\0policymakers'
const ordinarySettingBytesMax = 1024

const consequence = 'so this user may declare or subscribe to nothing more for now'
const noMemory = limitReached(`the broker is far beyond its memory watermark, ${consequence}`)
const noDiskSpace = limitReached(`the disks of the cluster are nearly full, ${consequence}`)

export class AdditionAllowance {
  private readonly nodeWords: Int32Array
  private readonly clock: ShardClock
  private readonly byUser: RecentMap<TokenBucket> = new RecentMap(usersMax)

  constructor(nodeWords: Int32Array, clock: ShardClock) {
    this.nodeWords = nodeWords
    this.clock = clock
  }

  /** Takes `added` from the allowance of the user, or refuses it. Up to `freeBytes`, it costs nothing. */
  charge(user: string, added: object, freeBytes = 0): Refusal | undefined {
    const lacksMemory = Atomics.load(this.nodeWords, NodeWord.criticalMemory) !== 0
    if (!lacksMemory && Atomics.load(this.nodeWords, NodeWord.severeDisk) === 0) return undefined
    const bytes = pack(added).length
    if (bytes <= freeBytes) return undefined
    const bucket = this.byUser.get(user) ?? new TokenBucket(allowanceBytes, msPerByte)
    if (!bucket.take(this.clock.now, bytes)) return lacksMemory ? noMemory : noDiskSpace
    this.byUser.set(user, bucket)
    return undefined
  }

  /** Charges a policy or a runtime parameter. Small ones of a vhost are free, since their number has a limit. */
  chargeSetting(change: TopologyChange | undefined): Refusal | undefined {
    if (change?.change !== 'policySet' && change?.change !== 'parameterSet') return undefined
    return this.charge(
      policymakers,
      change,
      change.vhost === undefined ? 0 : ordinarySettingBytesMax,
    )
  }
}
