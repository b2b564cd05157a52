// What operators change on one running node. Its main thread carries that out (core/node/supervisor/node-control.ts).

import type { Config } from './config/schema.ts'
import type { StandbyStatus } from './standby.ts'

/** The settings that can be given a value directly. None of them names a file. */
export const settableKeys = [
  'log.level',
  'vm_memory_high_watermark.relative',
  'vm_memory_high_watermark.absolute',
  'disk_free_limit.absolute',
  'disk_free_limit.relative',
] as const

export type SettableKey = (typeof settableKeys)[number]

export type NodeRequest =
  /** `value` is written as in the configuration file. */
  | { readonly op: 'set'; readonly key: SettableKey; readonly value: string }
  | { readonly op: 'reload' }
  | { readonly op: 'reopenLogs' }
  /** It changes nothing. */
  | { readonly op: 'standby' }

/** What a reload has found. It has no value of a setting that could be a secret. */
export interface Reload {
  /** Lines like `log.file.level = debug`. */
  readonly applied: readonly string[]
  /** Keys that have other values in the files than at the start. */
  readonly needs_restart: readonly string[]
  /** Lines for what was set at run time, and stays since the files have not changed it. */
  readonly kept: readonly string[]
  readonly warnings: readonly string[]
}

export interface NodeAnswer {
  readonly reload?: Reload
  readonly standby?: StandbyStatus | undefined
  /** Why nothing was changed. */
  readonly refusal?: string
  /** Why the node has not answered. */
  readonly failure?: string
}

/** `node` is the name of a node, which may be another one of the cluster. It never rejects. */
export type AskNode = (node: string, request: NodeRequest) => Promise<NodeAnswer>

/** What the threads of a broker have to know of the settings that can change. */
export interface LiveSettings {
  readonly values: Partial<Config>
  /** See NodeFacts. */
  readonly memoryLimit: number
  readonly diskLimit: number
  readonly logFiles: readonly string[]
}
