// The backends `http` and `cache`, pairs of backends, and mistakes in their settings.

import { createServer } from 'node:net'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startDirectory } from '../../../bench/logins/directory.ts'
import { listen } from '../../../bench/logins/stand-in.ts'
import type { Answerer, WebService } from '../../../bench/logins/web-service.ts'
import { httpBackendSettings, startWebService } from '../../../bench/logins/web-service.ts'
import { loadConfig } from '../../../core/node/config/load.ts'
import { parseConfigText } from '../../../core/node/config/syntax.ts'
import { checkBackends } from '../../../core/node/doctor/backends.ts'
import type { Account, Backend, LoginRequest } from '../../../gateways/login/backend.ts'
import { BackendChain } from '../../../gateways/login/backend-chain.ts'
import { cacheBackend } from '../../../gateways/login/cache-backend.ts'
import { clientTls } from '../../../gateways/login/client-tls.ts'
import { HttpBackend } from '../../../gateways/login/http-backend.ts'
import type { Identity } from '../../../gateways/login/identity.ts'
import { LdapBackend } from '../../../gateways/login/ldap/ldap-backend.ts'
import { entriesOf } from '../../support/directory.ts'
import { ShardsRig } from '../gateway-rig.ts'
import { byPassword, configOf } from './settings.ts'

const token = `eyJhbGc.e30.${'s'.repeat(43)}`

async function start(answer: Answerer, ...settings: string[]): Promise<[HttpBackend, WebService]> {
  const service = await startWebService(answer)
  onTestFinished(service.stop)
  return [
    new HttpBackend(
      configOf(...httpBackendSettings(service), 'auth_http.request_timeout=30s', ...settings),
      expect.unreachable,
    ),
    service,
  ]
}

describe('the backend http', () => {
  it.each(['get', 'post'])("sends RabbitMQ's fields by %s, over one connection", async (method) => {
    const asked: string[] = []
    const [backend, service] = await start((path, fields, { req }) => {
      asked.push(`${req.method?.toLowerCase()} ${path} ${new URLSearchParams(fields)}`)
      return ' Allow a b\n'
    }, `auth_http.http_method=${method}`)
    const account = (await backend.login(byPassword('u', 'p&q'))) as Account
    const where = { vhost: 'v', address: '10.0.0.1', clientId: undefined }
    await backend.allows(account, where)
    await backend.allows(account, {
      ...where,
      permission: { kind: 'topic', name: 'x', access: 'read', key: 'k' },
    })
    expect(asked).toEqual([
      `${method} user username=u&password=p%26q`,
      `${method} vhost username=u&vhost=v&tags=a+b&ip=10.0.0.1`,
      `${method} topic username=u&vhost=v&tags=a+b&resource=topic&name=x&permission=read&routing_key=k&variable_map.username=u&variable_map.vhost=v`,
    ])
    expect(service.sockets.size).toBe(1)
  })

  it('keeps passwords out of URLs by default', async () => {
    const urls: unknown[] = []
    const [backend] = await start((_path, { password }, { req }) => {
      urls.push(req.url)
      return password === 'hush' ? 'allow' : 'deny'
    })
    expect(await backend.login(byPassword('u', 'hush'))).toMatchObject({ user: 'u' })
    expect(urls).toEqual(['/user'])
  })

  it.each([
    [false, []],
    [true, ['auth_http.topic_path=none']],
  ])('without a URL for topics allows a routing key: %s, with %j', async (isAllowed, settings) => {
    const backend = new HttpBackend(configOf(...settings), expect.unreachable)
    const answer = backend.allows(
      { user: 'u', tags: [], permissions: 'backend' },
      {
        vhost: 'v',
        address: '',
        clientId: undefined,
        permission: { kind: 'topic', name: 'x', access: 'read', key: 'k' },
      },
    )
    expect(await answer).toBe(isAllowed)
  })

  it('opens no more connections than its pool_size', async () => {
    const [backend, service] = await start(() => 'allow', 'auth_http.pool_size=2')
    await Promise.all(['a', 'b', 'c', 'd'].map((user) => backend.login(byPassword(user))))
    expect(service.sockets.size).toBe(2)
  })

  it('gives up a TLS handshake after its connection_timeout', async () => {
    const silent = await listen(createServer())
    onTestFinished(silent.stop)
    const [backend] = await start(
      () => 'allow',
      `auth_http.user_path=https://127.0.0.1:${silent.port}/user`,
      'auth_http.connection_timeout=50',
    )
    await expect(backend.login(byPassword('u'))).rejects.toThrow('no connection within 50 ms')
  })

  it('loses only one login when its idle connections were dropped silently', async () => {
    const dropped = new Set<unknown>()
    const [backend, service] = await start(
      (_path, _fields, { socket }) => (dropped.has(socket) ? new Promise(() => {}) : 'allow'),
      'auth_http.request_timeout=3s',
    )
    const logIn = (): Promise<unknown> => backend.login(byPassword('u'))
    await Promise.all([logIn(), logIn(), logIn()])
    for (const socket of service.sockets) dropped.add(socket)
    await expect(logIn()).rejects.toThrow('no answer')
    expect(await logIn()).toMatchObject({ user: 'u' })
  })

  it.each<[string, Answerer, string[]]>([
    [
      'no answer within 50 ms',
      () => new Promise(() => undefined),
      ['auth_http.request_timeout=50'],
    ],
    ["the answer is neither 'allow' nor 'deny'", (_, { password }) => `allowed? ${password}`, []],
    [
      'the query is longer than auth_http.max_get_query_size',
      () => 'allow',
      ['auth_http.http_method=get', 'auth_http.max_get_query_size=25'],
    ],
    [
      'the service takes no POST, and so needs auth_http.http_method = get',
      (_path, _fields, response) => response.writeHead(405) && '',
      [],
    ],
    ['the answer has more than 1048576 bytes', () => 'allow '.repeat(200_000), []],
    [
      'the status is 302',
      (_path, _fields, response) => response.writeHead(302, { location: '/' }) && 'allow',
      [],
    ],
  ])('fails without telling the password: %s', async (problem, answer, settings) => {
    const [backend, { url }] = await start(answer, ...settings)
    await expect(backend.login(byPassword('u'))).rejects.toEqual(
      new Error(`${url}/user: ${problem}`),
    )
  })
})

