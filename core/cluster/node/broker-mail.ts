// What the main thread of the leader and the thread that supervises its broker tell each other.

import type { MessagePort } from 'node:worker_threads'
import type { AuditEntry } from '../../../shared/audit.ts'
import type { CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { ShardMail, ShardStart } from '../../../shared/bus/mail.ts'
import type { ClusterMember, ClusterReport } from '../../../shared/cluster.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { LogFields, LogLevel } from '../../../shared/log.ts'
import type { LiveSettings, NodeRequest } from '../../../shared/node-control.ts'
import type { KeptTlsFiles } from '../../../shared/tls-check.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import type { Handover, ReplicationStart } from '../../store/files/thread-storage.ts'
import type { MemberList } from '../rules/member-list.ts'

/** `workerData` of the thread. */
export interface BrokerStart {
  readonly group: number
  readonly loaded: LoadedConfig
  readonly listening: readonly ListeningAddress[]
  /** The data directory of the node, and in it the replica of its group. */
  readonly dataDir: string
  readonly replica: string
  /** The memory of a BrokerMemory. */
  readonly memory: SharedArrayBuffer
  /** Each connection to the thread begins with this, and a BrokerPurpose follows. */
  readonly token: Uint8Array
  readonly replication: ReplicationStart
  /** See LeaderHost. */
  readonly isTakeover: boolean
}

/** What the main thread needs of a shard in order to connect gateways with it. */
export type ShardMemory = Pick<ShardStart, 'shard' | 'arena' | 'nodeWords' | 'bells' | 'counters'>

export type BrokerPurpose =
  /** The connection stands for the shard `peer` of another leader, towards one shard here. */
  | { readonly purpose: 'peer'; readonly shard: number; readonly peer: number }
  /** The connection stands for all shards of other leaders, towards a gateway of this broker. */
  | { readonly purpose: 'ownGateway'; readonly gateway: number }

/** The node is about to lead. A standby may wait days for this, so it must do nothing before that can become stale. */
export interface Activation {
  readonly keptTlsFiles: KeptTlsFiles
  /** The last leader serves until this broker is prepared, so no client waits for what it does before. */
  readonly isHandOver: boolean
}

export type BrokerMail =
  /** This is the first mail. */
  | ({ readonly mail: 'activate' } & Activation)
  /** The replica has all that was ever committed, and writes are taken. This is the second mail. */
  | ({ readonly mail: 'start' } & Handover)
  | { readonly mail: 'members'; readonly members: readonly ClusterMember[] }
  | { readonly mail: 'commitMembers'; readonly list: MemberList }
  /** An operator's command, whose answer goes to `port`. */
  | { readonly mail: 'admin'; readonly command: CommandOf<CommandName>; readonly port: MessagePort }
  /** See admitRegistry in cluster-directory.ts. */
  | { readonly mail: 'admitRegistry'; readonly epoch: number; readonly port: MessagePort }
  | { readonly mail: 'tellShard'; readonly shard: number; readonly told: ShardMail }
  /** A successor is getting ready, and `stop` follows. */
  | { readonly mail: 'handingOver' }
  | { readonly mail: 'reload' }
  | { readonly mail: 'live'; readonly live: LiveSettings }
  | { readonly mail: 'keptTlsFiles'; readonly files: KeptTlsFiles }
  | { readonly mail: 'stop'; readonly reason: string }

export type BrokerReport =
  | ClusterReport
  /** This list is committed. */
  | { readonly about: 'members'; readonly list: MemberList }
  /** It is activated, and its threads have loaded their code. */
  | { readonly about: 'prepared' }
  /** It has stopped in order. The next leader need not wait until its threads have ended. */
  | { readonly about: 'stopped' }
  /** It takes connections on this port. `shards` are those of its group. */
  | { readonly about: 'listening'; readonly port: number; readonly shards: readonly ShardMemory[] }
  /** It has started a gateway that needs the other leaders. */
  | { readonly about: 'gateway'; readonly gateway: number; readonly name: string }
  /** Its shards are about to stop, and wait for a message on `port` (see OtherLeaders.leave). */
  | { readonly about: 'leaving'; readonly port: MessagePort }
  | { readonly about: 'ready' }
  /** The answer goes to `port`. */
  | {
      readonly about: 'askNode'
      readonly node: string
      readonly request: NodeRequest
      readonly port: MessagePort
    }
  | { readonly about: 'audit'; readonly entry: AuditEntry }
  | {
      readonly about: 'log'
      readonly level: LogLevel
      readonly msg: string
      readonly fields: LogFields | undefined
    }
