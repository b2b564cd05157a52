// What a supervisor is started with, on a single node or on the leader of a cluster.

import type { Audit } from '../../../shared/audit.ts'
import type { ArenaMemory } from '../../../shared/bus/arena.ts'
import type { GatewayStart } from '../../../shared/bus/mail.ts'
import type { ClusterReport } from '../../../shared/cluster.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { AskNode } from '../../../shared/node-control.ts'
import type { Trash } from '../../store/files/trash.ts'
import type { AlarmOptions } from './alarms.ts'
import type { DiskFacts } from './shard-starts.ts'

export interface SupervisorOptions extends AlarmOptions {
  readonly audit?: Audit | undefined
  readonly askNode?: AskNode | undefined
  readonly arena: ArenaMemory
  readonly disk: DiskFacts
  readonly shardUrl: URL
  readonly logUrl: URL
  readonly readerUrl: URL
  readonly metadataUrl: URL
  /** The code of a shard that shares the thread of a gateway. */
  readonly localShardUrl: URL
  readonly gatewayUrl: URL
  /** The gateway for HTTP. */
  readonly httpUrl: URL
  readonly linksUrl: URL
  /** The thread that represents a gateway in a process of its own. */
  readonly bridgeUrl: URL
  /**
   * Called when everything stored is back, before clients are let in. Gives the reason if the node cannot
   * start.
   */
  readonly prepare: () => Promise<string | undefined>
  /** Called when all listeners accept clients. */
  readonly onReady: () => void
  /** Only on a single node. */
  readonly trash?: Trash | undefined
  /** Only on the leader of a cluster. */
  readonly onClusterReport?: ((report: ClusterReport) => void) | undefined
  /** Only on the leader of one of several groups of shards. */
  readonly remoteShards?: RemoteShards | undefined
  /** Where a cluster node has listened since before it led. */
  readonly listening?: readonly ListeningAddress[] | undefined
  /** Called when every thread has stopped in order, so everything that was confirmed is on disk. */
  readonly onCleanStop: () => void
  /** Ends the process with this exit code, and writes `text` to standard error. */
  readonly exit: (code: number, text: string | undefined) => void
}

/** The shards that other leaders run. Without the registry's shard, a broker has neither gateways nor metadata. */
export interface RemoteShards {
  has(shard: number): boolean
  /** Serves the links of a gateway to these shards, until the function is called that this returns. */
  connect(gateway: GatewayStart): () => void
  /** Resolves when they send nothing more, so that the shards here can stop. */
  leave(): Promise<void>
}
