// How a node that has a standby, or was one, runs the code for that (core/cluster/node/standby/). Other nodes load none of it.

import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { Log } from '../../../shared/log.ts'
import type { StandbyStatus } from '../../../shared/standby.ts'

export interface LinkedNode {
  readonly log: Log
  admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>>
}

export interface StandbyLink<Node extends LinkedNode = LinkedNode> {
  /** A single node calls it when it has recovered, before it lets clients in. Throws if the node cannot start. */
  start(node: Node): Promise<void>
  /** Undefined unless the node listens for a standby. */
  status(): StandbyStatus | undefined
}
