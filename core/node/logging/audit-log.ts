// Appends the audit log to its file or pipe, one JSON object a line. Rotation is left to the system.

import { closeSync, constants, fstatSync, ftruncateSync, openSync } from 'node:fs'
import type { AuditEntry } from '../../../shared/audit.ts'
import type { Log } from '../../../shared/log.ts'
import { shortened } from '../../../shared/log.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { LineQueue } from './line-queue.ts'

const burstRefusals = 2000
const refusalIntervalMs = 10
const summaryMs = 5000
const appending = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT

export class AuditLog {
  private readonly path: string
  private readonly log: Log
  private fd: number
  /** Anybody can cause refusals, so they are limited. A flood of one event does not hide the others. */
  private readonly refusals = { login: newBucket(), throttle: newBucket(), request: newBucket() }
  /** Entries that were too many or could not be written, and of which the file does not tell yet. */
  private dropped = 0
  private isFailing = false
  private readonly lines: LineQueue

  /** Throws if the file cannot be opened. */
  constructor(path: string, log: Log) {
    this.path = path
    this.log = log
    // Only the start waits until a pipe has a reader.
    this.fd = this.open(appending)
    this.lines = new LineQueue(this.fd, {
      onRoom: () => {
        this.isFailing = false
      },
      onFailed: (entries, error) => this.fail(entries, error),
      cutOff: (bytes) => this.cutOff(bytes),
    })
    this.reopen()
  }

  write({ isUncut, ...entry }: AuditEntry): void {
    const isWanted = entry.outcome === 'ok' || this.refusals[entry.event].take(performance.now())
    if (isWanted) this.append(entry, 1, isUncut)
    else this.drop(1)
  }

  /** Opens the path again, after the file was renamed. If that fails, the old file stays in use. */
  reopen(): void {
    try {
      const old = this.fd
      this.fd = this.open(appending | constants.O_NONBLOCK)
      this.lines.switchTo(this.fd)
      closeSync(old)
    } catch (error) {
      this.complain(error)
    }
  }

  /** Writes how many entries were dropped, if any. */
  summarize(): void {
    const count = this.dropped
    this.dropped = 0
    if (count > 0) this.append({ event: 'dropped', count }, count)
  }

  /** Writes what it can before the process ends, and logs how much that leaves. */
  finish(): void {
    this.summarize()
    const lost = this.lines.finish() + this.dropped
    if (lost > 0) this.complain(`${lost} entries are lost at the stop`)
  }

  private drop(entries: number): void {
    if (this.dropped === 0) setTimeout(() => this.summarize(), summaryMs).unref()
    this.dropped += entries
  }

  private fail(entries: number, error: unknown): void {
    if (!this.isFailing) this.complain(error)
    this.isFailing = true
    this.drop(entries)
  }

  private open(flags: number): number {
    return openSync(this.path, flags, 0o640)
  }

  private append(entry: object, entries: number, isUncut = false): void {
    const text = JSON.stringify(
      { time: new Date().toISOString(), ...entry },
      isUncut ? undefined : bounded,
    )
    if (!this.lines.write(`${text}\n`, entries)) this.fail(entries, 'its reader is too slow')
  }

  /** A disk that fills up takes a part of a line. That is cut off, so that every line stays JSON. */
  private cutOff(bytes: number): boolean {
    try {
      const { size } = fstatSync(this.fd)
      if (size >= bytes) ftruncateSync(this.fd, size - bytes)
      return true
    } catch {
      // The file may be append-only.
      return false
    }
  }

  private complain(error: unknown): void {
    this.log.error('the audit log cannot be written', {
      code: 'audit_log_failed',
      file: this.path,
      reason: String(error),
    })
  }
}

function newBucket(): TokenBucket {
  return new TokenBucket(burstRefusals, refusalIntervalMs)
}

function bounded(_name: string, value: unknown): unknown {
  return typeof value === 'string' ? shortened(value) : value
}
