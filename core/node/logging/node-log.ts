// The log for operators. All threads and processes of a node send their lines to the main thread, where pino makes
// records of them, and this hands those to the outputs.

import type { LogLine } from '../../../shared/bus/mail.ts'
import { logLevels } from '../../../shared/config/log-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { keepNewest } from '../../../shared/keep-newest.ts'
import type { Log, LogCategory, LogFields, LogLevel } from '../../../shared/log.ts'
import { createLog, mapTexts } from '../../../shared/log.ts'
import { hideUrlSecrets } from '../../../shared/redaction.ts'
import type { LogRecord } from './line-format.ts'
import { levelNames } from './line-format.ts'
import { LogFile } from './log-file.ts'
import { LogOutput, writeError } from './log-output.ts'
import type { FileTarget, LogRoute, LogRoutes } from './log-routes.ts'
import { logLocations, logRoutes } from './log-routes.ts'

type Line = [level: LogLevel, msg: string, fields: LogFields | undefined]

const repetitionMs = 60_000
const rememberedLines = 10_000

export class NodeLog {
  /** Can be used at once. Its lines are kept in memory until pino is loaded. */
  readonly log: Log = createLog((...line) => this.write(line))
  /** Gets the lines for `amq.rabbitmq.log`. It must not log. */
  onExchangeLine: (line: Omit<LogLine, 'node'>) => void = () => {}
  private routes: LogRoutes = new Map()
  private isExchangeJson = false
  private readonly quietUntil: Map<string, number> = new Map()
  private readonly early: Line[] = []
  private logger: Record<LogLevel, (fields: LogFields, msg: string) => void> | undefined
  private readonly consoles: Partial<Record<'stdout' | 'stderr', LogOutput>> = {}
  private readonly files: Map<string, LogFile> = new Map()
  /** What outputs say of themselves waits until they are done with their line. */
  private readonly outputLog: Log = createLog((...line) =>
    queueMicrotask(() => this.tellOfOutput(line)),
  )

  constructor(config: Config) {
    this.configure(config)
    void this.openPino()
    process.on('exit', () => {
      for (const file of this.files.values()) file.finish()
    })
  }

  get locations(): string[] {
    return logLocations(this.routes)
  }

  configure(config: Config): void {
    this.routes = logRoutes(config)
    this.isExchangeJson = config['log.exchange.formatter'] === 'json'
    const { locations } = this
    for (const [path, file] of this.files) {
      if (locations.includes(path)) continue
      file.close()
      this.files.delete(path)
    }
  }

  /** Lets go of all files. The next line for each opens it again. */
  reopen(): void {
    for (const file of this.files.values()) file.close()
  }

  /** Loading pino takes about as long as starting a thread, so it is done while threads start. */
  private async openPino(): Promise<void> {
    const { pino, stdTimeFunctions } = await import('pino')
    const options = {
      level: 'debug',
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label: string) => ({ level: label }) },
    }
    this.logger = pino(options, { write: (json: string) => this.distribute(JSON.parse(json)) })
    for (const line of this.early.splice(0)) this.write(line)
  }

  private write(line: Line): void {
    const [level, msg, fields = {}] = line
    if (this.logger === undefined) this.early.push(line)
    else if (this.routesOf(level, fields).length > 0)
      this.logger[level](mapTexts(fields, hideUrlSecrets), hideUrlSecrets(msg))
  }

  private routesOf(level: LogLevel, { category }: LogFields): LogRoute[] {
    const severity = logLevels.indexOf(levelNames[level].full)
    const routes = this.routes.get(category as LogCategory | undefined) ?? []
    return routes.filter((route) => severity >= logLevels.indexOf(route.level))
  }

  private distribute(record: LogRecord): void {
    for (const { to, format } of this.routesOf(record.level, record)) {
      const text = format(record)
      if (to === 'exchange') this.publish(record, text)
      else (typeof to === 'string' ? this.consoleOf(to) : this.fileOf(to)).write(text)
    }
  }

  /** A queue may complain of the very message that carries its last complaint, so a repetition is left out. */
  private publish({ category, level, msg, time }: LogRecord, text: string): void {
    if (category === 'queue') {
      const now = performance.now()
      if (now < (this.quietUntil.get(msg) ?? 0)) return
      keepNewest(this.quietUntil.set(msg, now + repetitionMs), rememberedLines)
    }
    const { isExchangeJson: isJson } = this
    this.onExchangeLine({ level: levelNames[level].full, text, isJson, time: Date.parse(time) })
  }

  private consoleOf(name: 'stdout' | 'stderr'): LogOutput {
    // Node.js makes a pipe or a socket non-blocking when its stream is first used.
    this.consoles[name] ??= new LogOutput(process[name].fd, (lines) =>
      this.outputLog.warn('lines of this log were dropped, since its reader is too slow', {
        lines,
      }),
    )
    return this.consoles[name]
  }

  private fileOf({ path, rotation }: FileTarget): LogFile {
    const file = this.files.get(path) ?? new LogFile(path, rotation, this.outputLog)
    this.files.set(path, file)
    file.rotation = rotation
    return file
  }

  /** A file that fails may be the only output, and cannot tell of that itself. */
  private tellOfOutput(line: Line): void {
    const [level, msg, fields] = line
    this.write(line)
    const isShown = this.routesOf(level, {}).some(({ to }) => to === 'stdout' || to === 'stderr')
    if (level === 'error' && !isShown) writeError(`warren: ${msg}: ${fields?.['reason']}\n`)
  }
}
