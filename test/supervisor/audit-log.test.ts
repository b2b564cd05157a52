// The audit log on a disk that fills up in the middle of a line, and on a pipe that is not read.

import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AuditLog } from '../../core/node/logging/audit-log.ts'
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

/** An audit log with more lines than its pipe takes. The reader is on this thread, so a write that waits hangs. */
function fillPipe(count: number) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'warren-audit-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const path = join(folder, 'pipe')
  execFileSync('mkfifo', [path])
  const fd = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
  const logged: unknown[] = []
  const audit = new AuditLog(
    path,
    createLog((_level, _msg, fields) => logged.push(fields)),
  )
  // A pipe takes such long lines in parts.
  const details = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [i, 'x'.repeat(200)]))
  for (let i = 0; i < count; i++)
    audit.write({
      event: 'login',
      outcome: 'ok',
      user: `${i}`,
      address: '::1',
      protocol: 'mqtt',
      details,
    })
  return { audit, fd, logged, path }
}

const withPipes = test.skipIf(process.platform === 'win32')

withPipes('lines wait for a stalled reader up to a limit, and the rest is counted', async () => {
  const { audit, fd, logged } = fillPipe(1000)
  const input = new Socket({ fd, writable: false }).on('error', () => {})
  onTestFinished(() => void input.destroy())
  audit.reopen()
  const entries = []
  for await (const line of createInterface({ input })) {
    if (entries.push(JSON.parse(line)) === 100) audit.summarize()
    if (line.includes('dropped')) break
  }
  expect(entries.pop().count).toBe(1000 - entries.length)
  expect(entries.map(({ user }) => Number(user))).toEqual([...entries.keys()])
  expect(logged).toMatchObject([{ code: 'audit_log_failed' }])
})

withPipes('a pipe that has lost its reader holds nothing up, and its losses are logged', () => {
  const { audit, fd, logged } = fillPipe(200)
  const taken = Buffer.alloc(2 * 1024 * 1024)
  const lines = taken.toString('utf8', 0, fs.readSync(fd, taken)).split('\n').length - 1
  fs.closeSync(fd)
  audit.reopen()
  audit.finish()
  expect(logged.at(-1)).toMatchObject({ reason: `${200 - lines} entries are lost at the stop` })
})

withPipes('a file that replaces a stalled pipe gets only whole lines', () => {
  const { audit, fd, path } = fillPipe(200)
  onTestFinished(() => fs.closeSync(fd))
  fs.unlinkSync(path)
  audit.reopen()
  audit.finish()
  const lines = fs.readFileSync(path, 'utf8').trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line).user).at(-1)).toBe('199')
})
