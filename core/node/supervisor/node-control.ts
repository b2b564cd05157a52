// Changes the settings of a running node, for the HTTP API and for SIGHUP. It works on the main thread, which has
// the log. What is set here lasts until the process ends.

import type { LogLine } from '../../../shared/bus/mail.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'
import type { LiveSettings, NodeAnswer, NodeRequest, Reload } from '../../../shared/node-control.ts'
import { hideUrlSecrets } from '../../../shared/redaction.ts'
import { availableBytes, highWatermarkBytes } from '../config/available-memory.ts'
import {
  differingKeys,
  keysForRestart,
  liveKeys,
  reloadedKeys,
  valuesAfterSetting,
  valuesOf,
} from '../config/changes.ts'
import type { LoadedConfig } from '../config/load.ts'
import { loadConfig } from '../config/load.ts'
import { ConfigError } from '../config/resolution.ts'
import type { AuditLog } from '../logging/audit-log.ts'
import type { NodeLog } from '../logging/node-log.ts'
import { chooseDiskLimit } from './disk-limit.ts'
import { diskLimitBytes } from './disk-watch.ts'
import type { StandbyLink } from './standby-link.ts'

export interface NodeControlParts {
  /** As it was read at the start. */
  readonly loaded: LoadedConfig
  /** The same, with all that depends on the data directory. */
  readonly config: Config
  readonly nodeLog: NodeLog
  readonly auditLog: AuditLog | undefined
  readonly standby?: Pick<StandbyLink, 'status'> | undefined
}

/** A supervisor, or the node of a cluster. */
interface Controlled {
  setLive(live: LiveSettings): void
  /** Reads the certificates again. */
  reload(): void
  publishLog(line: Omit<LogLine, 'node'>): void
}

export class NodeControl {
  live: LiveSettings
  private readonly parts: NodeControlParts
  private lastRead: LoadedConfig
  /** What is in effect, without and with what was set by hand. */
  private configured: Config
  private config: Config
  private node: Controlled | undefined
  /** Requests are carried out one after the other. */
  private last: Promise<unknown> = Promise.resolve()

  constructor(parts: NodeControlParts) {
    this.parts = parts
    this.lastRead = parts.loaded
    this.configured = parts.config
    this.config = parts.config
    this.live = this.describe()
  }

  connect(node: Controlled): void {
    this.node = node
    node.setLive(this.live)
    this.parts.nodeLog.onExchangeLine = (line) => node.publishLog(line)
  }

  /** Never rejects. */
  carryOut(request: NodeRequest): Promise<NodeAnswer> {
    const answer = this.last
      .then(() => this.run(request))
      .catch((error: Error) => {
        const refusal = hideUrlSecrets(error.message)
        const code = error instanceof ConfigError ? 'reload_failed' : 'internal_error'
        if (request.op === 'reload')
          this.parts.nodeLog.log.error('the settings stay as they are', { code, reason: refusal })
        return { refusal }
      })
    this.last = answer
    return answer
  }

  /** Certificates and logs are renewed even if the configuration has a mistake. */
  async onSignal(): Promise<void> {
    this.reopenLogs()
    this.node?.reload()
    const { reload } = await this.carryOut({ op: 'reload' })
    if (reload === undefined || reload.applied.length === 0) return
    this.parts.auditLog?.write({
      event: 'request',
      outcome: 'ok',
      user: undefined,
      address: undefined,
      protocol: 'signal',
      action: 'reload',
      details: { applied: reload.applied },
    })
  }

  private async run(request: NodeRequest): Promise<NodeAnswer> {
    if (request.op === 'standby') return { standby: this.parts.standby?.status() }
    if (request.op === 'reload') return { reload: await this.reload() }
    if (request.op === 'reopenLogs') this.reopenLogs()
    else {
      const { key, value } = request
      const values = valuesAfterSetting(this.configured, key, value)
      // The new level may hide this line.
      this.parts.nodeLog.log.warn(`${key} is set to ${value} until the next start`)
      this.apply(values)
    }
    return {}
  }

  private reopenLogs(): void {
    this.parts.auditLog?.reopen()
    this.parts.nodeLog.reopen()
  }

  private async reload(): Promise<Reload> {
    const { loaded: started, nodeLog } = this.parts
    const { data_dir: folder, shards } = this.config
    const loaded = loadConfig(started.sources)
    const diskLimit = await chooseDiskLimit(loaded, folder, shards, nodeLog.log)
    const read = { ...loaded.config, 'disk_free_limit.absolute': diskLimit }
    const before = this.config
    const values = valuesOf(read, reloadedKeys(this.lastRead, loaded))
    this.lastRead = loaded
    this.configured = { ...this.configured, ...values }
    this.apply(values)
    const reload = {
      applied: this.linesThatDifferFrom(before),
      needs_restart: keysForRestart(started, loaded),
      kept: this.linesThatDifferFrom(this.configured),
      warnings: loaded.warnings
        .filter((each) => !started.warnings.includes(each))
        .map(hideUrlSecrets),
    }
    const told = Object.entries(reload).filter(([, list]) => list.length > 0)
    const level = reload.needs_restart.length + reload.warnings.length > 0 ? 'warn' : 'info'
    nodeLog.log[level]('the configuration was read again', Object.fromEntries(told))
    return reload
  }

  private linesThatDifferFrom(other: Config): string[] {
    const lineOf = (key: ConfigKey): string => {
      const value = this.config[key]
      if (key === 'node_tags')
        return `${key} = ${JSON.stringify(Object.fromEntries(this.config[key]))}`
      return value === '' ? `${key} is not set` : `${key} = ${value}`
    }
    return differingKeys(this.config, other)
      .filter((key) => liveKeys.includes(key))
      .map(lineOf)
  }

  private apply(values: Partial<Config>): void {
    this.config = { ...this.config, ...values }
    this.parts.nodeLog.configure(this.config)
    this.live = this.describe()
    this.node?.setLive(this.live)
  }

  private describe(): LiveSettings {
    const { config } = this
    const available = availableBytes(config)
    return {
      values: valuesOf(config, liveKeys),
      memoryLimit: highWatermarkBytes(config, available),
      diskLimit: diskLimitBytes(config, available),
      logFiles: this.parts.nodeLog.locations,
    }
  }
}
