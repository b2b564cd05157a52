import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'

const dir = mkdtempSync(join(tmpdir(), 'warren further-'))
afterAll(() => rmSync(dir, { recursive: true }))
const file = join(dir, 'main.conf')
const folder = join(dir, 'conf.d')
mkdirSync(join(folder, 'data'), { recursive: true })
writeFileSync(file, 'heartbeat = 1\nchannel_max = 1')
for (const [name, text] of Object.entries({
  'data/linked': 'heartbeat = 3',
  '10.conf': 'heartbeat = 2\nloopback_users.guest = true',
  '90.conf.old': 'heartbeat = 4',
  '.hidden.conf': 'nonsense',
}))
  writeFileSync(join(folder, name), text)
symlinkSync('data/linked', join(folder, '20.conf'))

const load = () => loadConfig({ file, env: {}, set: [] })
const loadNamed = (path: string) =>
  loadConfig({ env: { RABBITMQ_CONFIG_FILES: join(dir, path) }, set: [] })

test('conf.d is read after the file, in the order of the names', () => {
  expect(load().config).toMatchObject({ heartbeat: 3, channel_max: 1 })
})

test.each([
  ['conf.d', ['10.conf', '20.conf', '90.conf.old'], 0],
  ['conf.d/?0.c*f', ['10.conf', '20.conf'], 0],
  ['missing', [], 1],
  ['missing/*.conf', [], 1],
])('the variable %s gives %j and %d warnings', (path, names, warningCount) => {
  const { files, warnings } = loadNamed(path)
  expect([files.map((each) => basename(each)), warnings.length]).toEqual([names, warningCount])
})

test('files that would be missed stop the start', () => {
  expect(() => loadNamed('*/10.conf')).toThrow('only * and ?')
  symlinkSync('nowhere', join(folder, '30.conf'))
  onTestFinished(() => rmSync(join(folder, '30.conf')))
  expect(load).toThrow('30.conf: cannot be read')
})

test('a conf.d that anybody may have created is ignored', () => {
  chmodSync(dir, 0o1777)
  onTestFinished(() => chmodSync(dir, 0o700))
  expect(load()).toMatchObject({ files: [file], warnings: [expect.stringContaining('ignored')] })
})

const asGuest = { RABBITMQ_DEFAULT_USER: 'guest' }

test.each([
  [{}, 'is told what to do'],
  [{ RABBITMQ_DEFAULT_VHOST: 'shop', RABBITMQ_DEFAULT_PASS: '' }, 'is told what to do'],
  [{ RABBITMQ_DEFAULT_USER: 'app', RABBITMQ_DEFAULT_PASS: 'p' }, 'stays out'],
  [{ RABBITMQ_DEFAULT_PASS: 'p' }, 'gets in'],
  [{ ...asGuest, WARREN_CONFIG_FILE: file }, 'stays out'],
  [{ ...asGuest, RABBITMQ_CONFIG_FILES: folder }, 'stays out'],
  [{ ...asGuest, WARREN_CONFIG_FILE: file, WARREN_CONFIG_FILES: join(folder, '2*') }, 'gets in'],
])('in the container, guest from outside (%#)', (given, outcome) => {
  const entrypoint = join(import.meta.dirname, '../../../../.packaging/entrypoint')
  const env = { PATH: process.env['PATH'], SYS_PREFIX: dir, ...given }
  // The second word makes it a start.
  const { stderr, stdout } = spawnSync(
    entrypoint,
    ['printenv', 'start', 'WARREN_LOOPBACK_USERS_GUEST'],
    { env },
  )
  expect(String(stdout)).toBe(outcome === 'gets in' ? 'false\n' : '')
  expect(stderr.includes('RABBITMQ_DEFAULT_USER=app')).toBe(outcome === 'is told what to do')
})
