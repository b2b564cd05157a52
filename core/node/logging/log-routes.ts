// Decides by the settings which outputs get the lines of each category, from which level on, and in what form.

import { fstatSync } from 'node:fs'
import { resolve } from 'node:path'
import type { LevelSetting } from '../../../shared/config/log-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { LogCategory } from '../../../shared/log.ts'
import { logCategories } from '../../../shared/log.ts'
import { parseRotationDate } from '../config/rotation-date.ts'
import type { LineFormat } from './line-format.ts'
import { journalFormat, lineFormat } from './line-format.ts'
import type { Rotation } from './log-file.ts'

export interface LogRoute {
  readonly to: 'stdout' | 'stderr' | 'exchange' | FileTarget
  readonly level: LevelSetting
  readonly format: LineFormat
}

export interface FileTarget {
  readonly path: string
  readonly rotation: Rotation
}

/** By category; undefined is for all other lines. */
export type LogRoutes = ReadonlyMap<LogCategory | undefined, readonly LogRoute[]>

/** These values of RABBITMQ_LOGS name another output than a file. */
const noFile = /^(false$|-$|-stderr$|exchange:|journald:|$)/

export function logRoutes(config: Config): LogRoutes {
  const main = [
    ...consoleRoutes(config),
    ...fileRoutes(config, 'file', config['log.file'], config['log.file.level']),
    ...exchangeRoutes(config),
  ].filter(({ level }) => level !== 'none')
  const routes = new Map<LogCategory | undefined, readonly LogRoute[]>([[undefined, main]])
  for (const category of logCategories) {
    const own = fileRoutes(
      config,
      category,
      config[`log.${category}.file`],
      config['log.default.level'],
    )
    const level = config[`log.${category}.level`]
    const used = own.length > 0 ? own : main
    routes.set(category, level === '' ? used : used.map((route) => ({ ...route, level })))
  }
  return routes
}

/** Where the log goes, as `rabbitmq-diagnostics status` lists it. */
export function logLocations(routes: LogRoutes): string[] {
  const all = [...routes.values()].flat()
  return [...new Set(all.map(({ to }) => (typeof to === 'string' ? `<${to}>` : to.path)))]
}

/** Without systemd, `log.journald` writes as the console does, so that no line is lost. */
function consoleRoutes(config: Config): LogRoute[] {
  const { 'log.journald': hasJournal, 'log.journald.level': journalLevel } = config
  if (hasJournal && isJournal(1))
    return [{ to: 'stdout', level: journalLevel, format: journalFormat }]
  const hasConsole = config['log.console'] || /^-(stderr)?$/.test(config['log.file'])
  if (!hasConsole && !hasJournal) return []
  const level = hasConsole ? config['log.console.level'] : journalLevel
  return [{ to: config['log.console.stdio'], level, format: lineFormat(config, 'console') }]
}

/** systemd names the socket of the journal by its device and inode. */
function isJournal(fd: number): boolean {
  const { dev, ino } = fstatSync(fd, { bigint: true })
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`
}

function fileRoutes(
  config: Config,
  owner: LogCategory | 'file',
  name: string,
  level: LevelSetting,
): LogRoute[] {
  if (noFile.test(name)) return []
  const rotation = {
    date: parseRotationDate(config[`log.${owner}.rotation.date`]),
    size: config[`log.${owner}.rotation.size`],
    count: config[`log.${owner}.rotation.count`],
    compress: config[`log.${owner}.rotation.compress`],
  }
  const path = resolve(config['log.dir'], name)
  return [{ to: { path, rotation }, level, format: lineFormat(config, 'file') }]
}

function exchangeRoutes(config: Config): LogRoute[] {
  if (!config['log.exchange']) return []
  const level = config['log.exchange.level']
  return [{ to: 'exchange', level, format: lineFormat(config, 'exchange') }]
}
