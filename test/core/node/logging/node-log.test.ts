import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { nextRotation, parseRotationDate } from '../../../../core/node/config/rotation-date.ts'
import { journalFormat, lineFormat } from '../../../../core/node/logging/line-format.ts'
import type { Rotation } from '../../../../core/node/logging/log-file.ts'
import { LogFile } from '../../../../core/node/logging/log-file.ts'
import { logLocations, logRoutes } from '../../../../core/node/logging/log-routes.ts'
import { NodeLog } from '../../../../core/node/logging/node-log.ts'
import type { Config } from '../../../../shared/config/schema.ts'
import { createLog, inCategory } from '../../../../shared/log.ts'
import { eventually } from '../../../support/wait.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'warren-log-'))
})
afterEach(() => {
  vi.unstubAllEnvs()
  vi.useRealTimers()
  rmSync(folder, { recursive: true })
})

const configOf = (set: string[], env = {}): Config => loadConfig({ env, set }).config
const read = (name: string): string =>
  existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : ''

describe('the form of a line', () => {
  const time = '2026-01-02T03:04:05.006Z'
  const record = { level: 'warn', time, a: 'x y', n: 5, msg: 'it is\nso' } as const
  const text = 'it is\\u000aso a="x y" n=5'

  test.each([
    [[], `2026-01-02 03:04:05.006 [warn] ${text}`],
    [['=json'], JSON.stringify(record)],
    [
      ['.time_format=rfc3339_T', '.level_format=lc'],
      `2026-01-01T23:34:05.006000-03:30 [warning] ${text}`,
    ],
    [['.time_format=lager_default', '.level_format=uc3'], `2026-01-01 23:34:05.006 [WRN] ${text}`],
    [['.time_format=epoch_secs', '.plaintext.format=$n|$time|$none|'], '5|1767323045||'],
    [
      ['=json', '.time_format=epoch_usecs', '.json.field_map=msg:m time:ts a:-'],
      '{"m":"it is\\nso","ts":1767323045006000,"level":"warn","n":5}',
    ],
    [
      ['=json', '.json.verbosity_map=info:2 warning:1 *:0', '.json.field_map=verbosity:v *:-'],
      '{"v":1}',
    ],
  ])('%j', (settings, line) => {
    vi.stubEnv('TZ', 'America/St_Johns')
    const config = configOf(settings.map((each) => `log.file.formatter${each}`))
    expect(lineFormat(config, 'file')(record)).toBe(`${line}\n`)
  })

  test('the journal gets the priority, and no time', () => {
    expect(journalFormat(record)).toBe(`<4>${text}\n`)
  })
})

describe('where the log goes', () => {
  const own = expect.stringMatching(/^\/logs\/warren@.*\.log$/)

  test.each([
    [[], {}, ['<stdout>']],
    [['log.console=false'], {}, []],
    [['log.dir=/logs', 'log.file=a.log'], {}, ['<stdout>', '/logs/a.log']],
    [['data_dir=/data', 'log.file=a.log', 'log.console=false'], {}, ['/data/log/a.log']],
    [['log.dir=/logs'], {}, ['<stdout>', own]],
    [['log.dir=/logs', 'log.console=true'], {}, ['<stdout>']],
    [['log.dir=/logs', 'log.console=true', 'log.file.level=info'], {}, ['<stdout>', own]],
    [['log.dir=/logs', 'log.file=false'], {}, ['<stdout>']],
    [['log.file=/dev/stdout'], {}, ['/dev/stdout']],
    [['log.journald=true', 'log.console=false'], {}, ['<stdout>']],
    [['log.dir=/logs', 'log.file=a'], { RABBITMQ_LOG_BASE: '/b' }, ['<stdout>', '/logs/a']],
    [['log.file=a'], { RABBITMQ_LOG_BASE: '/b' }, ['<stdout>', '/b/a']],
    [['log.console=false'], { RABBITMQ_LOGS: '-' }, ['<stdout>']],
    [[], { RABBITMQ_LOGS: '-stderr' }, ['<stderr>']],
    [[], { RABBITMQ_LOGS: '/c.log' }, ['<stdout>', '/c.log']],
  ])('%j %j', (set, env, locations) => {
    expect(logLocations(logRoutes(configOf(set, env)))).toEqual(locations)
  })

  test('a queue cannot feed the exchange with its complaints about the log', async () => {
    const nodeLog = new NodeLog(configOf(['log.console=false', 'log.exchange=true']))
    const published: string[] = []
    nodeLog.onExchangeLine = ({ level }) => {
      published.push(level)
      if (published.length < 9) queueMicrotask(() => inCategory(nodeLog.log, 'queue').warn('full'))
    }
    nodeLog.log.info('the first')
    await eventually('the queue has complained', () => published.length > 1)
    expect(published).toEqual(['info', 'warning'])
  })

  test('a category has its own level, or its own file', async () => {
    const { log } = new NodeLog(
      configOf([
        'log.console=false',
        `log.dir=${folder}`,
        'log.file=main',
        'log.file.level=notice',
        'log.file.formatter.plaintext.format=$msg',
        'log.connection.level=none',
        'log.queue.level=debug',
        'log.channel.file=channels',
      ]),
    )
    const connections = inCategory(log, 'connection')
    log.info('too low')
    connections.error('silenced', { code: 'connection_error' })
    connections.error('of a channel', { code: 'channel_error' })
    connections.error('a fault', { code: 'internal_error' })
    inCategory(log, 'queue').debug('of a queue')
    log.warn('at amqp://me:secret@host')
    await eventually('the last line is written', () => read('main').includes('@host'))
    expect(read('main')).toMatch(/^a fault code=internal_error\nof a queue\nat amqp:\S+\n$/)
    expect(read('main')).not.toContain('secret')
    expect(read('channels')).toBe('of a channel code=channel_error\n')
  })
})

