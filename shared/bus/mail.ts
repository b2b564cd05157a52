// What the main thread and the threads that it starts tell each other. This is slow, and only for
// starting, stopping and the log; messages of clients never come this way. A gateway gets such mail
// by its event loop. A shard has none: its doorbell says that there is mail.

import type { MessagePort } from 'node:worker_threads'
import type { AuditEntry } from '../audit.ts'
import type { ClusterMember, ClusterReport } from '../cluster.ts'
import type { ListeningAddress } from '../listening-address.ts'
import type { LiveSettings, NodeAnswer, NodeRequest } from '../node-control.ts'
import type { CounterMemory } from '../statistics/counter-table.ts'
import type { KeptTlsFiles } from '../tls-check.ts'
import type { ArenaMemory } from './arena.ts'
import type { CommandAnswer, CommandName, OperatorCommand } from './commands.ts'
import type { LinkMemory } from './link.ts'

/** The counters of one shard, which other threads read (see shared/statistics/columns.ts). */
export interface ShardCounters {
  readonly queues: CounterMemory
  readonly exchanges: CounterMemory
  /** What all queues of a kind have counted together, with the columns of a queue (see queue-kinds.ts). */
  readonly kinds: CounterMemory
  readonly protocols: CounterMemory
  /** One row. */
  readonly node: CounterMemory
  /** How long all messages take, in one row, and those of each queue (see shared/statistics/latency.ts). */
  readonly latencies: CounterMemory
  readonly queueLatencies: CounterMemory
}

/** What a node has been given, and what it knows of itself. */
export interface NodeFacts {
  /** Milliseconds since 1970. */
  readonly startedAt: number
  /** Bytes of memory above which publishers are blocked, and of free disk space below which they are. */
  readonly memoryLimit: number
  readonly diskLimit: number
  /** See logLocations in core/node/logging/log-routes.ts. */
  readonly logFiles?: readonly string[]
  /** The node is a broker for tests, which writes no files. */
  readonly isInMemory?: boolean
}

/** `workerData` of a shard thread. `settings` is the resolved configuration (plain object). */
export interface ShardStart {
  readonly shard: number
  readonly shards: number
  readonly arena: ArenaMemory
  readonly nodeWords: SharedArrayBuffer
  /** What all shards know of publish rates (core/shard/state/publish-rates.ts). */
  readonly rates: SharedArrayBuffer
  /** Doorbell memory of every shard, by index. */
  readonly bells: readonly SharedArrayBuffer[]
  /**
   * Rings between the shards, by the other shard's index: `toShards` are written by this shard,
   * `fromShards` are read by it. Undefined at this shard's own index.
   */
  readonly toShards: readonly (SharedArrayBuffer | undefined)[]
  readonly fromShards: readonly (SharedArrayBuffer | undefined)[]
  readonly log: LogMemory
  /** Whether the broker that used the data directory before was stopped in order. */
  readonly stoppedCleanly: boolean
  /** When more bytes of slabs are in use, queues keep no messages in memory that are on disk too. */
  readonly memoryBudget: number
  /** See core/shard/state/copy-limit.ts. */
  readonly alarmCopiesMax: number
  /** To the thread that keeps the metadata; undefined on shards other than the registry's. */
  readonly metadata: MessagePort | undefined
  readonly counters: ShardCounters
  readonly settings: unknown
}

/** What a shard shares with the thread that writes its log: rings, and that thread's doorbell. */
export interface LogMemory {
  readonly ring: SharedArrayBuffer
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  readonly bell: SharedArrayBuffer
  /** See CommitProgress. */
  readonly durable: SharedArrayBuffer
  /** What checksums on disk start from (see core/store/format/wal-format.ts). */
  readonly salt: number
  readonly streams: StreamMemory
}

