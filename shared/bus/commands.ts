// Commands of operators, and what each is answered. The control op `admin` carries them to the
// registry's shard. Nobody looks there whether the user may give them: that is up to who sends them.

import type { Declaration } from '../definitions/declared-topology.ts'
import type { Refusal } from '../errors.ts'
import type { Limit, LimitRefusals } from '../limit-names.ts'
import type { FieldTable } from '../message/value.ts'
import type { QueueSettings, QueueTypeName } from '../queue-settings.ts'
import type { QueueCount, QueueSpan } from '../standby.ts'
import type { NamedPassword, StoredPassword } from '../topology/passwords.ts'
import type { SameIds } from '../topology/same-ids.ts'
import type { Answered, Done } from './answered.ts'
import type { CommandConditions } from './command-conditions.ts'
import type { DelayCommand, DelayReplies } from './delay-commands.ts'
import type { JobProgress } from './job-progress.ts'
import type { MessageContent } from './message-content.ts'
import type { QueueTrouble } from './queue-trouble.ts'
import type { RouteCommand, RouteReplies } from './route-commands.ts'
import type { StreamCommand, StreamReplies } from './stream-commands.ts'
import type { TraceCommand, TraceReplies } from './trace-commands.ts'

/** What a command asks. `undefined` is as good as a field that is missing. */
export type OperatorCommand =
  | (SettingCommand & CommandConditions)
  | DeclarationCommand
  | TrialCommand
  | QueueCommand
  | StreamCommand
  | DelayCommand
  | ClientCommand
  | RouteCommand
  | TraceCommand
  /** The queues with messages beside those that a promoted standby has. */
  | { readonly op: 'countUncopied'; readonly copied: readonly QueueSpan[] }
  | { readonly op: 'logProgress'; readonly shard: number }

type SettingCommand = VhostCommand | UserCommand | PolicyCommand | ParameterCommand | LimitCommand

export type VhostCommand =
  | {
      /** `changeVhost` leaves what is undefined as it is. */
      readonly op: 'addVhost' | 'changeVhost'
      readonly name: string
      readonly description?: string | undefined
      readonly tags?: readonly string[] | undefined
      readonly defaultQueueType?: QueueTypeName | undefined
      /** Nobody can delete it until this is taken back. */
      readonly isProtected?: boolean | undefined
    }
  /** Copies the messages of the vhost to `amq.rabbitmq.trace`, or ends that. */
  | { readonly op: 'traceVhost'; readonly name: string; readonly traced: boolean }
  | ({ readonly op: 'deleteVhost'; readonly name: string } & SameIds)

export type UserCommand =
  | {
      /** Adds a user, or replaces the password and tags of one. */
      readonly op: 'addUser'
      readonly name: string
      /** Undefined where `passwordHash` is given; a user with neither cannot log in by password. */
      readonly password?: string | undefined
      readonly passwordHash?: string | undefined
      readonly hashingAlgorithm?: string | undefined
      /** The password is from the configuration, which was validated when it was read. */
      readonly isValidated?: true
      /** When the password expires. Null: never. Undefined: as before, if the hash is the same. */
      readonly expiresAt?: number | null | undefined
      /** Undefined: they stay. */
      readonly additionalPasswords?: readonly NamedPassword[] | undefined
      readonly tags: readonly string[]
      /** They are set in the same step: if one is refused, nothing changes. */
      readonly permissions?: readonly VhostPermissions[] | undefined
    }
  /** Adds or replaces the additional password `name` of a user, or without `password` deletes it. */
  | {
      readonly op: 'setAdditionalPassword'
      readonly user: string
      readonly name: string
      readonly password: StoredPassword | undefined
    }
  | { readonly op: 'changePassword'; readonly name: string; readonly password: string }
  | { readonly op: 'setUserTags'; readonly name: string; readonly tags: readonly string[] }
  | { readonly op: 'deleteUser'; readonly name: string }
  | ({ readonly op: 'setPermissions'; readonly user: string } & VhostPermissions)
  | { readonly op: 'clearPermissions'; readonly user: string; readonly vhost: string }
  | {
      /** Patterns are regular expressions for routing keys. */
      readonly op: 'setTopicPermissions'
      readonly user: string
      readonly vhost: string
      readonly exchange: string
      readonly write: string
      readonly read: string
    }
  | {
      /** Without `exchange`: those for every exchange of the vhost. */
      readonly op: 'clearTopicPermissions'
      readonly user: string
      readonly vhost: string
      readonly exchange?: string | undefined
    }

