// Appends lines to a file, and rotates it. Nothing here throws or waits: while the file cannot be written, its
// lines are counted.

import type { Stats } from 'node:fs'
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  renameSync,
  statSync,
} from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { finished } from 'node:stream/promises'
import type { Log } from '../../../shared/log.ts'
import type { RotationDate } from '../config/rotation-date.ts'
import { nextRotation } from '../config/rotation-date.ts'
import { LineQueue } from './line-queue.ts'

export interface Rotation {
  readonly date: RotationDate | undefined
  /** 0 sets no limit. */
  readonly size: number
  readonly count: number
  readonly compress: boolean
}

const appending = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK
const rotationRetryMs = 60_000

interface OpenFile {
  readonly fd: number
  readonly stats: Stats
  readonly lines: LineQueue
}

export class LogFile {
  rotation: Rotation
  /** Resolves when the last rotation has ended. */
  rotated: Promise<void> = Promise.resolve()
  private readonly path: string
  private readonly log: Log
  private file: OpenFile | undefined
  private lost = 0
  private mayRotateAt = 0
  /** The time of a file is too coarse to tell on which side of a date its last line was written. */
  private lastLineAt: number | undefined

  /** `log` hears of failures, and must not call `write` at once. */
  constructor(path: string, rotation: Rotation, log: Log) {
    this.path = path
    this.rotation = rotation
    this.log = log
  }

  /** Looks at the path for each line, so logrotate need not send a signal, as with RabbitMQ. */
  write(line: string): void {
    try {
      if (this.isDue(this.look())) this.rotated = this.rotate()
      this.file ??= this.open()
      if (!this.file.lines.write(line)) this.fail('its reader is too slow')
    } catch (error) {
      this.fail(error)
    }
  }

  /** The next line opens the file again. */
  close(): void {
    const { file } = this
    if (file === undefined) return
    this.file = undefined
    file.lines.discard()
    closeSync(file.fd)
  }

  /** Gives the reader of a pipe a last moment before the process ends. */
  finish(): void {
    this.file?.lines.finish()
  }

  private look(): Stats | undefined {
    const stats = statSync(this.path, { throwIfNoEntry: false })
    const open = this.file?.stats
    if (open?.ino !== stats?.ino || open?.dev !== stats?.dev) this.close()
    return stats
  }

  private open(): OpenFile {
    mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 })
    const fd = openSync(this.path, appending, 0o640)
    const lines = new LineQueue(fd, {
      onRoom: () => this.recover(),
      onFailed: (_, error) => this.fail(error),
    })
    return { fd, stats: fstatSync(fd), lines }
  }

  /** The time of the last line tells whether a date has passed since, also over a restart. */
  private isDue(stats: Stats | undefined): boolean {
    const { date, size } = this.rotation
    const [since, now] = [this.lastLineAt, Date.now()]
    this.lastLineAt = now
    if (!stats?.isFile() || stats.size === 0 || performance.now() < this.mayRotateAt) return false
    if (size > 0 && stats.size >= size) return true
    return date !== undefined && nextRotation(date, since ?? stats.mtimeMs) <= now
  }

  /** The file is moved aside at once, so that no line waits while it is compressed. */
  private async rotate(): Promise<void> {
    const full = `${this.path}.rotating`
    this.mayRotateAt = Number.POSITIVE_INFINITY
    try {
      // A rotation that has failed or was broken off is completed first.
      if (existsSync(full)) await archive(full, this.path, this.rotation)
      renameSync(this.path, full)
      this.close()
      await archive(full, this.path, this.rotation)
      this.mayRotateAt = 0
    } catch (error) {
      this.mayRotateAt = performance.now() + rotationRetryMs
      this.complain('a log file cannot be rotated', error)
    }
  }

  private fail(error: unknown): void {
    if (this.lost++ === 0) this.complain('a log file cannot be written', error)
  }

  private recover(): void {
    const { lost: lines, path: file } = this
    this.lost = 0
    if (lines > 0) this.log.warn('a log file is written again, and lacks lines', { file, lines })
  }

  private complain(text: string, error: unknown): void {
    this.log.error(text, { code: 'log_file_failed', file: this.path, reason: String(error) })
  }
}

/** Makes `full` the newest of the rotated files of `path`, which are numbered from 0 as RabbitMQ's are. */
async function archive(full: string, path: string, { count, compress }: Rotation): Promise<void> {
  if (count > 0) {
    const { createStream } = await import('rotating-file-stream')
    const nameOf = (index: number | null): string =>
      index === null ? full : `${path}.${index - 1}${compress ? '.gz' : ''}`
    // The stream rotates a file that is too large when it opens it. It gets no lines, since it
    // would lose the last ones when the process ends.
    const options = { rotate: count, size: '1B', mode: 0o640 } as const
    await finished(
      createStream(nameOf, compress ? { ...options, compress: 'gzip' } : options).end(),
    )
  }
  await rm(full, { force: true })
}
