// Requests from one shard to another, and the replies. They are msgpack in the rings between shards.

import type {
  CommandAnswer,
  CommandName,
  CommandOf,
  OperatorCommand,
} from '../../../shared/bus/commands.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import { SlotTable } from '../../../shared/bus/slot-table.ts'
import { Record } from '../../../shared/bus/wire.ts'
import { forAll } from '../../../shared/countdown.ts'
import type { IdRange, UsedIds } from '../../../shared/topology/id-range.ts'
import type {
  TopologyDescription,
  TopologySummary,
} from '../../../shared/topology/topology-catch-up.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { QueueSeal, QueueStats } from '../../model/topology/decision.ts'
import type { PeerLink } from './peer-link.ts'

export type PeerOp =
  /** From the registry: the shard has to apply these changes. `lastId` is given at a start. Reply: `{}`. */
  | {
      readonly peer: 'apply'
      readonly changes: readonly TopologyChange[]
      readonly lastId?: number
      /** See UsedIds. It is also given when a range begins. */
      readonly renewed?: IdRange | undefined
      /** A seal that the registry no longer needs. */
      readonly lifted?: QueueSeal
    }
  /** Reply: `{}`, when all messages that were forwarded before this request are in their queues. */
  | { readonly peer: 'fence' }
  /**
   * From the registry when the node starts: everything declared is known, so the shard can read its
   * messages from disk. Reply: `{}`, when they are back in their queues.
   */
  | { readonly peer: 'recover' }
  /** From the registry: which ids do the files of the shard name? Reply: `{ ids }`, or `{}` if it cannot tell. */
  | { readonly peer: 'storedIds' }
  /** To a shard of the same leader. Reply: `{}`, when it serves its consumers again. */
  | { readonly peer: 'awaitTakeover' }
  /** Asks for the counts of a queue. `seal` is set if they meet its conditions. Reply: QueueStats. */
  | { readonly peer: 'queueStats'; readonly queue: number; readonly seal?: QueueSeal }
  /**
   * To the registry: the queue has to be deleted, since it has expired or its last consumer has left
   * (auto-delete). Reply: `{}`, when it is deleted.
   */
  | QueueUnused
  | OrphanOp
  /** An operator's command on queues or exchanges of the asked shard. Reply: `{ reply }`. */
  | { readonly peer: 'command'; readonly command: OperatorCommand }
  /** Asks whether a direct reply-to queue has its consumer. Reply: `{ open }`. */
  | { readonly peer: 'replyOpen'; readonly key: string }
  /** To a shard whose link to the registry on another node is new. Reply: the op `describeTopology`. */
  | { readonly peer: 'digestTopology' }
  /** To the registry, when its link to a shard on another node is new. Reply: the op `catchUp` for that shard. */
  | (TopologySummary & { readonly peer: 'describeTopology' })
  /** The shard has to make its topology equal to this one, and to recover if it has not. Reply: `{}`. */
  | (TopologyDescription &
      UsedIds & {
        readonly peer: 'catchUp'
        /** These replace all seals of the shard. */
        readonly seals: readonly QueueSeal[]
      })
  /** To the registry: see its op `queueSorted`. Reply: `{}`. */
  | { readonly peer: 'queueSorted'; readonly queueId: number; readonly revision: number }
  /** Messages that must not arrive twice were lost with a link to another node, and are refused next. */
  | { readonly peer: 'outcomeUnknown' }
  /** From the journal that stands for the peer: its group is absent, so all messages for it are refused. Or no longer. */
  | { readonly peer: 'absence'; readonly isAbsent: boolean }

export interface QueueUnused {
  readonly peer: 'queueUnused'
  readonly queue: number
  /**
   * The queue stays if the connection that has declared it is open. A new leader of another group cannot tell that,
   * since it hears of new connections only after its takeover.
   */
  readonly ifAbandoned?: boolean
}

/** To the registry of a cluster: an auto-delete queue has got its first consumer, or has none after a takeover. Reply: `{}`. */
export interface OrphanOp {
  readonly peer: 'queueConsumed' | 'queueOrphaned'
  readonly queue: number
}

export type PeerReply = Partial<QueueStats> & {
  readonly open?: boolean
  readonly ids?: readonly number[] | undefined
  readonly reply?: CommandAnswer<CommandName>
}

/** Sends requests to other shards, and finds for each reply who has asked. */
export class ShardRequests {
  private readonly waiting: SlotTable<(reply: PeerReply) => void>

  constructor() {
    this.waiting = new SlotTable()
  }

  ask(peer: PeerLink, op: PeerOp, onReply: (reply: PeerReply) => void): void {
    peer.lane.control(Record.control, this.waiting.add(onReply), pack(op))
  }

  /** Makes another shard carry out an operator's command. */
  command<K extends CommandName>(
    peer: PeerLink,
    command: CommandOf<K>,
    done: (answer: CommandAnswer<K>) => void,
  ): void {
    this.ask(peer, { peer: 'command', command }, ({ reply }) => done(reply as CommandAnswer<K>))
  }

  /** Asks all `peers`, and calls `onAll` when the last one has answered, or at once if there are none. */
  askAll(
    peers: readonly (PeerLink | undefined)[],
    op: PeerOp,
    onAll: () => void,
    onEach?: (shard: number) => void,
  ): void {
    let payload: Uint8Array | undefined
    const askOne = (peer: PeerLink | undefined, done: () => void): void => {
      if (peer === undefined) return done()
      payload ??= pack(op)
      const onReply = (): void => {
        onEach?.(peer.shard)
        done()
      }
      peer.lane.control(Record.control, this.waiting.add(onReply), payload)
    }
    forAll(peers, askOne, onAll)
  }

  onReply(request: number, payload: Uint8Array): void {
    this.waiting.remove(request)?.(unpack<PeerReply>(payload))
  }
}
