// A real domain controller: Samba, at the address in WARREN_TEST_ACTIVE_DIRECTORY.
// `npm run test:clients -- active_directory` sets it up and runs this.

import { randomBytes } from 'node:crypto'
import { Attribute, Client } from 'ldapts'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { printed, startWarren } from '../../support/broker.ts'
import { withVariables } from '../../support/directory.ts'
import { HttpApi } from '../../support/http-api.ts'
import { actions, connectAmqp, declareForActions } from './actions.ts'

const server = process.env['WARREN_TEST_ACTIVE_DIRECTORY']
const domain = 'DC=corp,DC=test'
/** rhea cannot send other letters than those of ASCII, so only one user has them. */
const password = 'Secret-pass1'
/** Accounts have names that are unique in the domain, so each run has its own. */
const run = randomBytes(3).toString('hex')
const dnOf = (name: string): string => `CN=${name},OU=${run},${domain}`

const byAccount = [
  'dn_lookup_attribute=sAMAccountName',
  `dn_lookup_bind.user_dn=service${run}@corp.test`,
  `dn_lookup_bind.password=${password}`,
]
const byTls = ['use_ssl=true', 'port=636']

async function fillDirectory(): Promise<void> {
  const client = new Client({ url: `ldaps://${server}`, tlsOptions: { rejectUnauthorized: false } })
  await client.bind('Administrator@corp.test', 'Admin-pass1')
  await client.add(`OU=${run},${domain}`, { objectClass: 'organizationalUnit' })
  const addUser = (cn: string, name: string, more: Record<string, string> = {}): Promise<void> => {
    const attributes = {
      objectClass: 'user',
      sAMAccountName: name + run,
      userPrincipalName: `${name}${run}@corp.test`,
      userAccountControl: '512',
      ...more,
    }
    return client.add(dnOf(cn), [
      ...Object.entries(attributes).map(
        ([type, value]) => new Attribute({ type, values: [value] }),
      ),
      new Attribute({ type: 'unicodePwd', values: [Buffer.from(`"${password}"`, 'utf16le')] }),
    ])
  }
  const addGroup = (cn: string, ...members: string[]): Promise<void> =>
    client.add(dnOf(cn), { objectClass: 'group', member: members.map(dnOf) })
  await addUser('Müller\\, Jürgen (IT)', 'jürgen')
  for (const name of ['john', 'service', 'manager', 'locked']) await addUser(name, name)
  await addUser('disabled', 'disabled', { userAccountControl: '514' })
  await addUser('new', 'new', { pwdLastSet: '0' })
  await addUser('gone', 'gone', { accountExpires: '130000000000000000' })
  for (let i = 0; i < 300; i++) await addGroup(`project${i}`, 'manager')
  await addGroup('Team\\, Süd', 'john', 'Müller\\, Jürgen (IT)')
  await addGroup('division', 'Team\\, Süd', 'project299')
  await addGroup('messaging', 'division')
  await addGroup('admins', 'service')
  for (let i = 0; i < 3; i++) await client.bind(dnOf('locked'), 'wrong').catch(() => {})
  await client.unbind()
}

async function start(...settings: string[]): Promise<Broker> {
  const nested = (group: string): string => `{in_group_nested, "${dnOf(group)}"}`
  const all = [
    `servers.1=${server}`,
    'ssl_options.verify=verify_none',
    `dn_lookup_base=${domain}`,
    `queries.vhost_access=${nested('messaging')}`,
    `queries.tags=[{management, ${nested('messaging')}}, {administrator, ${nested('admins')}}]`,
    ...settings,
  ]
  const broker = await startWarren({
    listen: ['mqtt', 'stream', 'http', 'http/web-stomp'],
    settings: [
      'auth_backends.1=internal',
      'auth_backends.2=ldap',
      'stream.advertised_host=127.0.0.1',
      ...all.map((each) => `auth_ldap.${withVariables(each)}`),
    ],
  })
  onTestFinished(broker.stop)
  return broker
}

async function tagsOf(broker: Broker, user: string): Promise<unknown> {
  return (await new HttpApi(broker, user, password).get('/whoami')).body.tags
}

describe.runIf(server)('Active Directory', () => {
  beforeAll(fillDirectory, 300_000)

  it('lets a member of a nested group use every protocol', async () => {
    const broker = await start(...byTls, ...byAccount)
    await declareForActions(new HttpApi(broker))
    const login = { username: `john${run}`, password }
    for (const [title, , act] of actions)
      await expect(act(broker, login), title).resolves.not.toThrow()
    await expect(connectAmqp(broker, { username: `service${run}`, password })).rejects.toThrow()
  })

  it.each([
    [
      'DOMAIN\\user',
      `CORP\\jürgen${run}`,
      [
        ...byTls,
        'user_bind_pattern=$ad_domain\\$ad_user',
        'user_dn_pattern=$ad_user',
        'dn_lookup_attribute=sAMAccountName',
      ],
    ],
    [
      'the principal name, over StartTLS',
      `jürgen${run}@corp.test`,
      ['use_starttls=true', 'dn_lookup_attribute=userPrincipalName'],
    ],
    ['the global catalog', `jürgen${run}`, [...byTls, 'port=3269', ...byAccount]],
  ])('finds a user by %s', async (_, user, settings) => {
    expect(await tagsOf(await start(...settings), user)).toEqual(['management'])
  })

  it('finds the groups of a user who is in 300 within the default timeout', async () => {
    const broker = await start(...byTls, ...byAccount)
    expect(await tagsOf(broker, `manager${run}`)).toEqual(['management'])
  })

  it('has the log say why an account is refused', async () => {
    const broker = await start(...byTls, ...byAccount)
    for (const [name, reason] of [
      ['locked', 'the account is locked'],
      ['disabled', 'the account is disabled'],
      ['new', 'the password has to be changed'],
      ['gone', 'the account has expired'],
    ] as const) {
      await expect(connectAmqp(broker, { username: name + run, password })).rejects.toThrow('403')
      await printed(broker, reason)
    }
  })

  it.each([
    [[], 'the server demands TLS'],
    [['use_ssl=true'], 'usually needs auth_ldap.port = 636'],
  ])('with %j has the log say: %s', async (settings, hint) => {
    const broker = await start(...settings, ...byAccount)
    expect((await new HttpApi(broker, `jürgen${run}`, password).get('/whoami')).status).toBe(503)
    await printed(broker, hint)
  })
})
