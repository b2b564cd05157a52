import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { writeSelfSigned } from '../../../../core/cli/self-signed.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { examine } from '../../../../core/node/doctor/doctor.ts'
import { checkCertificates, checkRevocationLists } from '../../../../core/node/doctor/files.ts'
import { makeCertificates } from '../../../support/certificates.ts'
import { amqpOnly } from '../../../support/listeners.ts'
import { refuseBasicAuth, startApiServer } from '../../cli/api-server.ts'

// Not in TMPDIR, which other users may be unable to enter.
const dir = mkdtempSync('/tmp/warren-doctor-')
chmodSync(dir, 0o755)
afterAll(() => rmSync(dir, { recursive: true }))

const file = join(dir, 'warren.conf')
const safe = [
  writeSelfSigned([], { dir, days: '40', client: 'app' }),
  'listeners.tcp.default = 127.0.0.1:5672',
  'log.audit.file = audit.log',
  'default_pass = a-long-password',
  'max_connections_per_address = 1000',
  `data_dir = ${dir}/data`,
]
writeFileSync(file, safe.join('\n'), { mode: 0o600 })
mkdirSync(join(dir, 'data/metadata'), { recursive: true, mode: 0o700 })
mkdirSync(join(dir, 'conf.d'), { mode: 0o700 })
writeFileSync(join(dir, 'conf.d/user.conf'), 'default_pass = a-longer-password', { mode: 0o600 })

async function codes(
  env: Readonly<Record<string, string>> = {},
  set: string[] = [],
): Promise<string[]> {
  const findings = await examine(
    loadConfig({ file, env: { ...amqpOnly, WARREN_LISTENERS_SSL: '', ...env }, set }),
  )
  return findings.map(({ code }) => code).filter((code) => code !== 'root')
}

test('a safe installation has no findings', async () => {
  expect(await codes()).toEqual([])
})

test.each([
  ['no_tls', ['mqtt.listeners.tcp.a=1883']],
  ['no_tls', ['ssl_options.allow_plain_ports.1=5671']],
  ['metrics_open', ['prometheus.tcp.port=15692']],
  ['proxy_trusted', ['proxy_protocol=true', 'trusted_proxies.1=0.0.0.0/0']],
  ['no_address_limit', ['max_connections_per_address=infinity']],
  ['anonymous_from_outside', ['auth_mechanisms.1=ANONYMOUS', 'anonymous_login_user=app']],
  ['certificate_unreadable', ['ssl_options.certfile=/no/such/file']],
  ['tls_files_invalid', ['ssl_options.keyfile=/no/such/file']],
  ['tls_files_invalid', [`ssl_options.keyfile=${dir}/client.key`]],
  ['secret_in_arguments', ['default_pass=other']],
  ['no_throttle', ['login_throttle.enabled=false']],
  ['core_dumps', ['core_dumps=true']],
])('%s is found for %j', async (code, set) => {
  expect(await codes({}, set)).toEqual([code])
})

test('the PROXY protocol is safe if only trusted proxies may use it', async () => {
  expect(await codes({}, ['proxy_protocol=true', 'trusted_proxies.1=10.0.0.8'])).toEqual([])
})

test('the password guest is unsafe if other machines may use it', async () => {
  const env = { WARREN_DEFAULT_PASS: 'guest' }
  expect(await codes(env)).toEqual(['guest_password'])
  expect(await codes(env, ['loopback_users=none'])).toEqual(['guest_from_outside'])
  const local = ['loopback_users=none', 'auth_backends.1=internal_loopback']
  expect(await codes(env, local)).toEqual(['guest_password'])
  const http = [
    'auth_backends.2=http',
    ...['user', 'vhost', 'resource', 'topic'].map((name) => `auth_http.${name}_path=https://a/`),
  ]
  expect(await codes(env, [...local, ...http])).toEqual(['guest_password'])
  expect(await codes(env, [...local, 'auth_backends.2=internal'])).toEqual(['guest_from_outside'])
})

test('the user guest is found after default_user was changed', async () => {
  const api = await startApiServer()
  onTestFinished(api.close)
  api.answers = {
    'GET /whoami': ({ headers }) =>
      headers['authorization'] === `Basic ${btoa('guest:guest')}`
        ? { name: 'guest' }
        : Response.json({ error: 'not_authorized' }, { status: 401 }),
  }
  const set = [`management.tcp.port=127.0.0.1:${api.port}`, 'default_user=app']
  expect(await codes({}, set)).toEqual(['guest_password'])
  const open = [...set, 'loopback_users=none']
  expect(await codes({ WARREN_DEFAULT_PASS: 'guest' }, open)).toEqual(['guest_from_outside'])
  // Another default_pass keeps that password on this machine.
  expect(await codes({}, open)).toEqual(['guest_password'])
})