it.each([
  [false, 'secret wrong wrong fails fails secret'],
  [true, 'secret wrong fails fails secret'],
])('with cache_refusals = %s, the cache passes on: %s', async (refusals, expected) => {
  const asked: unknown[] = []
  const login: Backend['login'] = async ({ password, user }) => {
    asked.push(password)
    if (password === 'fails') throw new Error('down')
    return password === 'secret' ? { user, tags: [], permissions: [] } : { refused: 'wrong' }
  }
  let now = 0
  const cache = cacheBackend(
    { login },
    configOf(`auth_cache.cache_refusals=${refusals}`),
    () => now,
  )
  const tryWith = (password: string): Promise<unknown> =>
    cache.login(byPassword('u', password)).catch(String)
  await Promise.all(['secret', 'secret'].map(tryWith))
  for (const password of ['secret', 'wrong', 'wrong', 'fails', 'fails']) await tryWith(password)
  now = 15_000
  await tryWith('secret')
  expect(asked.join(' ')).toBe(expected)
})

it('one backend authenticates and another authorizes, and both must know the user', async () => {
  const settings = configOf(
    'auth_backends.1.authn=http',
    'auth_backends.1.authz=internal',
    'auth_http.user_path=http://a',
  )
  const rig = new ShardsRig({ settings })
  rig.answers.set('findUser', ({ user }) =>
    user === 'ann' ? { tags: ['own'], passwords: [] } : { error: {} },
  )
  const chain = new BackendChain({ ...rig.host.gateway, flushSoon: () => rig.settle() })
  const [backend] = await start((_, { password }) =>
    password === 'secret' ? 'allow theirs' : 'deny',
  )
  vi.spyOn(chain.threads, 'backend').mockReturnValue(backend)
  const login = (user: string, password: string) =>
    chain.login({ user, password, mechanism: 'PLAIN', loopback: true, address: '', protocol: '' })
  const { external, tags } = (await login('ann', 'secret')) as Identity
  expect([tags, await external?.grantFor(['/'])]).toEqual([['theirs', 'own'], undefined])
  expect([await login('ann', 'wrong'), await login('bob', 'secret')]).toEqual(['login', 'login'])
})

