// Appends the audit log to its file, one JSON object a line. Rotation is left to the system.

import { closeSync, fstatSync, ftruncateSync, openSync, writeSync } from 'node:fs'
import type { AuditEntry } from '../../shared/audit.ts'
import type { Log } from '../../shared/log.ts'
import { shortened } from '../../shared/log.ts'
import { TokenBucket } from '../../shared/token-bucket.ts'

const burstRefusals = 2000
const refusalIntervalMs = 10
const summaryMs = 5000

export class AuditLog {
  private readonly path: string
  private readonly log: Log
  private fd: number
  /** Anybody can cause refusals, so they are limited. A flood of one event does not hide the others. */
  private readonly refusals = { login: newBucket(), throttle: newBucket(), request: newBucket() }
  /** Entries that were too many or could not be written, and of which the file does not tell yet. */
  private dropped = 0
  private isFailing = false
  private hasHalfLine = false

  /** Throws if the file cannot be opened. */
  constructor(path: string, log: Log) {
    this.path = path
    this.log = log
    this.fd = this.open()
  }

  write(entry: AuditEntry): void {
    const isWanted = entry.outcome === 'ok' || this.refusals[entry.event].take(performance.now())
    if (isWanted && this.append(entry)) return
    if (this.dropped++ === 0) this.summarizeLater()
  }

  /** Opens the path again, after the file was renamed. If that fails, the old file stays in use. */
  reopen(): void {
    try {
      const old = this.fd
      this.fd = this.open()
      closeSync(old)
    } catch (error) {
      this.complain(error)
    }
  }

  /** Writes how many entries were dropped, if any. */
  summarize(): void {
    if (this.dropped === 0) return
    if (this.append({ event: 'dropped', count: this.dropped })) this.dropped = 0
    else this.summarizeLater()
  }

  private summarizeLater(): void {
    setTimeout(() => this.summarize(), summaryMs).unref()
  }

  private open(): number {
    return openSync(this.path, 'a', 0o640)
  }

  private append(entry: object): boolean {
    const line = JSON.stringify({ time: new Date().toISOString(), ...entry }, bounded)
    try {
      this.writeWhole(Buffer.from(`${line}\n`))
      this.isFailing = false
    } catch (error) {
      if (!this.isFailing) this.complain(error)
      this.isFailing = true
    }
    return !this.isFailing
  }

  /** A disk that fills up takes a part of a line. That is cut off, so that every line stays JSON. */
  private writeWhole(line: Buffer): void {
    let written = 0
    try {
      if (this.hasHalfLine) writeSync(this.fd, '\n')
      this.hasHalfLine = false
      while (written < line.length) written += writeSync(this.fd, line, written)
    } catch (error) {
      if (written > 0) this.cutOff(written)
      throw error
    }
  }

  private cutOff(bytes: number): void {
    try {
      const { size } = fstatSync(this.fd)
      if (size >= bytes) ftruncateSync(this.fd, size - bytes)
    } catch {
      // The file may be append-only.
      this.hasHalfLine = true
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