/** What a shard shares about streams with its log thread, and with the thread that reads streams. */
export interface StreamMemory {
  /** Log thread -> shard. */
  readonly replies: SharedArrayBuffer
  readonly toReader: SharedArrayBuffer
  readonly fromReader: SharedArrayBuffer
  readonly readerBell: SharedArrayBuffer
}

/** `workerData` of the thread that reads the streams of a shard. */
export interface StreamReaderStart {
  readonly shard: number
  readonly arena: ArenaMemory
  readonly streams: StreamMemory
  readonly shardBell: SharedArrayBuffer
  readonly messageBytesMax: number
}

/** `workerData` of a shard's log thread. */
export interface LogStart {
  readonly shard: number
  readonly shards: number
  /** The shard's folder in the data directory. */
  readonly folder: string
  /** Where the thread moves what it removes. In a cluster, the replica of each node does that. */
  readonly trash: string | undefined
  readonly arena: ArenaMemory
  readonly nodeWords: SharedArrayBuffer
  readonly log: LogMemory
  readonly shardBell: SharedArrayBuffer
}

/** To all threads: again and again while a memory alarm lasts, or when the node has become quiet. */
export interface CollectMail {
  readonly mail: 'collectGarbage'
  readonly quietAfter?: QuietAfter
}

export type QuietAfter = 'start' | 'load'

/**
 * Main thread -> log thread: a gateway has been started, or has gone, that waits for the log itself
 * before it sends confirms (see CommitProgress).
 */
export type LogMail =
  | CollectMail
  | PauseMail
  | {
      readonly mail: 'gateway'
      readonly link: number
      readonly bell: SharedArrayBuffer
      readonly awaits: SharedArrayBuffer
    }
  | { readonly mail: 'gatewayLost'; readonly link: number }

/** Main thread -> the threads that write files: a backup begins (see core/store/files/write-pause.ts). */
export interface PauseMail {
  readonly mail: 'pause'
  readonly memory: SharedArrayBuffer
}

/** A line for `amq.rabbitmq.log`. */
export interface LogLine {
  /** Its routing key. */
  readonly level: string
  readonly text: string
  readonly isJson: boolean
  /** Milliseconds since 1970. */
  readonly time: number
  readonly node: string
}

/** Main thread -> shard. */
export type ShardMail =
  | CollectMail
  | {
      readonly mail: 'gateway'
      readonly link: LinkMemory
      readonly bell: SharedArrayBuffer
      readonly name: string
    }
  /** The gateways are about to leave for the next leader of a cluster. Expiry and delayed messages wait for that one. */
  | { readonly mail: 'consumersLeave' }
  /** See `GatewayEnd.isLeaving`. */
  | { readonly mail: 'gatewayLeaves'; readonly link: number }
  /** `isMoving`: the gateway has left for the next leader of a cluster. */
  | { readonly mail: 'gatewayLost'; readonly link: number; readonly isMoving?: boolean }
  /** To shard 0: an operator's command, as in the request `admin` of the bus. An `answer` follows. */
  | {
      readonly mail: 'admin'
      readonly request: number
      readonly command: OperatorCommand
    }
  | { readonly mail: 'logLines'; readonly lines: readonly LogLine[] }
  /** All clients are gone. The shard only ends what it has begun with other shards, and then reports `finished`. */
  | { readonly mail: 'finish' }
  | { readonly mail: 'stop' }

/** `workerData` of a gateway thread. */
export interface GatewayStart {
  /** The links lead to a bridge, and the shards are beyond its socket. */
  readonly isBridged?: boolean
  /** Each gateway that is started gets a new number, also one that takes the place of a crashed one. */
  readonly gateway: number
  readonly name: string
  /** Services (`serviceListeners`) of this thread. */
  readonly protocols: readonly string[]
  readonly arena: ArenaMemory
  readonly nodeWords: SharedArrayBuffer
  readonly bell: SharedArrayBuffer
  readonly shardBells: readonly SharedArrayBuffer[]
  /** One link per shard, by shard index. */
  readonly links: readonly LinkMemory[]
  readonly settings: unknown
  /** The shard that works on the thread of this gateway, if there is one. */
  readonly localShard?: LocalShardStart
  /** Only for the gateway that shows them: by shard. */
  readonly counters?: readonly ShardCounters[]
  readonly node?: NodeFacts
}