/** Returns how to log in to a chain whose remote backends are all played by `login`. */
function chainOf(
  login: (name: string, request: LoginRequest) => ReturnType<Backend['login']>,
  ...settings: string[]
) {
  const all = [
    'auth_backends.1=cache',
    'auth_cache.cached_backend=ldap',
    'auth_ldap.servers.1=a',
    'auth_ldap.queries.vhost_access={constant, true}',
    ...settings,
  ]
  const clock = { now: 0 }
  const { gateway } = new ShardsRig({ settings: configOf(...all) }).host
  const chain = new BackendChain({ ...gateway, now: () => clock.now })
  vi.spyOn(chain.threads, 'backend').mockImplementation((name) => ({
    login: (request) => login(name, request),
  }))
  const logIn = (user: string, password: string | undefined, mechanism = 'PLAIN', client = {}) =>
    chain.login({ ...client, user, password, mechanism, loopback: true, address: '', protocol: '' })
  return { clock, logIn }
}

it.each([
  ['ldap', 2],
  ['http', 3],
])(
  'equal logins that are under way share a refusal by %s, but no success',
  async (name, checks) => {
    const login = vi.fn(async (_: string, { password, user }: LoginRequest) =>
      password === 'secret' ? { user, tags: [], permissions: [] } : { refused: 'it is wrong' },
    )
    const paths = ['user', 'vhost', 'resource'].map((path) => `auth_http.${path}_path=http://a`)
    const { logIn } = chainOf(login, `auth_backends.1=${name}`, ...paths)
    const many = (password: string, client = {}) =>
      Promise.all(Array.from({ length: 50 }, () => logIn('ann', password, 'PLAIN', client)))
    const wrong = await Promise.all([
      many('wrong'),
      many('wrong', { vhost: 'other' }),
      many('wrong', { clientId: 'other' }),
    ])
    expect(wrong.flat()).toEqual(Array(150).fill('login'))
    expect(login).toHaveBeenCalledTimes(checks)
    await many('wrong')
    expect(login).toHaveBeenCalledTimes(checks + 1)
    expect(await many('secret')).toMatchObject(Array(50).fill({ user: 'ann' }))
    expect(login).toHaveBeenCalledTimes(checks + 1 + 50)
  },
)

it('during an outage, a password counts as wrong while another one of its user is cached', async () => {
  const account = { user: 'ann', tags: [], permissions: [] }
  const { clock, logIn } = chainOf(
    vi.fn().mockResolvedValueOnce(account).mockRejectedValue(new Error('down')),
  )
  await logIn('ann', 'secret')
  expect([await logIn('ann', 'guess'), await logIn('bob', 'guess')]).toEqual([
    'login',
    'unavailable',
  ])
  expect(await logIn('ann', 'secret')).toMatchObject({ user: 'ann' })
  clock.now = 15_000
  expect(await logIn('ann', 'secret')).toBe('unavailable')
})

it.each([
  [true, 'http', 'ldap', 'auth_http.topic_path=http://a'],
  [true, 'ldap', 'http', 'auth_http.topic_path=none'],
  [false, 'ldap', 'http', 'auth_ldap.queries.topic_access={constant, true}'],
  [false, 'ldap', 'http', 'auth_http.topic_path=http://a'],
  [false, 'http', 'ldap', 'auth_ldap.queries.topic_access={constant, false}'],
  [false, 'http', 'ldap', 'auth_ldap.queries.topic_access={equals, "$routing_key", "a"}'],
])(
  'a grant allows every topic: %s, if %s authenticates and %s authorizes with %s',
  async (allowsEveryTopic, authn, authz, setting) => {
    const { logIn } = chainOf(
      async () => ({ user: 'ann', tags: [], permissions: 'backend' }),
      `auth_cache.cached_backend.authn=${authn}`,
      `auth_cache.cached_backend.authz=${authz}`,
      'auth_http.user_path=http://a',
      'auth_http.vhost_path=http://a',
      'auth_http.resource_path=http://a',
      setting,
    )
    const { external } = (await logIn('ann', 'secret')) as Identity
    expect(await external?.grantFor([])).toEqual({ kind: 'backend', vhosts: [], allowsEveryTopic })
  },
)

