import type { Socket } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Directory } from '../../../bench/logins/directory.ts'
import { ldapResult, startDirectory } from '../../../bench/logins/directory.ts'
import type { Account } from '../../../gateways/login/backend.ts'
import { LdapBackend } from '../../../gateways/login/ldap/ldap-backend.ts'
import { fillDn, userVariables } from '../../../gateways/login/ldap/variables.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { makeCertificates } from '../../support/certificates.ts'
import type { TestDirectory } from '../../support/directory.ts'
import { entriesOf, slapd, startTestDirectory, withVariables } from '../../support/directory.ts'
import { eventually } from '../../support/wait.ts'
import { byPassword, configOf } from './settings.ts'

const entries = entriesOf(['a.n', 'bob'], {
  team: ['a.n', 'staff'],
  staff: ['team'],
  others: ['bob'],
})
const ann = byPassword('a.n')
const accepted = { ldap: { userDn: 'cn=a.n,o=test' } }
const byPattern = 'user_dn_pattern=cn=$username,o=test'
const byAccount = ['dn_lookup_bind.user_dn=cn=bob,o=test', 'dn_lookup_bind.password=secret']

function configAt(port: number | undefined, ...settings: string[]): Config {
  const all = [`servers.1=127.0.0.1:${port}`, 'timeout=30s', 'dn_lookup_base=o=test', ...settings]
  return configOf(...all.map((each) => `auth_ldap.${each}`))
}

function backendAt(port: number | undefined, ...settings: string[]): LdapBackend {
  return new LdapBackend(configAt(port, ...settings), expect.unreachable)
}