/** Patterns are regular expressions for names. */
export interface VhostPermissions {
  readonly vhost: string
  readonly configure: string
  readonly write: string
  readonly read: string
}

/** What a policy holds for. */
export type ApplyTo =
  'all' | 'queues' | 'classic_queues' | 'quorum_queues' | 'streams' | 'exchanges'

/** With `operator`, operator policies are meant. JSON values come as the operator gave them. */
export type PolicyCommand =
  | {
      readonly op: 'setPolicy'
      readonly vhost: string
      readonly operator?: boolean | undefined
      readonly name: string
      readonly pattern: unknown
      readonly definition: unknown
      readonly priority?: unknown
      readonly applyTo?: ApplyTo | undefined
    }
  | {
      readonly op: 'clearPolicy'
      readonly vhost: string
      readonly operator?: boolean | undefined
      readonly name: string
    }
  | {
      readonly op: 'listPolicies'
      readonly vhost?: string | undefined
      readonly operator?: boolean | undefined
    }
  | { readonly op: 'effectivePolicy'; readonly vhost: string; readonly queue: string }
  | { readonly op: 'effectivePolicy'; readonly vhost: string; readonly exchange: string }

/** Runtime parameters: of a vhost by component and name, global ones by name alone. */
export type ParameterCommand =
  | {
      readonly op: 'setParameter'
      readonly vhost: string
      readonly component: string
      readonly name: string
      readonly value: unknown
    }
  | {
      readonly op: 'clearParameter'
      readonly vhost: string
      readonly component: string
      readonly name: string
    }
  | {
      readonly op: 'listParameters'
      readonly vhost?: string | undefined
      readonly component?: string | undefined
    }
  | { readonly op: 'setGlobalParameter'; readonly name: string; readonly value: unknown }
  | { readonly op: 'clearGlobalParameter'; readonly name: string }
  | { readonly op: 'listGlobalParameters' }

/**
 * Limits by RabbitMQ's names. Those that are not named stay, unless `replace` is set. An empty object clears all.
 * A negative value is kept, and limits nothing.
 */
export type LimitCommand =
  | {
      readonly op: 'setVhostLimits'
      readonly vhost: string
      readonly limits: Readonly<Record<string, unknown>>
      readonly replace?: boolean
      /** The name of a limit to take away, instead of setting `limits`. */
      readonly clear?: string
      /** Nothing changes unless these limits allow more queues than the present ones. */
      readonly ifMoreQueues?: boolean
    }
  | {
      readonly op: 'setUserLimits'
      readonly user: string
      readonly limits: Readonly<Record<string, unknown>>
      readonly replace?: boolean
      readonly clear?: string
    }
  | { readonly op: 'listVhostLimits'; readonly vhost?: string | undefined }
  | { readonly op: 'listUserLimits'; readonly user?: string | undefined }

/** Many exchanges, queues and bindings at once, in their order. Nobody's permissions matter. */
export interface DeclarationCommand {
  /**
   * `declareMissing` leaves what is there as it is, even if it was declared otherwise. `deleteDeclared`
   * deletes queues with their messages. `alterDeclared` gives queues that are there these arguments.
   */
  readonly op: 'declareMissing' | 'alterDeclared' | 'deleteDeclared'
  readonly items: readonly Declaration[]
}

/** Finds out which commands the registry would refuse if they came in this order. Nothing changes. */
export interface TrialCommand {
  readonly op: 'tryCommands'
  /** Each is packed by itself, so that no thread has to handle 100,000 declarations in one piece. */
  readonly commands: readonly Uint8Array[]
}

export interface TrialFinding {
  /** The index of the command, and that of the item in a command of many declarations. */
  readonly command: number
  readonly index: number
  readonly text: string
  /** False: it would be carried out, but hardly as it is meant. */
  readonly isRefusal: boolean
}