it('the cache can have one backend that authenticates, and another that authorizes', async () => {
  const login = vi.fn(async (name: string) => ({ user: 'ann', tags: [name], permissions: [] }))
  const { logIn } = chainOf(
    login,
    'auth_cache.cached_backend.authn=http',
    'auth_cache.cached_backend.authz=ldap',
    'auth_http.user_path=http://a',
  )
  for (let i = 0; i < 2; i++)
    expect(await logIn('ann', 'secret')).toMatchObject({ tags: ['http', 'ldap'] })
  expect(login).toHaveBeenCalledTimes(2)
})

it('a token, which is not throttled, does not reach a directory', async () => {
  const login = vi.fn().mockResolvedValue({ refused: 'wrong' })
  const { logIn } = chainOf(
    login,
    'auth_backends.2=oauth2',
    'auth_oauth2.resource_server_id=w',
    'auth_oauth2.issuer=https://a',
  )
  await logIn('ann', token)
  expect(login.mock.calls).toEqual([['oauth2', expect.anything()]])
})

describe('a backend that only authorizes', () => {
  const pairOf = (authn: string, authz: string): string[] => [
    `auth_cache.cached_backend.authn=${authn}`,
    `auth_cache.cached_backend.authz=${authz}`,
    ...['user', 'vhost', 'resource'].map((path) => `auth_http.${path}_path=http://a`),
    'auth_oauth2.resource_server_id=w',
    'auth_oauth2.issuer=https://a',
  ]

  it.each([
    ['the right password', 'http', 'secret', true],
    ['a password that only the first backend takes', 'http', 'other', false],
    ['a certificate', 'http', undefined, true],
    ['a token for a web service', 'http', token, true],
    ['a token', 'oauth2', 'ewo.e30.s', true],
  ])('and is a directory binds with passwords only: %s', async (_, authn, password, isLetIn) => {
    const { port, stop } = await startDirectory(entriesOf(['ann', 'service']))
    onTestFinished(stop)
    const settings = [
      `servers.1=127.0.0.1:${port}`,
      'user_dn_pattern=cn=$username,o=test',
      // A user with a password needs no other account.
      ...(password === 'secret'
        ? []
        : ['other_bind.user_dn=cn=service,o=test', 'other_bind.password=secret']),
    ]
    const ldap = new LdapBackend(
      configOf(...settings.map((each) => `auth_ldap.${each}`)),
      expect.unreachable,
    )
    const { logIn } = chainOf(
      async (name, request) =>
        name === 'ldap' ? ldap.login(request) : { user: 'ann', tags: [], permissions: [] },
      ...pairOf(authn, 'ldap'),
    )
    expect(await logIn('ann', password, password ? 'PLAIN' : 'EXTERNAL')).toEqual(
      isLetIn ? expect.objectContaining({ user: 'ann' }) : 'login',
    )
  })

  it.each([
    ['oauth2', 'http'],
    ['http', 'oauth2'],
  ])('behind %s gives no tags if it is %s', async (authn, authz) => {
    const { logIn } = chainOf(
      async (name) => ({ user: 'ann', tags: [name], permissions: [] }),
      ...pairOf(authn, authz),
    )
    expect(await logIn('ann', token)).toMatchObject({ tags: [authn] })
  })
})

