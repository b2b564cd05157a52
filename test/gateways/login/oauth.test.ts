import { createHmac, randomBytes } from 'node:crypto'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { SignJWT } from 'jose'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { IdentityProvider, SigningKey } from '../../../bench/logins/identity-provider.ts'
import { newSigningKey, startIdentityProvider } from '../../../bench/logins/identity-provider.ts'
import { listen } from '../../../bench/logins/stand-in.ts'
import { startWebService } from '../../../bench/logins/web-service.ts'
import { loadConfig } from '../../../core/node/config/load.ts'
import { checkPermissions } from '../../../core/node/doctor/files.ts'
import { OauthBackend } from '../../../gateways/login/oauth/oauth-backend.ts'
import type { JsonObject } from '../../../gateways/login/oauth/provider.ts'
import { Provider } from '../../../gateways/login/oauth/provider.ts'
import { ScopeReader } from '../../../gateways/login/oauth/scopes.ts'
import { rightsOf } from '../../../shared/topology/rights.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { byPassword, configOf } from './settings.ts'

describe('the backend oauth2', () => {
  const app = { sub: 'app' }
  let provider: IdentityProvider
  beforeEach(async () => {
    provider = await startIdentityProvider()
  })
  afterEach(() => {
    provider.stop()
    vi.restoreAllMocks()
  })

  /** Gives the user of a token, or else why it is refused or what is logged. */
  function verifier(...settings: string[]): (token: string) => Promise<string> {
    const warnings: string[] = []
    const backend = new OauthBackend(
      configOf(...provider.settings, ...settings.map((each) => `auth_oauth2.${each}`)),
      (text) => warnings.push(text),
    )
    return async (token) => {
      const found = await backend.login(byPassword('', token))
      return found.refused ?? warnings.pop() ?? found.user
    }
  }

  function pemOf({ publicKey }: SigningKey): string {
    return String(publicKey.export({ type: 'spki', format: 'pem' }))
  }

  function writeKey(text = pemOf(provider.key)): string {
    const folder = mkdtempSync(join(tmpdir(), 'warren-key-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'key')
    writeFileSync(file, text)
    return file
  }

  function skip(ms: number): void {
    const later = performance.now() + ms
    vi.spyOn(performance, 'now').mockReturnValue(later)
  }

  it.each([
    ['aud', 'other'],
    ['iss', 'https://other'],
    ['exp', 1],
    ['exp', undefined],
    ['nbf', 9e9],
  ])('refuses %s = %s', async (claim, value) => {
    expect(await verifier()(provider.token({ ...app, [claim]: value }))).toContain(claim)
  })

  it.each(['aud', 'iss'])('tells which %s a token has in place of the right one', async (claim) => {
    expect(await verifier()(provider.token({ ...app, [claim]: 'other' }))).toContain('but other')
  })

  it('compares an issuer that is no URL, beside jwks_uri', async () => {
    const verify = verifier('issuer=shop', `jwks_uri=${provider.url}/keys`)
    expect(await verify(provider.token({ ...app, iss: 'shop' }))).toBe('app')
    expect(await verify(provider.token(app))).toContain('not the configured issuer')
  })

  it('accepts the issuer that the discovery document names, also while the provider is down', async () => {
    provider.issuer = `${provider.url}/oauth/token`
    const token = provider.token({ ...app, iss: provider.issuer })
    const verify = verifier(`signing_keys.${provider.key.kid}=${writeKey()}`)
    expect([await verify(token), await verify(provider.token(app))]).toEqual(['app', 'app'])
    provider.stop()
    skip(3_601_000)
    expect(await verify(token)).toBe('app')
    expect(await verify(provider.token({ ...app, iss: undefined }))).toContain('but missing')
  })

  it('names the setting for another issuer, but only of a genuine token', async () => {
    const claims = { ...app, iss: 'https://sts.example.com/tenant/' }
    const named = verifier(`oauth_providers.p.issuer=${provider.url}`, 'default_oauth_provider=p')
    expect(await verifier()(provider.token(claims))).toContain('set auth_oauth2.issuer to')
    expect(await named(provider.token(claims))).toContain(
      'set auth_oauth2.oauth_providers.p.issuer to',
    )
    const forged = provider.token(claims, { ...newSigningKey(), kid: provider.key.kid })
    expect(await named(forged)).not.toContain('issuer')
  })

  it('splits the audience at spaces, unless it is a list', async () => {
    const verify = verifier()
    expect(await verify(provider.token({ ...app, aud: 'other warren' }))).toBe('app')
    expect(await verify(provider.token({ ...app, aud: ['other warren'] }))).toContain('aud')
  })

  it('takes the name from the first preferred claim that is there', async () => {
    const verify = verifier(
      'preferred_username_claims.1=user_name',
      'preferred_username_claims.2=email',
    )
    expect(await verify(provider.token({ ...app, email: 'a@b' }))).toBe('a@b')
    expect(await verify(provider.token({ client_id: 'c' }))).toBe('c')
  })

  it.each([{}, { sub: '' }, { sub: 7 }])('calls the user of %j unknown', async (claims) => {
    expect(await verifier()(provider.token(claims))).toBe('unknown')
  })

  it('takes a token without exp only if it is told to, and never an expired one', async () => {
    const verify = verifier('require_exp=false')
    expect(await verify(provider.token({ ...app, exp: undefined }))).toBe('app')
    expect(await verify(provider.token({ ...app, exp: 1 }))).toContain('exp')
  })

  it('gives a token without kid the last of several keys that has none', async () => {
    const [first, last, named] = [newSigningKey(), newSigningKey(), newSigningKey()]
    const jwk = ({ publicKey }: SigningKey, kid?: string) => ({
      ...publicKey.export({ format: 'jwk' }),
      kid,
    })
    const { stop, url } = await startWebService((path) =>
      JSON.stringify({
        keys:
          path === 'named'
            ? [jwk(first, 'a'), jwk(last, 'b')]
            : [jwk(first), jwk(last), jwk(named, 'c')],
      }),
    )
    onTestFinished(stop)
    const by = (key: SigningKey): string => provider.token(app, { ...key, kid: undefined as never })
    const verify = verifier(`jwks_uri=${url}/mixed`)
    expect(await verify(by(last))).toBe('app')
    for (const key of [first, named]) expect(await verify(by(key))).toContain('signature')
    expect(await verifier(`jwks_uri=${url}/named`)(by(last))).toContain('default_key')
    expect(await verifier(`jwks_uri=${url}/named`, 'default_key=b')(by(last))).toBe('app')
  })

  it('follows five redirects to the keys', async () => {
    const { stop, url } = await startWebService((path, _, response) => {
      const left = Number(path) - 1
      response.writeHead(302, { location: left === 0 ? `${provider.url}/keys` : `/${left}` })
      return ''
    })
    onTestFinished(stop)
    const token = provider.token(app)
    expect(await verifier(`jwks_uri=${url}/5`)(token)).toBe('app')
    await expect(verifier(`jwks_uri=${url}/6`)(token)).rejects.toThrow('more than 5 redirects')
  })

  it('follows no redirect from https to http', async () => {
    const { caFile, remove, serverCertFile, serverKeyFile } = makeCertificates('app')
    onTestFinished(remove)
    const [cert, key] = [readFileSync(serverCertFile), readFileSync(serverKeyFile)]
    const { port, stop } = await listen(
      createServer({ cert, key }, (_, response) =>
        response.writeHead(307, { location: `${provider.url}/keys` }).end(),
      ),
    )
    onTestFinished(stop)
    const verify = verifier(
      `jwks_uri=https://localhost:${port}/keys`,
      `https.cacertfile=${caFile}`,
      'discovery.verify_https_endpoints=false',
    )
    await expect(verify(provider.token(app))).rejects.toThrow('redirects to a URL without https')
    expect(provider.keyDownloads).toBe(0)
  })

  it('discovers keys only from a document below the issuer that it names', async () => {
    const token = provider.token(app)
    const verify = verifier()
    for (const issuer of [`${provider.url}/oauth/token`, provider.url.slice(0, -1)]) {
      provider.issuer = issuer
      await expect(verify(token)).rejects.toThrow('set discovery.verify_issuer = false')
    }
    expect(await verifier('discovery.verify_issuer=false')(token)).toBe('app')
    provider.issuer = `${provider.url.toUpperCase()}/`
    expect(await verify(token)).toBe('app')
  })

  it('refuses forged tokens, with keys from the provider and from files', async () => {
    const { kid } = provider.key
    const file = writeKey()
    const pem = readFileSync(file)
    const genuine = provider.token(app)
    const withAlgorithm = (alg: string): string =>
      `${Buffer.from(JSON.stringify({ alg, kid })).toString('base64url')}.${genuine.split('.')[1]}`
    const forged = [
      `${withAlgorithm('none')}.`,
      `${withAlgorithm('HS256')}.${createHmac('sha256', pem).update(withAlgorithm('HS256')).digest('base64url')}`,
      provider.token(app, { ...newSigningKey(), kid }),
    ]
    for (const verify of [verifier(), verifier(`signing_keys.${kid}=${file}`)]) {
      expect(await verify(genuine)).toBe('app')
      for (const token of forged) expect(await verify(token)).toContain('invalid')
    }
    expect(provider.keyDownloads).toBe(1)
    expect(await verifier('algorithms.1=RS256')(genuine)).toContain('invalid')
  })

  it('takes a new key in a file, also as JSON, and keeps it if the next is unusable', async () => {
    const file = writeKey()
    const verify = verifier(`signing_keys.${provider.key.kid}=${file}`)
    const next = { ...newSigningKey(), kid: provider.key.kid }
    writeFileSync(file, JSON.stringify(next.publicKey.export({ format: 'jwk' })))
    skip(2000)
    expect(await verify(provider.token(app))).toContain('signature')
    writeFileSync(file, '')
    skip(2000)
    expect(await verify(provider.token(app, next))).toContain('so the old ones stay')
    expect(await verify(provider.token(app, next))).toBe('app')
  })

  it('verifies with a secret that is long enough, and the doctor checks who can read it', async () => {
    const settingOf = (secret: Buffer): string =>
      `signing_keys.k=${writeKey(JSON.stringify({ kty: 'oct', k: secret.toString('base64url') }))}`
    const signed = (secret: Buffer): Promise<string> =>
      new SignJWT({ ...app, aud: 'warren', iss: provider.url, exp: 9e9 })
        .setProtectedHeader({ alg: 'HS256', kid: 'k' })
        .sign(secret)
    const secret = randomBytes(32)
    const setting = settingOf(secret)
    expect(await verifier(setting)(await signed(secret))).toBe('app')
    expect(await verifier(setting)(await signed(randomBytes(32)))).toContain('signature')
    expect(() => verifier(settingOf(randomBytes(31)))).toThrow('at least 32 bytes')

    const [, file = ''] = setting.split('=')
    for (const path of [dirname(file), file]) chmodSync(path, 0o755)
    const set = ['auth_backends.1=oauth2', ...provider.settings, `auth_oauth2.${setting}`]
    const findings = [...checkPermissions(loadConfig({ env: {}, set }))]
    expect(findings.map(({ code }) => code)).toContain('secret_readable')
  })

  it('follows a rotation of keys with one download, and drops withdrawn keys', async () => {
    const verify = verifier()
    await verify(provider.token(app))
    provider.key = newSigningKey()
    const token = provider.token(app)
    skip(1000)
    expect(await Promise.all([token, token, token].map(verify))).toEqual(['app', 'app', 'app'])
    expect(provider.keyDownloads).toBe(2)
    provider.key = newSigningKey()
    skip(301_000)
    expect(await verify(token)).toContain('invalid')
  })

  it('verifies a token only with the keys of the resource server that it names', async () => {
    const other = await startIdentityProvider()
    onTestFinished(other.stop)
    // With equal key ids and no issuer to compare, only the keys tell the providers apart.
    other.key = { ...other.key, kid: provider.key.kid }
    const verify = verifier(
      'verify_issuer=false',
      `signing_keys.${provider.key.kid}=${writeKey()}`,
      `oauth_providers.other.jwks_uri=${other.url}/keys`,
      'resource_servers.b.oauth_provider_id=other',
      'resource_servers.c.oauth_provider_id=other',
    )
    for (const [aud, own, foreign] of [
      ['warren', provider, other],
      ['b', other, provider],
      ['c', other, provider],
    ] as const) {
      expect(await verify(own.token({ ...app, aud: ['account', aud] }))).toBe('app')
      expect(await verify(foreign.token({ ...app, aud }))).toContain('signature')
    }
    expect(await verify(other.token({ ...app, aud: ['b', 'c'] }))).toContain('several')
    expect(other.keyDownloads).toBe(1)
  })

  it('gives a token without a known audience to the only server that needs none', async () => {
    const token = provider.token({ ...app, aud: undefined })
    const lax = 'resource_servers.b.verify_aud=false'
    expect(await verifier(lax)(token)).toBe('app')
    expect(await verifier(lax, 'verify_aud=false')(token)).toContain('several')
  })

  it('keeps its keys while the provider is down', async () => {
    const verify = verifier()
    await verify(provider.token(app))
    provider.stop()
    skip(301_000)
    const outcomes = await Promise.all([provider.token(app), provider.token(app)].map(verify))
    expect(outcomes.sort()).toEqual(['app', expect.stringContaining('the known keys stay in use')])
    expect(await verify(provider.token(app))).toBe('app')
    await expect(verifier()(provider.token(app))).rejects.toThrow('cannot be downloaded')
  })
})

it('endpoints come from the settings, or from a discovery document at another place', async () => {
  const { stop, url } = await startIdentityProvider((path, { appid }) =>
    JSON.stringify({ token_endpoint: `https://a/${path}/${appid}` }),
  )
  onTestFinished(stop)
  const config = configOf(
    'auth_oauth2.discovery_endpoint_params.appid=7',
    'auth_oauth2.end_session_endpoint=https://b/out',
  )
  const provider = new Provider(config, expect.unreachable, url, `${url}/other`)
  expect(String(await provider.endpoint('token_endpoint'))).toBe('https://a/other/7')
  expect(String(await provider.endpoint('end_session_endpoint'))).toBe('https://b/out')
})

it('a discovered endpoint needs https, unless that check is off', async () => {
  const { stop, url } = await startWebService(() =>
    JSON.stringify({ issuer: url, jwks_uri: 'https://a/keys', token_endpoint: 'http://a/token' }),
  )
  onTestFinished(stop)
  const keysWith = (...settings: string[]): Promise<URL> =>
    new Provider(configOf(...settings), expect.unreachable, url).endpoint('jwks_uri')
  await expect(keysWith()).rejects.toThrow('token_endpoint is no https URL')
  expect(String(await keysWith('auth_oauth2.discovery.verify_https_endpoints=false'))).toBe(
    'https://a/keys',
  )
})

describe('scopes with regular expressions', () => {
  const reader = new ScopeReader(
    configOf('auth_oauth2.resource_server_id=w', 'auth_oauth2.scope_pattern_syntax=regex'),
  )
  const rightsBy = (scope: string) =>
    rightsOf({
      kind: 'scopes',
      scopes: reader.read({ sub: 'a.+', scope: `w.read:${scope}` }).permissions,
    })

  it.each([
    ['v.1|other/q-[0-9]+', 'q-12', true],
    ['.*/q-[0-9]+', 'q-12x', false],
    ['.*/a|b', 'ab', false],
    ['.*/^a$', 'a', true],
    ['v/.*', 'a', false],
    ['.*/a\\x2Fb', 'a/b', true],
    ['.*/(?!amq).*', 'own', true],
    ['.*/(?!amq).*', 'amq.gen', false],
    ['.*/{vhost}-{sub}', 'v.1-a.+', true],
    ['.*/{vhost}-{sub}', 'vx1-a.+', false],
    ['.*/{vhost}-{sub}', 'v.1-abc', false],
    ['.*/a{2}', 'aa', false],
    ['.*/{none}.*', '{none}', false],
    ['.*/(?i)a', 'A', false],
    ['.*/x)|(a', 'ba', false],
    ['*/*', 'a', false],
    ['.*/^?a', 'ba', false],
  ])('read:%s for the queue %s is %s', (scope, name, expected) => {
    expect(rightsBy(scope).allows('v.1', { kind: 'queue', name, access: 'read' })).toBe(expected)
  })

  it('allow routing keys by their third part', () => {
    const topic = { kind: 'topic', name: 'x', access: 'read', key: 'a.b' } as const
    const scopes = ['.*/x', '.*/x/a', '.*/x/a\\..+', '.*/x/.*']
    expect(scopes.map((each) => rightsBy(each).allows('v', topic))).toEqual([
      false,
      false,
      true,
      true,
    ])
    expect(scopes.filter((each) => rightsBy(each).allowsEveryTopic('v', 'x', 'read'))).toEqual([
      '.*/x/.*',
    ])
  })
})

describe('rich authorization requests', () => {
  const id = 'auth_oauth2.resource_server_id=finance'
  const reader = new ScopeReader(configOf(id, 'auth_oauth2.resource_server_type=broker'))
  const claimsOf = (locations: unknown, actions: unknown, type = 'broker') => ({
    authorization_details: [null, { type, locations, actions }],
  })

  it.each([
    ['cluster:finance', '*/*/*'],
    ['vrn/cluster:fin*/queue:a*', '*/a*/*'],
    ['cluster:*/vhost:%2F/exchange:x/routing-key:k.*', '%2F/x/k.*'],
    ['cluster:finance/routing_key:k', '*/*/k'],
    ['cluster:finance/queue:', '*//*'],
    ['cluster:finance/queue:a:b', '*/a:b/*'],
    ['cluster:fin', 'nothing'],
    ['vhost:*', 'nothing'],
    ['cluster:finance/queue:a/exchange:a', 'nothing'],
  ])('the location %s stands for %s', (location, path) => {
    const expected = reader.read({ scope: `finance.read:${path} finance.write:${path}` })
    expect(expected.permissions).toHaveLength(path === 'nothing' ? 0 : 2)
    expect(reader.read(claimsOf(location, ['read', 'write']))).toEqual(expected)
  })

  it.each([
    ['cluster:finance/vhosts:a', 'vhosts:a'],
    ['cluster:finance/Queue:a', 'Queue:a'],
    ['cluster:finance/vhost:a/orders', 'orders'],
    ['vhost=a/cluster:finance', 'vhost=a'],
    ['cluster:finance/queue:a/queue:*', 'queue:*'],
  ])('the location %s is refused for %s, unless it is of another server', (location, part) => {
    expect(() => reader.read(claimsOf(location, 'read'))).toThrow(`a location has '${part}'`)
    expect(reader.read(claimsOf(location.replace('finance', 'other'), 'read')).permissions).toEqual(
      [],
    )
  })

  it('give the four tags of the page, and only for the configured type', () => {
    const actions = ['monitoring', 'impersonator', 'tag:administrator', 7]
    const locations = ['cluster:other', 'cluster:finance']
    expect(reader.read(claimsOf(locations, actions)).tags).toEqual(['monitoring'])
    expect(reader.read(claimsOf(locations, actions, 'other')).tags).toEqual([])
    expect(new ScopeReader(configOf(id)).read(claimsOf(locations, actions, '')).tags).toEqual([])
  })
})

describe('scopes', () => {
  const reader = new ScopeReader(
    configOf(
      'auth_oauth2.resource_server_id=w',
      'auth_oauth2.additional_scopes_key=realm.roles https://a.b/scopes',
      'auth_oauth2.scope_aliases.boss=w.tag:a w.tag:b',
      'auth_oauth2.scope_aliases.1.alias=api://c',
      'auth_oauth2.scope_aliases.1.scope=w.tag:c',
    ),
  )

  it('come from several claims, and through aliases', () => {
    const claims = {
      scope: 'api://c tag:no other.tag:no',
      realm: { roles: ['boss', 'club w.tag:no'] },
      'https://a.b/scopes': { w: ['tag:d'], other: ['tag:no'] },
      authorization: { permissions: [{ scopes: ['w.tag:e'] }] },
    }
    expect(reader.read(claims).tags.sort().join('')).toBe('abcde')
  })

  const tagsWith = (claims: JsonObject, ...settings: string[]): string[] =>
    new ScopeReader(
      configOf(...['resource_server_id=w', ...settings].map((each) => `auth_oauth2.${each}`)),
    ).read(claims).tags

  it('still count if they have an alias', () => {
    const alias = ['scope_aliases.1.alias=w.tag:a', 'scope_aliases.1.scope=w.tag:b']
    expect(tagsWith({ scope: 'w.tag:a' }, ...alias)).toEqual(['a', 'b'])
  })

  it('have aliases in pairs under any word', () => {
    const alias = ['scope_aliases.adm.alias=api://admin', 'scope_aliases.adm.scope=w.tag:a']
    expect(tagsWith({ scope: 'api://admin' }, ...alias)).toEqual(['a'])
    expect(tagsWith({ scope: 'adm.scope' }, ...alias)).toEqual([])
    expect(tagsWith({ scope: 'my.scope' }, 'scope_aliases.my.scope=w.tag:a')).toEqual(['a'])
  })

  it.each(['prod.', "''"])('in a map by resource server do not get the prefix %s', (prefix) => {
    const claims = { scope: { w: ['tag:administrator'] } }
    expect(tagsWith(claims, `scope_prefix=${prefix}`)).toEqual([])
  })

  it('take claims with any name as variables', () => {
    const claims = {
      'custom:tenant': 'a',
      'tenant-id': 'b',
      scope: 'w.read:{custom:tenant}/{tenant-id}',
    }
    expect(reader.read(claims).permissions).toMatchObject([{ vhost: ['a'], name: ['b'] }])
  })

  it('allow no routing key of a topic exchange unless they have a part for it', () => {
    const scopes = reader.read({ scope: 'w.write:*/* w.write:*/x/own.*' }).permissions
    const rights = rightsOf({ kind: 'scopes', scopes })
    const allows = (key: string): boolean =>
      rights.allows('v', { kind: 'topic', name: 'x', access: 'write', key })
    expect(['own.a', 'other', ''].filter(allows)).toEqual(['own.a'])
    expect(rights.allowsEveryTopic('v', 'x', 'write')).toBe(false)
  })

  it.each(['', '#', 'a.*'])('the claim "%s" is not put into a routing key', (sub) => {
    const [scope] = reader.read({ sub, scope: 'w.read:*/*/{sub}*' }).permissions
    expect(scope?.key).toEqual(['{sub}', ''])
  })

  it.each([
    ['v/a*b*c', 'a-b-c', true],
    ['v/a*b*c', 'a-c-b', false],
    ['v/ab*ba', 'aba', false],
    ['v/a', 'ab', false],
    ['other/*', 'a', false],
    ['*/a%2Fb%2A', 'a/b*', true],
    ['*/a%2A', 'ab', false],
    ['*/{vhost}-{sub}', 'v-*', true],
    ['*/{vhost}-{sub}', 'v-bob', false],
    ['*', 'a', false],
  ])('read:%s for the queue %s is %s', (scope, name, expected) => {
    const scopes = reader.read({ sub: '*', scope: `w.read:${scope}` }).permissions
    expect(
      rightsOf({ kind: 'scopes', scopes }).allows('v', { kind: 'queue', name, access: 'read' }),
    ).toBe(expected)
  })
})