export type QueueCommand =
  | {
      /** Deliveries stop, and go on. Messages are taken all the time. */
      readonly op: 'pauseQueue' | 'resumeQueue'
      readonly vhost: string
      readonly queue: string
    }
  | {
      readonly op: 'redriveStatus' | 'cancelRedrive'
      readonly vhost: string
      readonly queue: string
    }
  | {
      readonly op: 'queueStatus'
      readonly vhost: string
      readonly queue: string
      /** The command is refused where an act on the messages of this mark would be. */
      readonly mark?: string | undefined
    }
  | {
      /** Drops the messages of a mark that still wait. */
      readonly op: 'purgeMarked'
      readonly vhost: string
      readonly queue: string
      readonly mark: string
    }
  | {
      readonly op: 'queueConsumers'
      readonly vhost: string
      readonly queue: string
      /** Consumers to leave out at the beginning: 0, or `next` of the answer before. */
      readonly from?: number | undefined
    }
  | {
      /** The latest messages that have come to a queue. They are recorded from the first such command on. */
      readonly op: 'tailQueue'
      readonly vhost: string
      readonly queue: string
      /** 0, or `next` of the answer before. */
      readonly from: number
    }
  | {
      /** Looks at messages; nothing changes. */
      readonly op: 'peekQueue'
      readonly vhost: string
      readonly queue: string
      /** Messages that are delivered and not settled, in place of those that wait. */
      readonly unacked?: boolean | undefined
      /** The position to begin at: 0, or `next` of the answer before. */
      readonly from?: number | undefined
      /** Messages at most; 50 where it is undefined. */
      readonly count?: number | undefined
      /** Bytes of each body at most; 1024 where it is undefined. */
      readonly bytes?: number | undefined
      /** Only messages that have this text. With a `count` of 0, they are only counted. */
      readonly search?: string | undefined
      /** Only the messages of this mark; undefined: those that wait now. */
      readonly mark?: string | undefined
      /** Only messages that have come after this mark. */
      readonly after?: string | undefined
    }
  | (JobMessages & {
      /** Sends dead letters back to where they died. One job at a time for each queue. */
      readonly op: 'redriveQueue'
      readonly vhost: string
      readonly queue: string
      /** Straight to the queue that each died in (as without it), or to its exchange by its key. */
      readonly to?: 'queue' | 'exchange' | undefined
      /** Other exchanges get nothing, since they are newer than the check of permissions. */
      readonly exchangeIds?: readonly number[] | undefined
      /** Their headers go on telling of the deaths so far. */
      readonly keepDeaths?: boolean | undefined
    })
  | (JobMessages & {
      /**
       * Sends messages to another queue of the vhost, as they are. One job at a time for each queue:
       * `redriveStatus` tells of it, and `cancelRedrive` ends it.
       */
      readonly op: 'moveMessages'
      readonly vhost: string
      readonly queue: string
      /** The queue that gets them. */
      readonly to: string
    })
  | (JobMessages & {
      /** Deletes the messages that `ids`, `search` or `positions` name. It is a job like that of `moveMessages`. */
      readonly op: 'deleteMessages'
      readonly vhost: string
      readonly queue: string
    })

/** Which messages a job takes, and how fast. Without any field, it takes all that wait when it begins. */
export interface JobMessages {
  /** As `peekQueue` tells them. The job is refused unless all of these messages still wait. */
  readonly ids?: readonly string[] | undefined
  /** As `peekQueue` tells them. Whatever is there is taken. */
  readonly positions?: readonly number[] | undefined
  /** Only messages that have this text. */
  readonly search?: string | undefined
  /** Only the messages of this mark. */
  readonly mark?: string | undefined
  /** Messages a second; undefined: as many as there is room for. */
  readonly rate?: number | undefined
  /** Messages at most. */
  readonly count?: number | undefined
  /** The position to begin at: `next` of a job that did not get to the end. */
  readonly from?: number | undefined
}