describe('the backend ldap', () => {
  let directory: TestDirectory
  beforeAll(async () => {
    directory = await startTestDirectory(entries)
  })
  afterAll(() => directory.stop())

  it.each([
    ['a pattern', 'a.n', [byPattern]],
    ['the whole name', 'cn=a.n,o=test', []],
    [
      'a search before the bind',
      'a.n@example.com',
      ['dn_lookup_attribute=description', ...byAccount],
    ],
    [
      'a pattern, if the search after the bind finds nothing',
      'a.n',
      [byPattern, 'dn_lookup_attribute=sn'],
    ],
    [
      'a pattern, if the search before the bind finds nothing',
      'a.n',
      [byPattern, 'dn_lookup_attribute=sn', ...byAccount],
    ],
    [
      'a search after the bind',
      'test\\a.n',
      [
        'user_bind_pattern=cn=$ad_user,o=$ad_domain',
        'user_dn_pattern=$ad_user',
        'dn_lookup_attribute=cn',
      ],
    ],
  ])(
    'finds the DN by %s, and is not tricked by names or an empty password',
    async (_, user, settings) => {
      const backend = backendAt(directory.port, ...settings)
      expect(await backend.login(byPassword(user))).toMatchObject(accepted)
      const tricks = ['', 'a*', 'a.n)(cn=*', 'EXTERNAL'].map((name) => byPassword(name))
      for (const request of [byPassword(user, 'wrong'), byPassword(user, ''), ...tricks]) {
        expect(await backend.login(request)).toHaveProperty('refused')
      }
    },
  )

  it('refuses a name that several entries have', async () => {
    const backend = backendAt(directory.port, 'dn_lookup_attribute=sn', ...byAccount)
    expect(await backend.login(byPassword('Doe'))).toHaveProperty('refused')
  })

  it('escapes what clients put into a DN', () => {
    expect(fillDn(withVariables('cn=$username,o=test'), userVariables('#a,ou=b '))).toBe(
      'cn=\\23a\\2cou\\3db\\20,o=test',
    )
  })

  it.each([
    ['{exists, "cn=$vhost,o=test"}', true],
    [`{exists, "cn=\${variable_map.vhost},o=test"}`, true],
    ['{exists, "cn=none,o=test"}', false],
    [`{'not', {exists, "cn=none,o=test"}}`, false],
    [`{'or', [{exists, "cn=none,o=test"}, {constant, true}]}`, true],
    ['{for, [{client_id, "a", {constant, false}}, {permission, read, {constant, true}}]}', false],
    ['{for, [{permission, read, {constant, true}}, {client_id, "a", {constant, false}}]}', true],
    ['{in_group, "cn=team,o=test", "member"}', true],
    ['{in_group, "cn=staff,o=test"}', false],
    ['{in_group_nested, "cn=staff,o=test"}', true],
    ['{in_group_nested, "cn=others,o=test", "member", subtree}', false],
    [`{'not', {in_group, "cn=others,o=test"}}`, true],
    [`{'not', {'or', [{in_group, "cn=misspelt,o=test"}]}}`, false],
    [`{'or', [{in_group, "cn=misspelt,o=test"}, {constant, true}]}`, true],
    [`{'and', [{constant, true}, {constant, false}]}`, false],
    [
      '{for, [{permission, write, {constant, false}}, % comment\n {name, <<"ann-1">>, {constant, true}}]}.',
      true,
    ],
    ['{for, [{resource, exchange, {constant, true}}]}', false],
    ['{equals, "$username@example.com", {attribute, "$user_dn", "Description"}}', true],
    ['{equals, {string, "$name"}, "other"}', false],
    ['{match, {string, "$name"}, {string, "^a.n-\\\\d"}}', true],
    ['{match, "$name", "^$username-"}', false],
  ])('%s is %s', async (query, expected) => {
    const backend = backendAt(directory.port, byPattern, `queries.resource_access=${query}`)
    const permission = { kind: 'queue', name: 'ann-1', access: 'read' } as const
    const request = { vhost: 'team', permission, address: '', clientId: undefined }
    expect(await backend.allows((await backend.login(ann)) as Account, request)).toBe(expected)
  })

  const ownTopic = `{equals, "$routing_key", "dev.\${variable_map.client_id}"}`
  const notA = `{for, [{'variable_map.client_id', <<"a">>, {constant, false}}, {resource, topic, {constant, true}}]}`
  it.each([
    [notA, 'write', 'a', false],
    [notA, 'write', 'b', true],
    [ownTopic, 'read', 'a#', true],
    [ownTopic, 'read', '#', false],
    [ownTopic, 'read', 'a.*', false],
    [ownTopic, 'write', '#', true],
    ['{match, "$routing_key", "^dev.$client_id"}', 'read', '#', false],
    [`{'not', ${ownTopic}}`, 'read', '#', false],
    ['{equals, "$routing_key", "dev.#"}', 'read', '#', true],
  ] as const)(
    '%s to %s dev.ID with the client id %s is %s',
    async (query, access, clientId, expected) => {
      const backend = backendAt(directory.port, byPattern, `queries.topic_access=${query}`)
      const permission = { kind: 'topic', name: 'x', access, key: `dev.${clientId}` } as const
      const request = { vhost: '/', permission, address: '', clientId }
      expect(await backend.allows((await backend.login(ann)) as Account, request)).toBe(expected)
    },
  )

  it.runIf(slapd)('speaks LDAPS and StartTLS, and verifies the certificate', async () => {
    const certificates = makeCertificates('unused')
    const { port, stop, tlsPort } = await startTestDirectory(entries, certificates)
    onTestFinished(stop)
    onTestFinished(certificates.remove)
    const trust = `ssl_options.cacertfile=${certificates.caFile}`
    for (const [at, how] of [
      [tlsPort, 'use_ssl=true'],
      [port, 'use_starttls=true'],
    ] as const) {
      const backend = backendAt(at, byPattern, how, trust)
      for (let i = 0; i < 2; i++) expect(await backend.login(ann)).toMatchObject(accepted)
      await expect(backendAt(at, byPattern, how).login(ann)).rejects.toThrow('certificate')
      const named = (name: string) =>
        backendAt(at, byPattern, how, trust, `ssl_options.sni=${name}`).login(ann)
      expect(await named('localhost')).toMatchObject(accepted)
      await expect(named('other')).rejects.toThrow('altnames')
    }
    await expect(backendAt(port, byPattern).login(ann)).rejects.toThrow('confidentiality')
  })
})

