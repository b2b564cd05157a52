// The directory of a test: the stand-in, or a real OpenLDAP if WARREN_TEST_SLAPD names its program.

import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Entries } from '../../bench/logins/directory.ts'
import { startDirectory } from '../../bench/logins/directory.ts'
import { accepts } from './broker.ts'
import type { Certificates } from './certificates.ts'
import { freePort } from './free-port.ts'
import { eventually } from './wait.ts'

export const slapd: string | undefined = process.env['WARREN_TEST_SLAPD']

export interface TestDirectory {
  readonly port: number
  /** Only OpenLDAP serves TLS, if it is given certificates. */
  readonly tlsPort?: number
  stop(): void
}

/** People, whose password is `secret`, and groups with their members; each as `cn=NAME,o=test`. */
export function entriesOf(
  people: readonly string[],
  groups: Record<string, readonly string[]> = {},
): Entries {
  const dnOf = (name: string): string => `cn=${name},o=test`
  const person = (name: string): Entries[string] => ({
    objectClass: ['person'],
    cn: [name],
    sn: ['Doe'],
    description: [`${name}@example.com`],
    userPassword: ['secret'],
  })
  return Object.fromEntries([
    ['o=test', { objectClass: ['organization'], o: ['test'] }],
    ...people.map((name) => [dnOf(name), person(name)]),
    ...Object.entries(groups).map(([name, members]) => [
      dnOf(name),
      { objectClass: ['groupOfNames'], cn: [name], member: members.map(dnOf) },
    ]),
  ])
}

/** Writes `$name` as a variable of LDAP patterns, which looks like a mistake in JavaScript. */
export function withVariables(text: string): string {
  return text.replaceAll(/\$(\w+)/g, (_, name) => `\${${name}}`)
}

export async function startTestDirectory(
  entries: Entries,
  tls?: Certificates,
): Promise<TestDirectory> {
  if (slapd === undefined) return startDirectory(entries)
  const folder = mkdtempSync(join(tmpdir(), 'warren-slapd-'))
  const file = join(folder, 'slapd.conf')
  const settings = [
    'include /etc/ldap/schema/core.schema',
    'moduleload back_mdb',
    'allow bind_anon_dn',
    ...(tls
      ? [
          `TLSCertificateFile ${tls.serverCertFile}`,
          `TLSCertificateKeyFile ${tls.serverKeyFile}`,
          'security tls=1',
        ]
      : []),
    'database mdb',
    'suffix o=test',
    `directory ${folder}`,
    'access to * by users read by anonymous auth',
  ]
  writeFileSync(file, `${settings.join('\n')}\n`)
  const input = Object.entries(entries)
    .map(([dn, attributes]) =>
      Object.entries({ dn: [dn], ...attributes })
        .flatMap(([name, values]) => values.map((value) => `${name}: ${value}\n`))
        .join(''),
    )
    .join('\n')
  execFileSync(slapd, ['-T', 'add', '-f', file], { input })
  const [port, tlsPort] = [await freePort(), await freePort()]
  const urls = `ldap://127.0.0.1:${port}${tls ? ` ldaps://127.0.0.1:${tlsPort}` : ''}`
  const child = spawn(slapd, ['-f', file, '-h', urls, '-d', '0'], { stdio: 'inherit' })
  await eventually('slapd listens', () => accepts(tls ? tlsPort : port))
  const stop = (): void => {
    child.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  }
  return { port, tlsPort, stop }
}
