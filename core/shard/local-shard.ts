// A shard without a thread of its own: it works on the thread of a gateway, which gives it its turns. The
// gateway loads this module by its URL, which the supervisor tells it.

import { Doorbell } from '../../shared/bus/doorbell.ts'
import type { LocalShard } from '../../shared/bus/local-shard.ts'
import type { LocalShardStart } from '../../shared/bus/mail.ts'
import { monotonicNow } from '../../shared/clock.ts'
import { ShardRunner } from './shard-runner.ts'

export function startLocalShard({ gatewayBell, port, shard }: LocalShardStart): LocalShard {
  return new LocalShardRunner(new ShardRunner(shard, port), new Doorbell(gatewayBell))
}

class LocalShardRunner implements LocalShard {
  onDue: () => void
  private readonly runner: ShardRunner
  /** Rung by the gateway of this thread alone. Nobody sleeps on it. */
  private readonly gatewayBell: Doorbell
  /** What `gatewayBell` had counted before the last turn. */
  private seen: number
  private timer: NodeJS.Timeout | undefined
  private timerAt: number

  constructor(runner: ShardRunner, gatewayBell: Doorbell) {
    this.onDue = () => {}
    this.runner = runner
    this.gatewayBell = gatewayBell
    this.seen = gatewayBell.seen()
    this.timer = undefined
    this.timerAt = Number.POSITIVE_INFINITY
  }

  isAsked(): boolean {
    return this.gatewayBell.seen() !== this.seen
  }

  isPaused(): boolean {
    return this.runner.isPaused
  }

  turn(): boolean {
    if (!this.runner.running) return false
    this.seen = this.gatewayBell.seen()
    const busy = this.runner.turn()
    if (!busy) this.planTurn()
    return busy
  }

  /** Makes sure that the shard gets a turn when it needs one, although nobody may ring. */
  private planTurn(): void {
    if (!this.runner.running) {
      clearTimeout(this.timer)
      return
    }
    const restMs = this.runner.restMs()
    const at = monotonicNow() + restMs
    // A timer that ends earlier is good enough, since the turn that it leads to plans the next one.
    if (this.timer !== undefined && this.timerAt <= at + 1) return
    clearTimeout(this.timer)
    this.timerAt = at
    this.timer = setTimeout(() => {
      this.timer = undefined
      this.onDue()
    }, restMs)
  }
}
