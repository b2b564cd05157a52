import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { LoadedConfig } from '../../../../core/node/config/load.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { renderEffective } from '../../../../core/node/config/render-docs.ts'

const dir = mkdtempSync(join(tmpdir(), 'warren-references-'))
const file = join(dir, 'warren.conf')
const included = join(dir, 'included')
mkdirSync(join(dir, 'conf.d'))
writeFileSync(included, ' s3cret $(A) \n')
afterAll(() => rmSync(dir, { recursive: true }))

const env = {
  A: 'a',
  DIR: dir,
  EMPTY: '',
  NESTED: 'x$(A)y',
  ODD: "$& # 'b' ",
  PORT: '5673',
  SECRET: 's3cret',
  SECRET_BY_CHANCE: 'x$(s3cret)',
  cluster_name: 'variable',
}

function load(text: string, further = ''): LoadedConfig {
  writeFileSync(file, text)
  writeFileSync(join(dir, 'conf.d/further.conf'), further)
  return loadConfig({ file, env, set: [] })
}

// RabbitMQ 4.0.5 gives the same values.
test.each([
  ['$(A)', 'a'],
  ["'$(A)'", 'a'],
  ['1$( A )2$(A)', '1a2a'],
  ['\\$(A)', '\\a'],
  ['$(EMPTY)', ''],
  ['$(NESTED)', 'xay'],
  ['$(ODD)', "$& # 'b' "],
  ['a$(b', 'a$(b'],
  ['$(cluster_name)', 'variable'],
  ['$(cluster_name)\ncluster_name = one\ncluster_name = two', 'two'],
  ['$(< included)', ' s3cret a '],
])('the value %j stands for %j', (written, value) => {
  expect(load(`default_pass = ${written}`).config.default_pass).toBe(value)
})

test('a value is checked after it is expanded', () => {
  const { config } = load('listeners.tcp.default = $(PORT)')
  expect(config['listeners.tcp']).toMatchObject([{ port: 5673 }])
})

test('a further file can replace a line, and set a key that another line refers to', () => {
  const text = 'default_user = $(UNSET)\ndefault_pass = $(default_user)!'
  expect(load(text, 'default_user = $(A)').config.default_pass).toBe('a!')
})

test('variables and flags are taken as they stand', () => {
  const sources = { env: { A: 'a', WARREN_DEFAULT_PASS: '$(A)' }, set: ['default_user=$(A)'] }
  expect(loadConfig(sources).config).toMatchObject({ default_pass: '$(A)', default_user: '$(A)' })
})

test.each([
  ['default_pass = $(UNSET)', 'warren.conf:1: default_pass: $(UNSET) names neither a key'],
  ['default_pass = $(toString)', '$(toString) names neither'],
  ['default_pass = x$(s3cret)', 'a $(NAME) in the value names neither'],
  ['default_pass = $(SECRET_BY_CHANCE)', 'a $(NAME) in the variable SECRET_BY_CHANCE names'],
  ['default_user = $(default_pass)\ndefault_pass = $(default_user)', 'refers to itself'],
  ['default_pass = $(< missing)', 'missing cannot be read: ENOENT'],
  ['default_pass = a$(< included)', 'has to be the whole value'],
  ['heartbeat = $(SECRET)', "bad value '$(SECRET)' for heartbeat"],
  ['raft.data_dir = $(SECRET)', 'raft.data_dir = $(SECRET) is not supported'],
])('%j stops the start, and no secret is told', (text, problem) => {
  expect(() => load(text)).toThrow(problem)
  expect(() => load(text)).not.toThrow('s3cret')
})

test('the listing has the references, and not what they stand for', () => {
  const text =
    'default_pass = $(SECRET)\ncluster_name = $(default_pass)\ncluster_tags.a = $(SECRET)'
  const listing = renderEffective(load(text).lines)
  expect(listing).toContain('cluster_name = $(default_pass)')
  expect(listing).not.toContain('s3cret')
})

test.each([
  ['default_pass = $(SECRET)', []],
  ['definitions.https.url = https://app:$(SECRET)@example.com', []],
  ['definitions.https.url = https://app:s3cret@$(A)', [file]],
  ['default_pass = $(< included)', [included]],
  ['default_pass_file = $(DIR)/included', [included]],
])('with %j, the files with secrets are known', (text, files) => {
  expect(load(text).secretFiles).toEqual(files)
})

test('an error does not quote a secret that was put in place of a path', () => {
  const backend = 'auth_backends.1 = http\nauth_http.ssl_options.keyfile = '
  expect(() => load(`${backend}$(SECRET)`)).toThrow(/keyfile: ENOENT.* '\$\(SECRET\)'/)
  expect(() => load(`ssl_options.keyfile = '''\ns3cret\nkey\n'''`)).toThrow(
    /keyfile: expected the path of a file, and not its contents$/,
  )
})
