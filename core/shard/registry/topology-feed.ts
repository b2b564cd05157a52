// Tells gateways what is declared, if they have asked for it. A gateway requests the declarations
// part by part, and meanwhile gets every change at once. A change may concern something that the
// gateway was not told of yet. The gateway ignores such a change, since a later part has the
// current state.

import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { changesThatMake } from '../../../shared/topology/topology-copy.ts'
import type { GatewayEnd } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

/** The most changes in one part. They cost the shard far less than a millisecond. */
const changesPerPart = 500

export class TopologyFeed {
  private readonly state: Pick<ShardState, 'topology' | 'event'>
  private readonly partSize: number
  /** The declarations that each gateway has not requested yet. */
  private readonly readers: Map<GatewayEnd, Iterator<TopologyChange>>

  constructor(state: Pick<ShardState, 'topology' | 'event'>, partSize: number = changesPerPart) {
    this.state = state
    this.partSize = partSize
    this.readers = new Map()
  }

  /**
   * The next part of the declarations for a gateway. An empty part means that there are no more.
   */
  next(end: GatewayEnd): readonly TopologyChange[] {
    let rest = this.readers.get(end)
    if (rest === undefined) {
      rest = changesThatMake(this.state.topology)
      this.readers.set(end, rest)
    }
    const part: TopologyChange[] = []
    while (part.length < this.partSize) {
      const { done, value } = rest.next()
      if (done === true) break
      part.push(value)
    }
    return part
  }

  /** Sends changes that were applied to all gateways that follow the declarations. */
  tell(changes: readonly TopologyChange[]): void {
    for (const end of this.readers.keys()) {
      if (end.lost) this.readers.delete(end)
      else this.state.event(end, { event: 'topologyChanged', changes })
    }
  }
}