test('the configuration tells the password if the HTTP API takes none', async () => {
  const api = await startApiServer()
  onTestFinished(api.close)
  api.answers = { 'GET /whoami': refuseBasicAuth }
  const set = [`management.tcp.port=127.0.0.1:${api.port}`, 'loopback_users=none']
  expect(await codes({}, set)).toEqual([])
  expect(await codes({ WARREN_DEFAULT_PASS: 'guest' }, set)).toEqual(['guest_from_outside'])
})

test.each([
  ['secret_readable', 0o644, ['server.key']],
  ['secret_readable', 0o644, ['warren.conf']],
  ['config_writable', 0o602, ['warren.conf']],
  ['secret_readable', 0o755, ['conf.d', 'conf.d/user.conf']],
  ['config_writable', 0o703, ['conf.d']],
  ['data_dir_open', 0o777, ['data']],
  ['data_dir_open', 0o755, ['data', 'data/metadata']],
])(
  '%s is found for the mode %d of %j, unless their folder is closed',
  async (code, mode, names) => {
    for (const name of names) chmodSync(join(dir, name), mode)
    expect(await codes()).toEqual([code])
    chmodSync(dir, 0o700)
    expect(await codes()).toEqual([])
    chmodSync(dir, 0o755)
    for (const name of names) chmodSync(join(dir, name), 0o700)
  },
)

test('a file in conf.d that others can change is found', async () => {
  chmodSync(join(dir, 'conf.d'), 0o701)
  chmodSync(join(dir, 'conf.d/user.conf'), 0o602)
  expect(await codes()).toEqual(['config_writable'])
  chmodSync(join(dir, 'conf.d'), 0o700)
})

test('certificates are reported from 30 days before they expire', () => {
  const { config } = loadConfig({ file, env: {}, set: [] })
  const after = (days: number) =>
    [...checkCertificates(config, Date.now() + days * 86_400_000)][0]?.code
  expect([9, 11, 41].map(after)).toEqual([undefined, 'certificate_expiring', 'certificate_expired'])
})

test('revocation lists are reported in the last quarter of their time, and for a week at most', async () => {
  const { writeRevocations, remove } = makeCertificates('kim')
  onTestFinished(remove)
  const day = (count: number): number => Date.now() + count * 86_400_000
  const crlFile = writeRevocations(false, [day(-2), day(-1)])
  const set = [`ssl_options.crlfile=${crlFile}`]
  expect(await codes({}, set)).toEqual(['revocation_list_expired'])
  const expired = readFileSync(crlFile, 'latin1')
  const { config } = loadConfig({ file, env: {}, set })
  const codesAfter = (...days: number[]) =>
    Promise.all(days.map(async (each) => (await checkRevocationLists(config, day(each)))[0]?.code))
  const stages = [undefined, 'revocation_list_expiring', 'revocation_list_expired']
  writeRevocations(false, [day(0), day(1)])
  expect(await codesAfter(0.7, 0.8, 1.1)).toEqual(stages)
  // An older list of the same authority does not count.
  writeFileSync(writeRevocations(false, [day(0), day(100)]), expired, { flag: 'a' })
  expect(await codesAfter(92, 94, 101)).toEqual(stages)
})

test('the certificate that a login backend shows to its server is reported too', () => {
  const certfile = loadConfig({ file, env: {}, set: [] }).config['ssl_options.certfile']
  const codesWith = (...backends: string[]) => {
    const set = [...backends, 'auth_ldap.servers.1=a', `auth_ldap.ssl_options.certfile=${certfile}`]
    const { config } = loadConfig({ env: {}, set })
    return [...checkCertificates(config, Date.now() + 11 * 86_400_000)].map(({ code }) => code)
  }
  expect(
    codesWith('auth_backends.1=ldap', 'auth_ldap.queries.vhost_access={constant, true}'),
  ).toEqual(['certificate_expiring'])
  expect(codesWith()).toEqual([])
})

test('certificates for development pass the strict checks of OpenSSL, and are not overwritten', () => {
  const verify = (...args: string[]): string =>
    String(
      execFileSync('openssl', ['verify', '-x509_strict', '-CAfile', 'ca.pem', ...args], {
        cwd: dir,
      }),
    )
  expect(verify('-purpose', 'sslserver', '-verify_ip', '::1', 'server.pem')).toContain('OK')
  expect(verify('-purpose', 'sslclient', 'client.pem')).toContain('OK')
  expect(() => writeSelfSigned([], { dir, days: '1' })).toThrow('--force')
})