describe('a name that the search does not find', () => {
  const person = { userPassword: ['secret'] }
  const bySam = 'dn_lookup_attribute=sAMAccountName'
  const inDomain = 'user_dn_pattern=$username@corp.test'
  let directory: Directory
  beforeAll(async () => {
    directory = await startDirectory({
      ...entries,
      'cn=a.n,o=test': {
        ...person,
        sAMAccountName: ['ann'],
        userPrincipalName: ['ann@corp.test'],
        'msDS-PrincipalName': ['CORP\\ann'],
      },
      'cn=namesake,o=test': {
        ...person,
        sAMAccountName: ['ann'],
        'msDS-PrincipalName': ['OTHER\\ann'],
      },
      // Active Directory takes such names in a bind.
      'corp\\ann': person,
      'third\\ann': person,
      'ann@corp.test': person,
      'eve@corp.test': person,
    })
  })
  afterAll(() => directory.stop())

  it.each([
    ['corp\\ann', [bySam]],
    ['ann@corp.test', [bySam]],
    ['ann', [bySam, inDomain]],
    ['ann', [bySam, inDomain, ...byAccount]],
  ])('%s is resolved with %j', async (user, settings) => {
    const backend = backendAt(directory.port, ...settings)
    expect(await backend.login(byPassword(user))).toMatchObject(accepted)
    expect(await backend.login(byPassword(user, 'wrong'))).toHaveProperty('refused')
  })

  it.each([
    ['is of another domain', 'third\\ann', [bySam]],
    ['has no entry', 'eve', [bySam, inDomain]],
    ['was not the one of the bind', 'ann', [bySam, inDomain, 'user_bind_pattern=eve@corp.test']],
    [
      'is a second name beside the one that an account searches',
      'corp\\ann',
      [bySam, ...byAccount],
    ],
    ['is a DN that the client has written', 'cn=a.n,o=test', [bySam]],
  ])('is refused if it %s', async (_, user, settings) => {
    expect(await backendAt(directory.port, ...settings).login(byPassword(user))).toMatchObject({
      refused: expect.stringContaining('no entry'),
    })
  })
})

describe('nested groups', () => {
  const named = (prefix: string, count: number): string[] =>
    Array.from({ length: count }, (_, i) => `${prefix}${i}`)
  const tags = ['none', 'top', 'team7'].map(
    (group) => `{${group}, {in_group_nested, "cn=${group},o=test"}}`,
  )
  const settings = [byPattern, `queries.tags=[${tags}]`]
  const teams = Object.fromEntries(named('team', 300).map((team) => [team, ['a.n']]))

  it('take few searches for a user in 300 groups, and for all tags together', async () => {
    const groups = { ...teams, division: ['team299'], top: ['division'], none: ['bob'] }
    const directory = await startDirectory(entriesOf(['a.n', 'bob'], groups))
    onTestFinished(directory.stop)
    const account = await backendAt(directory.port, ...settings).login(ann)
    expect(account).toMatchObject({ tags: ['top', 'team7'] })
    expect(directory.requestCount).toBeLessThan(15)
  })

  it('are found when one search would exceed the size limit of the server', async () => {
    const projects = named('project', 600).map((project, i) => [project, [`team${i % 2}`]])
    const groups = { ...teams, ...Object.fromEntries(projects), top: ['project599'] }
    const directory = await startTestDirectory(entriesOf(['a.n'], groups))
    onTestFinished(directory.stop)
    const account = await backendAt(directory.port, ...settings).login(ann)
    expect(account).toMatchObject({ tags: ['top', 'team7'] })
  })
})

