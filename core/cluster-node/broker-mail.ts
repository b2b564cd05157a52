// What the main thread of the leader and the thread that supervises its broker tell each other.

import type { MessagePort } from 'node:worker_threads'
import type { CommandName, CommandOf } from '../../shared/bus/commands.ts'
import type { ListeningAddress } from '../../shared/bus/mail.ts'
import type { ClusterMember, ClusterReport } from '../../shared/cluster.ts'
import type { LogFields, LogLevel } from '../../shared/log.ts'
import type { MemberList } from '../cluster/member-list.ts'
import type { LoadedConfig } from '../config/load.ts'
import type { ReplicationStart } from '../store/files/thread-storage.ts'

/** `workerData` of the thread. */
export interface BrokerStart {
  readonly loaded: LoadedConfig
  readonly listening: readonly ListeningAddress[]
  readonly replica: string
  /** See remote-gateways.ts. */
  readonly token: Uint8Array
  /** The memory of a SharedPosition. */
  readonly applied: SharedArrayBuffer
  readonly replication: ReplicationStart
}

export type BrokerMail =
  /** The replica has all that was ever committed, and writes are taken. This is the first mail. */
  | { readonly mail: 'start'; readonly gateways: number }
  | { readonly mail: 'members'; readonly members: readonly ClusterMember[] }
  | { readonly mail: 'commitMembers'; readonly list: MemberList }
  /** An operator's command, whose answer goes to `port`. */
  | { readonly mail: 'admin'; readonly command: CommandOf<CommandName>; readonly port: MessagePort }
  | { readonly mail: 'reload' }
  | { readonly mail: 'stop'; readonly reason: string }

export type BrokerReport =
  | ClusterReport
  /** This list is committed. */
  | { readonly about: 'members'; readonly list: MemberList }
  /** Its threads have loaded their code. */
  | { readonly about: 'prepared' }
  /** It has stopped in order. The next leader need not wait until its threads have ended. */
  | { readonly about: 'stopped' }
  /** `bridgePort` is where it takes the gateways of the nodes. */
  | { readonly about: 'ready'; readonly bridgePort: number }
  | {
      readonly about: 'log'
      readonly level: LogLevel
      readonly msg: string
      readonly fields: LogFields | undefined
    }
