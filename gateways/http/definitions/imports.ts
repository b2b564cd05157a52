// Imports of definitions: those that are under way, and the last ones that were. An import goes on when its
// client hangs up, and the log tells how it has ended.

import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { ImportStep } from '../../../shared/definitions/import.ts'
import { runSteps } from '../../../shared/definitions/import.ts'
import { firstWarnings, logWarnings } from '../../../shared/definitions/warnings.ts'
import { plainTextOf } from '../../../shared/errors.ts'
import type { Api } from '../api.ts'
import { ApiError, badRequest } from '../api-error.ts'
import { askLinks } from '../link-status.ts'
import type { Json } from '../lists/list.ts'
import type { Plan } from './plan.ts'
import { stepsOfPlan } from './plan.ts'
import { sendCommand } from './send-command.ts'
import type { UploadPlan } from './upload-plan.ts'

/** How many imports are remembered. */
const importsMax = 20

/** One import. It begins when it is made. It does not keep its plan afterwards, which is large and has secrets. */
export class Import {
  readonly id: number
  /** Resolves when it has ended, whether all is done or not. */
  readonly end: Promise<void>
  private readonly api: Api
  private readonly asked: Omit<ImportRequest, 'plan'>
  private readonly startedAt: number
  private readonly total: number
  private endedAt: number | undefined
  private done: number
  private isCancelled: boolean
  private isLogged: boolean
  private readonly warnings: readonly string[]
  private linksStopped: Promise<unknown> | undefined
  /** Why it has ended before everything was done. */
  error: ApiError | undefined

  constructor(api: Api, id: number, { plan: { plan, warnings }, ...asked }: ImportRequest) {
    const { missing, altered, deletions } = plan
    this.id = id
    this.api = api
    this.asked = asked
    this.startedAt = api.host.wall()
    this.total =
      Object.values(missing).reduce((sum, { length }) => sum + length, 0) +
      altered.length +
      deletions.reduce((sum, { count }) => sum + count, 0)
    this.endedAt = undefined
    this.done = 0
    this.isCancelled = false
    this.isLogged = false
    this.warnings = firstWarnings([
      ...plan.changes
        .filter(({ action }) => action === 'conflict')
        .map(({ what }) => `${what} differs from the file, and stays as it is`),
      ...warnings,
    ])
    this.error = undefined
    this.end = this.run(plan)
  }

  get isRunning(): boolean {
    return this.endedAt === undefined
  }

  /** What was imported stays. */
  cancel(reason: string): void {
    if (!this.isRunning) return
    this.isCancelled = true
    this.error ??= new ApiError(409, 'cancelled', reason)
  }

  toJson(): Json {
    const { user, vhost } = this.asked
    return {
      id: this.id,
      user,
      vhost: vhost ?? null,
      running: this.isRunning,
      done: this.done,
      left: this.total - this.done,
      started_at: this.startedAt,
      ended_at: this.endedAt ?? null,
      error: this.error?.error ?? null,
      reason: this.error?.reason ?? null,
      warnings: this.warnings,
    }
  }

  /** Tells operators how it has ended, or that it ends now. */
  log(): void {
    if (this.isLogged) return
    this.isLogged = true
    const { audit, log, wall } = this.api.host
    const { address, user, vhost } = this.asked
    const outcome = this.error === undefined ? 'ok' : 'failed'
    const details = { done: this.done, left: this.total - this.done }
    audit({
      event: 'request',
      outcome,
      user,
      address,
      protocol: 'http',
      vhost,
      action: 'import',
      details,
    })
    const fields = { user, ...(vhost === undefined ? {} : { vhost }) }
    logWarnings(log, 'imported definitions', this.warnings)
    const ms = (this.endedAt ?? wall()) - this.startedAt
    if (this.error === undefined) {
      log.info(`imported definitions in ${ms} ms: ${this.done} changes`, fields)
    } else {
      const { reason } = this.error
      const text = `an import of definitions has ended after ${this.done} of ${this.total} changes`
      log.warn(text, { ...fields, reason })
    }
  }

  private async run(plan: Plan): Promise<void> {
    const { host } = this.api
    const refused = await runSteps(
      this.steps(plan),
      (command) => this.send(command),
      (done) => {
        this.done = done
      },
    )
    if (refused !== undefined) {
      const { error, label } = refused
      const text = `${label}: ${plainTextOf(error)}. The import has ended after ${this.done} of ${this.total} changes, which stay.`
      this.error =
        error.reason === 'diskFull'
          ? new ApiError(503, 'service_unavailable', text)
          : badRequest(text)
    }
    this.endedAt = host.wall()
    this.log()
  }

  private async send<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    const { host } = this.api
    if (command.op === 'deleteDeclared') {
      // Deleted links run for another moment, unless somebody asks for their status.
      this.linksStopped ??= askLinks(host, { links: 'all' }).catch(() => undefined)
      await this.linksStopped
    }
    return sendCommand(this.api, command)
  }

  private *steps(plan: Plan): Generator<ImportStep> {
    for (const step of stepsOfPlan(plan)) {
      if (this.isCancelled) return
      yield step
    }
  }
}

interface ImportRequest {
  readonly plan: Omit<UploadPlan, 'now'>
  readonly user: string
  readonly address: string
  /** Undefined: it is for the node. */
  readonly vhost: string | undefined
}

export class Imports {
  private readonly api: Api
  private readonly imports: Map<number, Import>
  private lastId: number

  constructor(api: Api) {
    this.api = api
    this.imports = new Map()
    this.lastId = 0
  }

  start(asked: ImportRequest): Import {
    const started = new Import(this.api, ++this.lastId, asked)
    this.imports.set(started.id, started)
    for (const [id, { isRunning }] of this.imports) {
      if (this.imports.size > importsMax && !isRunning) this.imports.delete(id)
    }
    return started
  }

  get(id: number): Import | undefined {
    return this.imports.get(id)
  }

  /** The latest first. */
  list(): readonly Import[] {
    return [...this.imports.values()].reverse()
  }

  /** The broker stops. */
  close(): void {
    for (const each of this.imports.values()) {
      if (!each.isRunning) continue
      each.cancel('the broker stops')
      each.log()
    }
  }
}
