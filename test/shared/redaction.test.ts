import { expect, test } from 'vitest'
import { loadConfig } from '../../core/node/config/load.ts'
import { renderEffective } from '../../core/node/config/render-docs.ts'
import { effectiveText } from '../../shared/config/effective-text.ts'
import { parseFileText } from '../../shared/definitions/file-text.ts'
import { withoutPasswords } from '../../shared/links/uri.ts'
import { hideUrlSecrets } from '../../shared/redaction.ts'

test.each([
  ['password: s3cret: x', 'YAML at line 1, column 11'],
  ['password: *s3cret', 'YAML'],
  [`{"password":'s3cret'}`, 'JSON'],
  ['{"password":"s3cret",}', 'JSON at line 1, column 21'],
  ['{"password": s3cret}', 'JSON at line 1, column 14'],
  ['password: |s3cret', 'YAML at line 1'],
  ['password: !s3cret!', 'YAML at line 1'],
  ['password: "\\Us3cret00"', 'YAML at line 1'],
  ['password: "a" s3cret', 'YAML at line 1'],
])('the error for the definitions %s does not quote them', async (text, expected) => {
  const error = await parseFileText(text).catch(String)
  expect(error).toContain(expected)
  expect(error).not.toContain('s3cret')
})

test('the effective configuration hides secret parameters', () => {
  const set = [
    'auth_http.user_path=https://s3cret@a/?api_key=s3cret&v=2',
    'management.oauth_token_endpoint_params.client_secret=s3cret',
  ]
  const text = effectiveText(loadConfig({ env: {}, set }).config)
  expect(text).toContain('api_key=********&v=********')
  expect(text).not.toContain('s3cret')
})

test.each([
  ['https://svc:correct horse@h/d.json', 'https://svc:********@h/d.json'],
  ['https://h:8443/d?pass=a b&code=c', 'https://h:8443/d?pass=********&code=********'],
  ['https://[::1]:8443/a@b', 'https://[::1]:8443/a@b'],
])('the setting %s is shown as %s', (url, shown) => {
  const key = 'auth_http.user_path'
  const { config } = loadConfig({ env: {}, set: [`${key}=${url}`] })
  expect(effectiveText(config)).toContain(`${key} = ${shown}\n`)
  expect(renderEffective([{ key, text: url, secret: false, origin: '' }])).toContain(shown)
})

test('an export without secrets has no token in the place of a user', () => {
  expect(['https://s3cret@h/p', 'https://u:s3cret@h/p'].map(withoutPasswords)).toEqual([
    'https://h/p',
    'https://u@h/p',
  ])
})

test('an export without secrets keeps the host of a URL that has a port and an @', () => {
  const url = 'https://hooks.internal:8443/v1/notify?to=ops@example.com'
  expect(withoutPasswords(url)).toBe(url)
})

test.each([
  ['amqp://u:53+c/ret=@h/v', 'amqp://u:********@h/v'],
  ['https://u:3s/c@ret@h/?to=a@b', 'https://u:********@h/?to=a@b'],
  ['amqps://u:123/abc@h/v', 'amqps://u:********@h/v'],
  ['"amqp://h:5672/v","warren@a"', '"amqp://h:5672/v","warren@a"'],
  ['https://h:8443/a@b', 'https://h:8443/a@b'],
  ['https://[::1]/a@b', 'https://[::1]/a@b'],
])('%s is printed as %s', (url, printed) => {
  expect(hideUrlSecrets(url)).toBe(printed)
})
