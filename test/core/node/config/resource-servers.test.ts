import { expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { renderEffective } from '../../../../core/node/config/render-docs.ts'
import { effectiveText } from '../../../../shared/config/effective-text.ts'
import { readResourceServers, readSignOns } from '../../../../shared/config/resource-servers.ts'

const servers = 'auth_oauth2.resource_servers'
const providers = 'auth_oauth2.oauth_providers'
const page = 'management.oauth_resource_servers'
const common = [
  'auth_backends.1=oauth2',
  'auth_oauth2.default_oauth_provider=p',
  `${providers}.p.issuer=https://p`,
  `${providers}.q.issuer=https://q`,
  `${servers}.1.id=a`,
  `${servers}.b.oauth_provider_id=q`,
  'management.oauth_enabled=true',
  'management.oauth_client_id=page',
]
const load = (set: string[], env = {}) => loadConfig({ env, set: [...common, ...set] })

test('resource servers inherit settings, and providers do not', () => {
  const { config } = load(
    [
      'auth_oauth2.scope_prefix=all.',
      'auth_oauth2.jwks_uri=https://plain',
      `${servers}.b.preferred_username_claims.10=last`,
      `${servers}.b.preferred_username_claims.9=first`,
      `${servers}.b.scope_aliases.id=x`,
    ],
    {
      WARREN_AUTH_OAUTH2_RESOURCE_SERVERS_1_SCOPE_PREFIX: 'own.',
      WARREN_AUTH_OAUTH2_OAUTH_PROVIDERS_Q_HTTPS_VERIFY: 'verify_none',
    },
  )
  expect(readResourceServers(config).map((server) => server.config)).toMatchObject([
    {
      'auth_oauth2.resource_server_id': 'a',
      'auth_oauth2.issuer': 'https://p',
      'auth_oauth2.jwks_uri': '',
      'auth_oauth2.https.verify': 'verify_peer',
      'auth_oauth2.scope_prefix': 'own.',
    },
    {
      'auth_oauth2.resource_server_id': 'b',
      'auth_oauth2.issuer': 'https://q',
      'auth_oauth2.https.verify': 'verify_none',
      'auth_oauth2.scope_prefix': 'all.',
      'auth_oauth2.preferred_username_claims': ['first', 'last'],
      'auth_oauth2.scope_aliases': [['id', 'x']],
    },
  ])
})

test.each([
  [`${servers}.b.oauth_provider_id=r`, "the provider 'r' of 'b' is not in"],
  ['auth_oauth2.resource_server_id=a', "two resource servers have the id 'a'"],
  [`${servers}.b.verify_aud=perhaps`, 'expected true'],
  [`${providers}.q.algorithms=RS256`, 'algorithms.N'],
  [`${providers}.q.https.verify=verify-peer`, 'verify_none'],
  [`${providers}.q.jwks_uri=http://q`, `${providers}.q.jwks_uri: it must be an https URL`],
  [`${providers}.r.default_key=k`, `needs it, or ${providers}.r.issuer`],
  [`${page}.c.disabled=true`, "there is no resource server 'c'"],
  [`${page}.b.oauth_provider_url=http://q`, "must be an https URL for 'b'"],
  [`${page}.b.oauth_client_secert=hush`, 'bad value for'],
  ['management.oauth_client_secret=hush', 'would be sent to several providers'],
])('%s stops the start', (setting, problem) => {
  expect(() => load([setting])).toThrow(problem)
})

test.each([`${providers}.q.token_endpoint`, `${page}.b.oauth_metadata_url`])(
  'the common secret cannot reach a second provider by %s',
  (key) => {
    const shared = [
      'management.oauth_client_secret=hush',
      'management.oauth_provider_url=https://p',
    ]
    expect(() => load(shared)).not.toThrow()
    expect(() => load([...shared, `${key}=https://q/x`])).toThrow('sent to several providers')
  },
)

test.each([
  ['disabled=true', ['hush']],
  ['oauth_client_id=other', ['hush', '']],
  ['oauth_client_secret=hush2', ['hush', 'hush2']],
])('with %s, the page has the secrets %j, which are never shown', (setting, secrets) => {
  const { config, lines } = load(['management.oauth_client_secret=hush', `${page}.b.${setting}`])
  expect(readSignOns(config).map((each) => each.config['management.oauth_client_secret'])).toEqual(
    secrets,
  )
  expect(effectiveText(config) + renderEffective(lines)).not.toContain('hush')
})
