import { expect, test } from 'vitest'
import { createLimitedLog } from '../../../gateways/host/limited-log.ts'

test('a flood of lines is counted instead of written, and long texts are cut', () => {
  let now = 0
  const timers: (() => void)[] = []
  const lines: string[] = []
  const log = createLimitedLog(
    { now: () => now, wall: () => now, callAt: (_, call) => timers.push(call) },
    (_, msg, fields) => lines.push(msg + (fields?.['user'] ?? '')),
  )
  for (let i = 0; i < 5000; i++) log.warn('refused')
  log.info('another level')
  now += 5000
  for (const call of timers) call()
  log.warn('by ', { user: 'x'.repeat(60_000) })
  expect(lines.slice(2000)).toEqual([
    'another level',
    '3000 log lines were dropped, since there were too many',
    `by ${'x'.repeat(2000)}...`,
  ])
})
