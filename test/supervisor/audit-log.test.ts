// The audit log on a disk that fills up in the middle of a line.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AuditLog } from '../../core/supervisor/audit-log.ts'
import { createLog } from '../../shared/log.ts'

test('a full disk is reported once, leaves only whole lines, and its losses are counted', () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'warren-audit-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const codes: unknown[] = []
  const audit = new AuditLog(
    join(folder, 'log'),
    createLog((_level, _msg, fields) => codes.push(fields?.['code'])),
  )
  const { writeSync } = fs
  const onSmallDisk = (fd: number, bytes: Buffer, at: number): number => {
    const room = 150 - fs.fstatSync(fd).size
    if (room === 0) throw new Error('ENOSPC')
    return writeSync(fd, bytes, at, Math.min(room, bytes.length - at))
  }
  const spy = vi.spyOn(fs, 'writeSync').mockImplementation(onSmallDisk as typeof writeSync)
  syncBuiltinESMExports()
  try {
    for (const user of 'abc')
      audit.write({ event: 'login', outcome: 'ok', user, address: '::1', protocol: 'mqtt' })
  } finally {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
  audit.summarize()
  const lines = fs.readFileSync(join(folder, 'log'), 'utf8').trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { user: 'a' },
    { event: 'dropped', count: 2 },
  ])
  expect(codes).toEqual(['audit_log_failed'])
})