/** What a shard is started with that works on the thread of a gateway (see local-shard.ts). */
export interface LocalShardStart {
  /** Where the module is that has its code. */
  readonly url: string
  readonly shard: ShardStart
  /** Mail from the main thread comes here, and reports go there. */
  readonly port: MessagePort
  /** What the gateway rings when it has sent something to the shard. */
  readonly gatewayBell: SharedArrayBuffer
}

/** Main thread -> gateway. */
export type GatewayMail =
  | CollectMail
  | {
      readonly mail: 'listen'
      /** A cluster node gives these, so that files which break after its start cannot stop its listeners. */
      readonly keptTlsFiles?: KeptTlsFiles | undefined
      /** The HTTP listeners of a cluster node open only when it leads, which is too late to refuse their settings. */
      readonly checksAllTls?: boolean
      /** Other gateways of this node have opened the ports that it shares with them. */
      readonly joinsPorts?: boolean
    }
  /** See core/node/supervisor/ticket-secrets.ts. */
  | { readonly mail: 'ticketSecret'; readonly secret: Uint8Array }
  | { readonly mail: 'reloadTls' }
  | { readonly mail: 'shutdown'; readonly reason: string }
  /** To the gateway that shows it: some gateway listens there. */
  | ({ readonly mail: 'listening' } & ListeningAddress)
  /** To the same gateway: the node serves, so its counters get a history from now on. */
  | { readonly mail: 'keepStatistics' }
  /** To the same gateway: there is time to load what answers requests. A later `listen` waits for that. */
  | { readonly mail: 'loadApi' }
  /** To the same gateway, on the leader of a cluster: how the nodes are. */
  | { readonly mail: 'members'; readonly members: readonly ClusterMember[] }
  /** To the same gateway: an operator has changed the settings of the node. */
  | { readonly mail: 'live'; readonly live: LiveSettings }
  | { readonly mail: 'nodeAnswer'; readonly id: number; readonly answer: NodeAnswer }
  /** To all gateways of a leader: another node is about to lead. */
  | { readonly mail: 'handingOver' }

/** Any thread -> main thread. */
export type ThreadReport =
  | { readonly report: 'ready' }
  | ({ readonly report: 'listening' } & ListeningAddress)
  | {
      readonly report: 'answer'
      readonly request: number
      readonly reply: CommandAnswer<CommandName>
    }
  /** Every listener of a gateway is open. */
  | { readonly report: 'serving' }
  /** The mail `nodeAnswer` with the same `id` follows. */
  | {
      readonly report: 'askNode'
      readonly id: number
      readonly node: string
      readonly request: NodeRequest
    }
  /** An operator has asked by the HTTP API that the certificates are read again. */
  | { readonly report: 'reloadAsked' }
  | ({ readonly report: 'cluster' } & ClusterReport)
  | { readonly report: 'audit'; readonly entry: AuditEntry }
  | { readonly report: 'failed'; readonly text: string }
  /** A shard's answer to the mail `finish`. */
  | { readonly report: 'finished' }
  | { readonly report: 'stopped' }
  /** A shard has its first consumer of a stream, so it needs the thread that reads streams. */
  | { readonly report: 'readerNeeded' }
  /** A log thread leaves it to the main thread to remove this file or folder. */
  | { readonly report: 'movedToTrash'; readonly path: string }
  /** The first shovel or federation upstream is defined, so the node needs the gateway for links. */
  | { readonly report: 'linksNeeded' }
  | {
      readonly report: 'log'
      readonly level: 'debug' | 'info' | 'warn' | 'error'
      readonly msg: string
      readonly fields?: object
    }