/** On what clients have open. */
export type ClientCommand =
  | {
      /** Ends the connections with these names; their clients are told the reason. */
      readonly op: 'closeConnections'
      readonly names: readonly string[]
      readonly reason: string
    }
  | {
      /** Consumers of the queues that a shard owns. */
      readonly op: 'listConsumers'
      readonly shard: number
      readonly vhost?: string | undefined
      /** The name of a connection; undefined: those of all. */
      readonly connection?: string | undefined
      /** The place to begin at: 0, or `next` of the answer before. */
      readonly from?: number | undefined
    }
  | {
      /** Counts of logins by protocol, or also by user and address. */
      readonly op: 'loginAttempts'
      readonly bySource: boolean
    }
  /** How many connections or channels count for each of these limits of vhosts and users. */
  | { readonly op: 'openCounts'; readonly limits: readonly Limit[] }
  | { readonly op: 'refusingLimits' }
  | { readonly op: 'forgetLoginAttempts' }
  | { readonly op: 'throttledLogins' }
  | { readonly op: 'clearThrottledLogins' }

/** What each command is answered when it is not refused. */
export interface CommandReplies extends DelayReplies, StreamReplies, RouteReplies, TraceReplies {
  readonly addVhost: Done
  readonly changeVhost: Done
  readonly traceVhost: Done
  readonly deleteVhost: Done
  readonly addUser: Done
  readonly changePassword: Done
  readonly setAdditionalPassword: Done
  readonly setUserTags: Done
  readonly deleteUser: Done
  readonly setPermissions: Done
  readonly clearPermissions: Done
  readonly setTopicPermissions: Done
  readonly clearTopicPermissions: Done
  readonly setPolicy: Done
  readonly clearPolicy: Done
  /** By vhost, the highest priority first. */
  readonly listPolicies: { readonly items: readonly ListedPolicy[] }
  /** Names of the policies that apply, and what they set together. */
  readonly effectivePolicy: {
    readonly policy: string | undefined
    readonly operatorPolicy: string | undefined
    readonly definition: Readonly<Record<string, unknown>>
  }
  readonly setParameter: Done
  readonly clearParameter: Done
  readonly listParameters: {
    readonly items: readonly {
      readonly vhost: string
      readonly component: string
      readonly name: string
      readonly value: unknown
    }[]
  }
  readonly setGlobalParameter: Done
  readonly clearGlobalParameter: Done
  readonly listGlobalParameters: {
    readonly items: readonly { readonly name: string; readonly value: unknown }[]
  }
  readonly setVhostLimits: Done
  readonly setUserLimits: Done
  readonly listVhostLimits: {
    readonly items: readonly { readonly vhost: string; readonly value: Limits }[]
  }
  readonly listUserLimits: {
    readonly items: readonly { readonly user: string; readonly value: Limits }[]
  }
  readonly declareMissing: DeclarationProgress
  readonly alterDeclared: DeclarationProgress
  readonly deleteDeclared: DeclarationProgress
  readonly tryCommands: { readonly findings: readonly TrialFinding[] }
  readonly pauseQueue: Done
  readonly resumeQueue: Done
  readonly queueStatus: QueueTrouble & {
    readonly messages: number
    /** The size of their bodies. */
    readonly bytes: number
    readonly unacknowledged: number
    readonly consumers: number
    readonly paused: boolean
    /** What holds for it now: its arguments and policies together. */
    readonly settings: QueueSettings
    /** Stands for the messages that wait now (core/shard/state/queue-marks.ts). */
    readonly mark: string
    /** How many messages the mark of the command has. */
    readonly marked?: number | undefined
  }
  readonly purgeMarked: { readonly messages: number }
  readonly tailQueue: { readonly items: readonly TailedMessage[]; readonly next: number }
  readonly peekQueue: {
    readonly items: readonly PeekedMessage[]
    /** What to give as `from` to go on; undefined: that was all. */
    readonly next?: number | undefined
    /** How many of the queue's messages are on disk only. */
    readonly onDisk?: number
    /** The mark that the items are of, and how many messages it has. */
    readonly mark?: string
    readonly marked?: number
    /** Of a search: how many messages this step has looked into, and how many of them have the text. */
    readonly scanned?: number
    readonly matches?: number
  }
  readonly redriveQueue: JobProgress
  readonly moveMessages: JobProgress
  /** `moved` counts those that were deleted. */
  readonly deleteMessages: JobProgress
  /** Of the queue's last job, whatever it does with the messages. */
  readonly redriveStatus: JobProgress
  readonly cancelRedrive: JobProgress
  /** How many there were. */
  readonly closeConnections: { readonly closed: number }
  readonly listConsumers: ConsumerPage
  readonly loginAttempts: { readonly items: readonly LoginCounts[] }
  readonly openCounts: { readonly counts: readonly number[] }
  readonly logProgress: {
    readonly shards: number
    /** All that the shard has taken is stored when `committed` reaches this. -1: that is not known yet. */
    readonly barrier: number
    readonly committed: number
  }
  readonly countUncopied: { readonly items: readonly QueueCount[] }
  readonly refusingLimits: { readonly items: readonly LimitRefusals[] }
  readonly forgetLoginAttempts: Done
  readonly throttledLogins: { readonly items: readonly ThrottledLogins[] }
  readonly clearThrottledLogins: Done
  /** In the order in which they have registered. */
  readonly queueConsumers: ConsumerPage
}

