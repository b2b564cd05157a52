import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { renderEffective } from '../../../../core/node/config/render-docs.ts'
import { effectiveText } from '../../../../shared/config/effective-text.ts'
import { settingTable } from '../../../../shared/config/schema.ts'

const dir = mkdtempSync(join(tmpdir(), 'warren-secret-'))
const path = join(dir, 'secret')
writeFileSync(path, ' s3cret #\n')
afterAll(() => rmSync(dir, { recursive: true }))

test.each([
  { env: {}, set: [`default_pass_file=${path}`] },
  { env: { WARREN_DEFAULT_PASS_FILE: path }, set: [] },
  { env: { RABBITMQ_DEFAULT_PASS_FILE: path }, set: [] },
  { env: { WARREN_DEFAULT_USERS_APP_PASSWORD_FILE: path }, set: [] },
])('a secret comes from a file, and is not shown (%#)', (sources) => {
  const { config, lines, secretFiles } = loadConfig(sources)
  expect(config.default_users[0]?.password ?? config.default_pass).toBe(' s3cret #')
  expect(secretFiles).toEqual([path])
  expect(renderEffective(lines) + effectiveText(config)).not.toContain('s3cret')
})

test.each([
  ['default_pass_file=s3cret', /^--set default_pass_file: the file of \w+ cannot be read: ENOENT$/],
  ['default_pass_file=/dev/null', /is empty/],
  ['heartbeat_file=/dev/null', /unknown key/],
])('%s stops the start', (setting, problem) => {
  expect(() => loadConfig({ env: {}, set: [setting] })).toThrow(problem)
})

test('the password in a URL is not shown', () => {
  const set = ['definitions.https.url=https://app:s3@cret@example.com:8443/a@b']
  const { config, lines } = loadConfig({ env: {}, set })
  for (const text of [renderEffective(lines), effectiveText(config)]) {
    expect(text).toContain('https://app:********@example.com:8443/a@b')
  }
})

test('every setting that is named like a secret is marked as one', () => {
  const unmarked = Object.entries(settingTable).filter(
    ([key, setting]) =>
      /[._](pass|password|secret|token)$/.test(key) && setting.type === 'string' && !setting.secret,
  )
  expect(unmarked).toEqual([])
})

test.each([
  'default_users.ops.password',
  'management.oauth_resource_servers.a.oauth_client_secret',
  'management.oauth_token_endpoint_params.client_secret',
])('an encrypted value does not become the secret %s', (key) => {
  expect(() => loadConfig({ env: {}, set: [`${key}=encrypted:AAAA`] })).toThrow(
    `bad value for ${key}: encrypted values are not supported`,
  )
})
