/**
 * The process of the clients that log in all at once, and of the servers that the broker asks about them.
 * In real life both are on other machines, so here they get only processor time that nobody else wants.
 */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { setPriority } from 'node:os'
import type { Target } from '../load/connection.ts'
import { openConnection } from '../load/connection.ts'
import { startDirectory } from './directory.ts'
import { startIdentityProvider } from './identity-provider.ts'
import { httpBackendSettings, startWebService } from './web-service.ts'

interface Setup {
  readonly settings: readonly string[]
  readonly logins: readonly Partial<Target>[]
}

const [backend = '', clients] = process.argv.slice(2)
const count = Number(clients)
const users = Array.from({ length: count }, (_, i) => `cn=user${i}`)
const logins = users.map((user) => ({ user, password: 'secret' }))

async function setUp(): Promise<Setup> {
  const chain = ['auth_backends.1=internal', `auth_backends.2=${backend}`]
  if (backend === 'ldap') {
    const { port } = await startDirectory(
      Object.fromEntries(users.map((dn) => [dn, { userPassword: ['secret'] }])),
    )
    return {
      logins,
      settings: [
        ...chain,
        `auth_ldap.servers.1=127.0.0.1:${port}`,
        'auth_ldap.queries.vhost_access={constant, true}',
      ],
    }
  }
  if (backend === 'http') {
    return {
      logins,
      settings: [...chain, ...httpBackendSettings(await startWebService(() => 'allow'))],
    }
  }
  if (backend === 'oauth2') {
    const { settings, token } = await startIdentityProvider()
    return {
      logins: users.map((sub) => ({
        user: '',
        password: token({ sub, scope: 'warren.read:*/*' }),
      })),
      settings: [...chain, ...settings],
    }
  }
  if (backend === 'rabbitmq') return { logins: users.map(() => ({})), settings: [] }
  return { logins: users.map(() => ({ user: 'app', password: 'secret' })), settings: [] }
}

const setup = await setUp()
// Real clients have machines of their own, so these get only processor time that nobody else wants.
const idle = spawnSync('chrt', ['--idle', '--all-tasks', '--pid', '0', String(process.pid)])
if (idle.status !== 0) setPriority(19)
process.once('disconnect', () => process.exit())
process.send?.(setup.settings)
for (;;) {
  const [target] = await once(process, 'message')
  const results = await Promise.allSettled(
    setup.logins.map((login) => openConnection({ ...target, ...login })),
  )
  const opened = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
  process.send?.(count - opened.length)
  await once(process, 'message')
  await Promise.all(opened.map((connection) => connection.close(10_000)))
  process.send?.('closed')
}