export type CommandName = keyof CommandReplies

/** The commands of that name. */
export type CommandOf<K extends CommandName> = OperatorCommand & { readonly op: K }

/** What comes back for a command: why it was refused, or its reply. Look at `error` first. */
export type CommandAnswer<K extends CommandName> = Answered<CommandReplies[K]>

/** Limits of a vhost or user by RabbitMQ's names; one that is negative or missing limits nothing. */
export type Limits = Readonly<Record<string, number>>

/** How far a command on many declarations has come. */
export interface DeclarationProgress {
  /** How many it has declared, or deleted. */
  readonly changed: number
  /** Indexes of the bindings that it leaves out, since their exchange or queue is not there. */
  readonly dangling: readonly number[]
  /** Why it has stopped at the item with this index; undefined: it has not. */
  readonly stopped?: { readonly index: number; readonly error: Refusal } | undefined
}

export interface ListedPolicy {
  readonly vhost: string
  readonly name: string
  readonly pattern: string
  readonly 'apply-to': ApplyTo
  readonly definition: Readonly<Record<string, unknown>>
  readonly priority: number
}

/** Some consumers. `next`: what to give as `from` to go on; undefined: that was all. */
export interface ConsumerPage {
  readonly items: readonly ListedConsumer[]
  readonly next?: number | undefined
}

/** An address, a user, or a pair of both, with too many wrong passwords. */
export interface ThrottledLogins {
  readonly address?: string
  readonly user?: string
  readonly failures: number
  /** Logins that were refused without a check. */
  readonly refused: number
  readonly waitMs: number
}

export interface LoginCounts {
  readonly protocol: string
  readonly succeeded: number
  readonly failed: number
  /** These two are there only if counts by source were asked for. */
  readonly user?: string
  readonly address?: string
}

export interface ListedConsumer {
  readonly tag: string
  readonly vhost: string
  readonly queue: string
  readonly noAck: boolean
  readonly exclusive: boolean
  readonly prefetch: number
  readonly arguments: FieldTable
  /** Deliveries so far, and how many of them are not settled. */
  readonly delivered: number
  readonly unacked: number
  /** With a single active consumer, the others wait. */
  readonly status: 'up' | 'single_active' | 'waiting'
  /** How long it may keep a delivery, in milliseconds; undefined: as long as the node allows. */
  readonly timeoutMs?: number | undefined
  readonly user: string
  /** The name of its connection, and what the client calls that. */
  readonly connection: string
  readonly givenName?: string | undefined
  /** The number of its channel; undefined in protocols that number none. */
  readonly channel?: number | undefined
}

export interface TailedMessage extends MessageContent {
  /** Counts all messages since the recording began, also those that were left out. */
  readonly sequence: number
  /** Milliseconds since 1970. */
  readonly arrivedAt: number
}

export interface PeekedMessage extends MessageContent {
  /** Unlike the position, it never names another message. Only of one that waits. */
  readonly id?: string
  readonly position: number
  readonly persistent: boolean
  readonly deliveryCount: number
  readonly acquiredCount: number
  /** Only of a delivery that is not settled. */
  readonly consumerTag?: string | undefined
  readonly heldMs?: number
  /** Who holds it. Consumers of different channels can have the same tag. */
  readonly holder?: Pick<ListedConsumer, 'connection' | 'givenName' | 'channel'>
}