describe('a log file', () => {
  function open(rotation: Partial<Rotation> = {}, path = join(folder, 'log')) {
    const told: unknown[] = []
    const log = createLog((_, msg, fields) => told.push({ msg, ...fields }))
    const never = { date: undefined, size: 0, count: 0, compress: false }
    const file = new LogFile(path, { ...never, ...rotation }, log)
    const write = async (...lines: string[]): Promise<void> => {
      for (const line of lines) {
        file.write(line)
        await file.rotated
      }
    }
    return { told, write }
  }

  test('is rotated by its size, and the oldest is deleted', async () => {
    await open({ size: 2, count: 2 }).write(...'abcdefg')
    expect(readdirSync(folder).map((name) => [name, read(name)])).toEqual([
      ['log', 'g'],
      ['log.0', 'ef'],
      ['log.1', 'cd'],
    ])
  })

  test('is rotated if its date has passed while the broker was down, and compressed', async () => {
    writeFileSync(join(folder, 'log'), 'old')
    utimesSync(join(folder, 'log'), 0, 0)
    await open({ date: parseRotationDate('$M1D0'), count: 1, compress: true }).write('new')
    expect(readdirSync(folder)).toEqual(['log', 'log.0.gz'])
    expect(read('log')).toBe('new')
    expect(gunzipSync(readFileSync(join(folder, 'log.0.gz'))).toString()).toBe('old')
  })

  test('is rotated once at its date, however close to that its lines come', async () => {
    const { write } = open({ date: parseRotationDate('$D0'), count: 3 })
    for (const ms of [-2, -1, 0, 1]) {
      vi.setSystemTime(Date.parse('2026-01-02T00:00') + ms)
      await write(`${ms} `)
    }
    expect(readdirSync(folder).map(read)).toEqual(['0 1 ', '-2 -1 '])
  })

  test('loses nothing to a rotation that was broken off', async () => {
    writeFileSync(join(folder, 'log.rotating'), 'left')
    await open({ size: 1, count: 3 }).write('a', 'b', 'c')
    expect(['log.2', 'log.1', 'log.0', 'log'].map(read).join('')).toBe('leftabc')
  })

  test('goes on if it cannot be rotated', async () => {
    mkdirSync(join(folder, 'log.0'))
    const { told, write } = open({ size: 1, count: 1 })
    await write('a', 'b', 'c')
    expect([read('log.rotating'), read('log')]).toEqual(['a', 'bc'])
    expect(told).toMatchObject([{ msg: 'a log file cannot be rotated' }])
  })

  test('is made anew when logrotate has renamed it', async () => {
    const { write } = open()
    await write('a')
    renameSync(join(folder, 'log'), join(folder, 'log.1'))
    await write('b')
    expect([read('log.1'), read('log')]).toEqual(['a', 'b'])
  })

  test('that cannot be opened is told of once, and used as soon as it can', async () => {
    mkdirSync(join(folder, 'log'))
    const { told, write } = open()
    await write('a', 'b')
    rmSync(join(folder, 'log'), { recursive: true })
    await write('c')
    expect(read('log')).toBe('c')
    expect(told).toMatchObject([{ code: 'log_file_failed' }, { lines: 2 }])
  })

  test.runIf(existsSync('/dev/full'))('on a full disk is told of once', async () => {
    const { told, write } = open({}, '/dev/full')
    await write('a', 'b')
    expect(told).toMatchObject([{ reason: expect.stringContaining('ENOSPC') }])
  })
})

describe('dates of rotation', () => {
  test.each([
    ['$H30', '2026-01-02T11:30'],
    ['$D0', '2026-01-03T00:00'],
    ['$D23H15', '2026-01-02T23:15'],
    ['$W0D23', '2026-01-04T23:00'],
    ['$W5', '2026-01-09T00:00'],
    ['$M1D0', '2026-02-01T00:00'],
    ['$MLD6', '2026-01-31T06:00'],
  ])('%s after Friday, 2 January, 10:30 is %s', (text, next) => {
    const date = parseRotationDate(text)
    expect(date && nextRotation(date, Date.parse('2026-01-02T10:30'))).toBe(Date.parse(next))
  })

  test.each(['$', 'daily', '$D24', '$H60', '$W7', '$M0', '$M32'])('%s is refused', (text) => {
    expect(() => configOf([`log.file.rotation.date=${text}`])).toThrow(
      /^--set log.file.rotation.date: bad value for log.file.rotation.date: expected \$H30[^\n]*$/,
    )
  })
})

test.each([
  [[], {}, false],
  [[], { RABBITMQ_ENABLED_PLUGINS: 'rabbitmq_management' }, false],
  [[], { RABBITMQ_ENABLED_PLUGINS: 'rabbitmq_event_exchange' }, true],
  [['event_exchange.enabled=false'], { RABBITMQ_ENABLED_PLUGINS: 'ALL' }, false],
])('with %j and %j, the event exchange is enabled: %s', (set, env, isEnabled) => {
  expect(configOf(set, env)['event_exchange.enabled']).toBe(isEnabled)
})