describe('settings', () => {
  it.each([
    [['auth_backends.1=lpad'], "'lpad' is none of internal, ldap"],
    [['auth_backends.1.authz=internal'], '1.authz needs 1.authn'],
    [
      ['auth_backends.1=cache', 'auth_cache.cached_backend=rabbit_auth_backend_ldap'],
      'auth_ldap.servers: the backend ldap needs it',
    ],
    [
      ['auth_backends.1=ldap', 'auth_ldap.queries.vhost_access={exists, "a"'],
      'expected a comma or }, but found nothing',
    ],
    [['auth_backends.1=http'], 'auth_http.resource_path'],
    [['auth_backends.1=cache', 'auth_cache.cached_backend=http'], 'auth_http.resource_path'],
    [['auth_backends.1=cache', 'auth_cache.cached_backend.authn=cache'], 'its own backend'],
    [['auth_backends.1=oauth2', 'auth_oauth2.issuer=http://example.com'], 'must be an https URL'],
    [['auth_backends.1=oauth2', 'auth_oauth2.signing_keys.a=/no/such'], 'no such file'],
    [['auth_backends.1=oauth2', 'auth_oauth2.signing_keys.a=README.md'], 'README.md has neither'],
    [['auth_backends.1=ldap', 'auth_ldap.ssl_options.cacertfile=README.md'], 'in PEM format'],
    [['credential_validator.min_length=9', 'default_pass=short'], 'default_pass: minimum required'],
    [['auth_backends.1=oauth2', 'auth_oauth2.token_endpoint=http://a'], 'must be an https URL'],
    [['auth_backends.1=ldap', 'auth_ldap.servers.1=a'], 'vhost_access = {constant, true}'],
    [
      ['auth_backends.1=cache', 'auth_cache.cached_backend=ldap', 'auth_ldap.queries.tags=[]'],
      'vhost_access = {constant, true}',
    ],
    [
      ['auth_backends.1=oauth2', 'auth_oauth2.jwks_uri=https://a'],
      'auth_oauth2.verify_issuer = false',
    ],
    [
      ['auth_backends.1=oauth2', 'auth_oauth2.oauth_providers.p.jwks_uri=https://a'],
      'auth_oauth2.oauth_providers.p.verify_issuer = false',
    ],
    [['management.oauth_enabled=true'], 'needs the backend oauth2'],
  ])('%j stop the start', (settings, problem) => {
    expect(() => configOf(...settings)).toThrow(problem)
  })

  it.each([
    [[], ['auth_http.http_method = get', 'auth_http.topic_path = none']],
    [['auth_backends.1.authz=internal'], ['auth_http.http_method = get']],
    [['auth_http.http_method=post', 'auth_http.topic_path=none'], []],
  ])('of a web service with %j make the start name %j', (settings, lines) => {
    const paths = ['user', 'vhost', 'resource'].map((path) => `auth_http.${path}_path=http://a`)
    const { warnings } = loadConfig({
      env: {},
      set: ['auth_backends.1=http', ...paths, ...settings],
    })
    expect(warnings).toEqual(lines.map((line) => expect.stringContaining(line)))
  })

  it.each([
    [['auth_ldap.servers.1=ldap.example.com'], ['backend_without_tls']],
    [['auth_ldap.servers.1=ldap.example.com', 'auth_ldap.use_ssl=true'], []],
    [
      ['auth_http.user_path=http://a', 'auth_ldap.servers.1=localhost:1389'],
      ['backend_without_tls'],
    ],
    [
      [
        'auth_ldap.servers.1=localhost',
        'auth_backends.1=ldap',
        'auth_ldap.queries.vhost_access={constant, true}',
      ],
      ['directory_unrestricted'],
    ],
    [
      ['auth_ldap.servers.1=localhost', 'auth_backends.1=ldap', 'auth_backends.1.authz=internal'],
      [],
    ],
    [['auth_oauth2.oauth_providers.a.https.verify=verify_none'], ['backend_not_verified']],
    [['auth_oauth2.https.peer_verification=verify_none'], ['backend_not_verified']],
  ])('%j make the doctor report %j', (settings, codes) => {
    expect([...checkBackends(configOf(...settings))].map(({ code }) => code)).toEqual(codes)
  })

  it('give a backend the name, versions and passphrase for TLS', () => {
    const prefix = 'auth_http.ssl_options'
    const config = configOf(
      `${prefix}.sni=a`,
      `${prefix}.versions.1=tlsv1.3`,
      `${prefix}.password=b`,
    )
    expect(clientTls(config, prefix, expect.unreachable)()).toMatchObject({
      servername: 'a',
      minVersion: 'TLSv1.3',
      passphrase: 'b',
    })
  })

  it('can have several lines', () => {
    const { assignments, problems } = parseConfigText("a = '''\n{'or',\n []}\n'''\nb = '''\n", 'f')
    expect(assignments).toMatchObject([{ key: 'a', value: "{'or',\n []}" }])
    expect(problems).toEqual(["f:5: b: expected a line with the closing '''"])
  })
})
