// The log for operators: structured lines on standard output, written by pino.

import type { Config } from '../../shared/config/schema.ts'
import type { Log, LogFields, LogLevel } from '../../shared/log.ts'
import { createLog, mapTexts } from '../../shared/log.ts'
import { hideUrlSecrets } from '../../shared/redaction.ts'
import { LogOutput } from './log-output.ts'

/** Makes a log that can be used at once. Its lines are kept in memory until pino is loaded. */
export function createConsoleLog(config: Config): Log {
  const early: [LogLevel, string, LogFields | undefined][] = []
  let write = (level: LogLevel, msg: string, fields: LogFields | undefined): void => {
    early.push([level, msg, fields])
  }
  void openPino(config).then((opened) => {
    write = opened
    for (const line of early) write(...line)
  })
  return createLog((level, msg, fields) => write(level, msg, fields))
}

type Write = (level: LogLevel, msg: string, fields: LogFields | undefined) => void

/** Loading pino takes about as long as starting a thread, so it is done while threads start. */
async function openPino(config: Config): Promise<Write> {
  const { pino, stdTimeFunctions } = await import('pino')
  const level = config['log.console'] ? config['log.console.level'] : 'none'
  const options = {
    level: level === 'none' ? 'silent' : level === 'warning' ? 'warn' : level,
    base: null,
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  }
  // Node.js makes a pipe or a socket non-blocking when `process.stdout` is first used.
  const out = new LogOutput(process.stdout.fd, (lines) =>
    logger.warn({ lines }, 'lines of this log were dropped, since its reader is too slow'),
  )
  const plain = { write: (line: string) => out.write(formatPlain(line)) }
  const logger = pino(options, config['log.console.formatter'] === 'json' ? out : plain)
  return (lineLevel, msg, fields) => {
    if (!logger.isLevelEnabled(lineLevel)) return
    logger[lineLevel](mapTexts(fields ?? {}, hideUrlSecrets), hideUrlSecrets(msg))
  }
}

/** Turns a JSON line of pino into plain text: time, level, message, then the fields as `name=value`. */
export function formatPlain(line: string): string {
  const { time, level, msg, ...fields } = JSON.parse(line) as Record<string, unknown>
  const facts = Object.entries(fields).map(([name, value]) => ` ${name}=${formatField(value)}`)
  const day = String(time).replace('T', ' ').replace('Z', '')
  return `${day} [${level}] ${escapeControls(`${msg}${facts.join('')}`)}\n`
}

/** Names that clients have chosen must neither begin a line of their own nor control a terminal. */
function escapeControls(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\p{Zl}\p{Zp}]/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

function formatField(value: unknown): string {
  if (typeof value === 'string' && /^[^\s"=]+$/.test(value)) return value
  return JSON.stringify(value)
}