describe('a directory that', () => {
  async function start(): Promise<Directory> {
    const directory = await startDirectory(entries)
    onTestFinished(directory.stop)
    return directory
  }

  it.each<[string, (socket: Socket, id: number) => void]>([
    ['hangs', () => undefined],
    ['hangs up', (socket) => socket.resetAndDestroy()],
    ['sends garbage', (socket) => socket.write('HTTP/1.1 200 OK\r\n\r\n')],
    ['answers a bind as a search', (socket, id) => socket.write(ldapResult(id, 0x65, 0))],
    [
      'lies about a length',
      (socket, id) => socket.write(Buffer.of(0x30, 9, 2, 1, id, 0x64, 4, 4, 0, 0x30, 99)),
    ],
    ['is busy', (socket, id) => socket.write(ldapResult(id, 0x61, 51))],
    ['accepts another request', (socket, id) => socket.write(ldapResult(id + 1, 0x61, 0))],
    [
      'answers without a result',
      (socket, id) => socket.write(Buffer.of(0x30, 5, 2, 1, id, 0x61, 0)),
    ],
    ['cuts its answer short', (socket, id) => socket.end(ldapResult(id, 0x61, 0).subarray(0, -1))],
  ])('%s lets nobody in, and is used again when it has recovered', async (_, fault) => {
    const directory = await start()
    const backend = backendAt(directory.port, byPattern, 'timeout=100')
    directory.fault = fault
    await expect(backend.login(ann)).rejects.toThrow(`127.0.0.1:${directory.port}`)
    await eventually('no socket is left', () => directory.sockets.size === 0)
    directory.fault = undefined
    expect(
      await eventually('it answers', () => backend.login(ann).catch(() => undefined)),
    ).toMatchObject(accepted)
  })

  it.each([
    ['775', 'the directory says that the account is locked'],
    ['52e', 'the directory refuses the name or the password'],
  ])(
    'refuses a bind with data %s, as Active Directory does, is explained',
    async (data, refused) => {
      const directory = await start()
      const text = `80090308: LdapErr: DSID-0C0903A9, comment: secret is wrong, data ${data}, v1db1`
      directory.fault = (socket, id) => socket.write(ldapResult(id, 0x61, 49, text))
      expect(await backendAt(directory.port, byPattern).login(ann)).toEqual({ refused })
      const searching = backendAt(directory.port, 'dn_lookup_attribute=cn', ...byAccount)
      await expect(searching.login(ann)).rejects.toThrow(`'cn=bob,o=test' fails, since ${refused}`)
    },
  )

  it('gives only a range of the values allows nothing, also under not', async () => {
    const group = { 'member;range=0-1499': ['cn=a.n,o=test'] }
    const directory = await startDirectory({ ...entries, 'cn=banned,o=test': group })
    onTestFinished(directory.stop)
    const query = `{'not', {equals, "$user_dn", {attribute, "cn=banned,o=test", "member"}}}`
    const backend = backendAt(directory.port, byPattern, `queries.tags=[{management, ${query}}]`)
    await expect(backend.login(ann)).rejects.toThrow('too many values of member')
  })

  it.each([
    ['refers to another server', 10],
    ['forbids a search', 50],
  ])('%s withholds only the tags that depend on it, also under not', async (_, code) => {
    const directory = await start()
    // The first request is the bind.
    directory.fault = (socket, id) =>
      socket.write(
        directory.requestCount === 1 ? ldapResult(id, 0x61, 0) : ldapResult(id, 0x65, code),
      )
    const declined = [
      '{in_group, "o=far"}',
      '{in_group_nested, "o=far"}',
      '{exists, "o=far"}',
      '{equals, "a", {attribute, "o=far", "cn"}}',
      `{'and', [{exists, "o=far"}, {constant, false}]}`,
    ]
    const tags = [
      ...declined.flatMap((query) => [`{plain, ${query}}`, `{negated, {'not', ${query}}}`]),
      `{either, {'or', [${declined}, {constant, true}]}}`,
    ]
    const warn = vi.fn()
    const config = configAt(directory.port, byPattern, `queries.tags=[${tags}]`)
    expect(await new LdapBackend(config, warn).login(ann)).toMatchObject({ tags: ['either'] })
    expect(warn).toHaveBeenCalledWith(expect.stringContaining(`result code ${code}`))
  })

  it('demands TLS gets the setting for that named', async () => {
    const directory = await start()
    directory.fault = (socket, id) => socket.write(ldapResult(id, 0x61, 8))
    await expect(backendAt(directory.port, byPattern).login(ann)).rejects.toThrow('use_starttls')
  })

  it('sends an endless answer is cut off', async () => {
    const directory = await start()
    directory.fault = (socket) =>
      socket.write(Buffer.concat([Buffer.of(0x30, 0x84, 0x70, 0, 0, 0)], 5_000_000))
    await expect(backendAt(directory.port, byPattern).login(ann)).rejects.toThrow('closed')
  })

  it('refuses StartTLS gets no password', async () => {
    const directory = await start()
    let requests = 0
    directory.fault = (socket, id) => socket.write(ldapResult(id, 0x78, 2 + requests++))
    await expect(
      backendAt(directory.port, byPattern, 'use_starttls=true').login(ann),
    ).rejects.toThrow()
    expect(requests).toBe(1)
  })

  it('goes away is replaced by the next, with no more connections than the pool has', async () => {
    const [first, second] = [await start(), await start()]
    const backend = backendAt(
      first.port,
      byPattern,
      `servers.2=127.0.0.1:${second.port}`,
      'connection_pool_size=3',
    )
    const logIn = (): Promise<unknown> =>
      Promise.all(Array.from({ length: 10 }, () => backend.login(ann)))
    await logIn()
    expect([first.sockets.size, second.sockets.size]).toEqual([3, 0])
    first.stop()
    expect(await logIn()).toMatchObject(new Array(10).fill(accepted))
  })
})
