// A throw-away realm in a running Keycloak, set up as docs/operate/oauth.md describes it.

import { randomUUID } from 'node:crypto'

export const keycloakUrl: string | undefined = process.env['WARREN_TEST_KEYCLOAK']

const accesses = ['configure', 'write', 'read']
const roles = ['operator', 'rabbitmq.tag:management', 'rabbitmq.configure:*/app-*']
const audience = {
  name: 'audience',
  protocol: 'openid-connect',
  protocolMapper: 'oidc-audience-mapper',
  config: { 'included.custom.audience': 'rabbitmq', 'access.token.claim': 'true' },
}

/** Each of these roles makes a token about 45 bytes longer. */
const departments = Array.from({ length: 600 }, (_, i) => `department-of-something-else-${i}`)

export class Realm {
  readonly name: string = randomUUID()
  readonly issuer: string = `${keycloakUrl}/realms/${this.name}`

  /** What a broker needs to take the tokens of this realm. */
  readonly settings: readonly string[] = [
    'auth_backends.1=internal',
    'auth_backends.2=oauth2',
    'auth_oauth2.resource_server_id=rabbitmq',
    `auth_oauth2.issuer=${this.issuer}`,
    'auth_oauth2.preferred_username_claims.1=preferred_username',
    'auth_oauth2.additional_scopes_key=realm_access.roles',
    `auth_oauth2.scope_aliases.operator=rabbitmq.tag:administrator ${accesses.map((access) => `rabbitmq.${access}:*/*/*`).join(' ')}`,
  ]

  /** All passwords and client secrets are `secret`. */
  async create(): Promise<void> {
    const person = (username: string, realmRoles: readonly string[]): object => ({
      username,
      realmRoles,
      enabled: true,
      email: `${username}@example.com`,
      emailVerified: true,
      firstName: 'A',
      lastName: 'Person',
      credentials: [{ type: 'password', value: 'secret' }],
    })
    await administer('POST', '', {
      realm: this.name,
      enabled: true,
      revokeRefreshToken: true,
      roles: { realm: [...roles, ...departments].map((name) => ({ name })) },
      users: [
        person('annabel', ['operator']),
        person('bob', roles.slice(1)),
        person('stranger', []),
        person('manager', ['operator', ...departments]),
      ],
    })
  }

  remove(): Promise<unknown> {
    return administer('DELETE', `/${this.name}`)
  }

  /** Returns the id of a new client, whose tokens are for the broker. `settings` are those of Keycloak. */
  async addClient(settings: object = {}): Promise<string> {
    const clientId = randomUUID()
    await this.administer('POST', '/clients', {
      clientId,
      secret: 'secret',
      directAccessGrantsEnabled: true,
      protocolMappers: [audience],
      ...settings,
    })
    return clientId
  }

  tokensOf(client_id: string, username: string): Promise<Tokens> {
    const grant = { client_id, client_secret: 'secret', username, password: 'secret' }
    return requestTokens(this.name, grant)
  }

  administer(method: string, path: string, body?: object): Promise<unknown> {
    return administer(method, `/${this.name}${path}`, body)
  }
}

type Tokens = Readonly<Record<`${'access' | 'id' | 'refresh'}_token`, string>>

async function requestTokens(realm: string, fields: Record<string, string>): Promise<Tokens> {
  const body = new URLSearchParams({ grant_type: 'password', scope: 'openid', ...fields })
  const path = `/realms/${realm}/protocol/openid-connect/token`
  return JSON.parse(await send(path, { method: 'POST', body }))
}

async function administer(method: string, path: string, body?: object): Promise<unknown> {
  const login = { client_id: 'admin-cli', username: 'admin', password: 'admin' }
  const authorization = `Bearer ${(await requestTokens('master', login)).access_token}`
  const headers = { authorization, 'content-type': 'application/json' }
  return send(`/admin/realms${path}`, { method, headers, body: body ? JSON.stringify(body) : null })
}

async function send(path: string, options: RequestInit): Promise<string> {
  const response = await fetch(keycloakUrl + path, options)
  const text = await response.text()
  if (!response.ok) throw new Error(`Keycloak answers ${path} with ${response.status}: ${text}`)
  return text
}
