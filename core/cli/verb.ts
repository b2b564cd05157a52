// The definition of a verb. Help, completion and the table in README.md are made from it. `run` gets the
// arguments in the order of the list `arguments`.

import type { Api } from './client/api.ts'
import type { SavedTarget } from './client/contexts.ts'
import type { Target } from './client/target.ts'
import type { Listing, Report } from './output/result.ts'

/** The names under which the program can be started. */
export type ToolName =
  | 'warren'
  | 'rabbitmqctl'
  | 'rabbitmq-diagnostics'
  | 'rabbitmq-queues'
  | 'rabbitmq-streams'
  | 'rabbitmq-upgrade'
  | 'rabbitmq-plugins'
  | 'rabbitmqadmin'

/** What the parser and the help need to know. */
export interface Command {
  /** One word, or two as in `context add`. */
  readonly name: string
  /** Says what the verb does, beginning with a verb in lower case. */
  readonly about: string
  readonly arguments?: readonly Argument[]
  readonly options?: Options
  /** Command lines without the name of the program. */
  readonly examples?: readonly string[]
  /** Ends the help. */
  readonly notes?: string
}

export interface Verb extends Command {
  /** How long to wait for an answer without `--timeout`, if 60 seconds are not enough. */
  readonly timeoutSeconds?: number
  /** Throws if the arguments are wrong. It runs before anything is printed. */
  readonly check?: (...given: string[]) => void
  /** Printed before the verb runs, unless the output is for a program. */
  readonly banner?: (call: Call, ...given: string[]) => string
  readonly run: (call: Call, ...given: string[]) => Promise<Result> | Result
}

/** What a verb prints. Undefined means success without further output. */
export type Result = Listing | Report | string | undefined

export interface Argument {
  readonly name: string
  readonly about?: string
  readonly optional?: boolean
  /** Whether it takes all remaining words. Only the last argument can do this. */
  readonly many?: boolean
  /** What completion offers: a fixed list, or the names of all objects of a kind. */
  readonly choices?: readonly string[] | NamedKind
}

export type NamedKind = 'queues' | 'exchanges' | 'users' | 'vhosts' | 'connections' | 'contexts'

export type Options = Readonly<Record<string, Option>>

export interface Option {
  readonly about: string
  /** The name of the value in the help. An option without a value is a switch. `code...` takes all words up to the next option. */
  readonly value?: string
  /** The letter of the short form. */
  readonly short?: string
  /** Whether the option is only accepted for the sake of scripts. It has no effect and is not in the help. */
  readonly ignored?: boolean
  readonly many?: boolean
}

/** What a verb gets when it runs. */
export interface Call {
  readonly tool: ToolName
  readonly api: Api
  readonly target: Target
  /** The part of the target that was given by options. */
  readonly given: SavedTarget
  readonly vhost: string
  /** The name of the node in the messages of RabbitMQ's tools. */
  readonly node: string
  readonly timeoutMs: number
  /** Whether to print nothing but results. */
  readonly quiet: boolean
  /** Returns whether an option was given. */
  has(option: string): boolean
  /** Returns the value of an option, or undefined if it was not given. */
  option(name: string): string | undefined
  /** Returns all values of an option that can be given more than once. */
  all(option: string): readonly string[]
  /** Prints a line immediately. Verbs that run for long need it. */
  print(line: string): void
}
