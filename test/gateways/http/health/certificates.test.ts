import { writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { afterAll, expect, test } from 'vitest'
import { Authority } from '../../../../core/node/config/x509.ts'
import { expiriesBefore, periodMs } from '../../../../gateways/http/health/certificates.ts'
import {
  findExpiringCertificates,
  findExpiringRevocationLists,
  findUnusableTlsFiles,
} from '../../../../gateways/http/problems/certificates.ts'
import type { Watch } from '../../../../gateways/http/problems/watch.ts'
import { problemFor } from '../../../../gateways/http/routes/problems.ts'
import { readCertificateFiles } from '../../../../shared/certificates.ts'
import { createLog } from '../../../../shared/log.ts'
import type { Topology } from '../../../../shared/topology/topology.ts'
import { makeCertificates } from '../../../support/certificates.ts'
import { configOf } from '../../login/settings.ts'

const day = 86_400_000
const certificates = makeCertificates('somebody')
afterAll(() => certificates.remove())

test('a period is so many days, weeks, months or years', () => {
  expect(periodMs('2', 'days')).toBe(2 * day)
  expect(periodMs('1', 'Weeks')).toBe(7 * day)
  expect(periodMs('12', 'months')).toBe(365 * day)
  expect(periodMs('1', 'years')).toBe(365 * day)
  expect(periodMs('x', 'days')).toMatch('Invalid')
  expect(periodMs('1', 'cats')).toMatch('not recognised')
})

test('certificates that expire in time are found, until their file is replaced', async () => {
  const { serverCertFile, serverKeyFile } = certificates
  const config = configOf(
    'listeners.ssl.default=5671',
    `ssl_options.certfile=${serverCertFile}`,
    `ssl_options.keyfile=${serverKeyFile}`,
  )
  const within = async (days: number): Promise<string[]> =>
    expiriesBefore(await readCertificateFiles(config, readFile), Date.now() + days * day)
  // It holds for two days.
  expect(await within(1)).toEqual([])
  expect(await within(3)).toEqual([expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/)])
  writeFileSync(serverCertFile, Authority.forDevelopment(10).certificate)
  expect(await within(3)).toEqual([])
  expect(await readCertificateFiles(configOf(), readFile)).toEqual([])
})

test('a certificate that the leader cannot read does not hide that of a follower', async () => {
  const gone = `${certificates.serverCertFile}.gone`
  const settings = configOf(
    'listeners.ssl.default=5671',
    `ssl_options.certfile=${gone}`,
    `ssl_options.keyfile=${gone}`,
  )
  const process = { certificates: [{ file: 'b.pem', isUsed: true, expiries: [day] }] }
  const host = { members: [{ name: 'b@two', process }], log: createLog(() => {}) }
  const watch = { api: { host, settings }, now: 0 } as unknown as Watch
  expect(await findExpiringCertificates(watch)).toMatchObject([{ object: { name: 'b@two' } }])
})

test('problems about certificates name files only to those who may see the nodes', async () => {
  const file = '/etc/secret.pem'
  const process = {
    certificates: [{ file, isUsed: true, expiries: [day] }],
    expiringLists: [{ file, expiry: day, noticeAt: 0 }],
    tlsProblem: `${file} is missing`,
  }
  const host = { members: [{ name: 'b@two', process }] }
  const watch = { api: { host, settings: configOf() }, now: 0 } as unknown as Watch
  for (const find of [
    findExpiringCertificates,
    findExpiringRevocationLists,
    findUnusableTlsFiles,
  ]) {
    const problems = await find(watch)
    const namesFile = (tag: string): boolean[] =>
      problems
        .map((problem) => problemFor({} as Topology, { name: 'u', tags: [tag] }, problem))
        .map((problem) => JSON.stringify(problem).includes(file))
    expect(['policymaker', 'monitoring'].flatMap(namesFile)).toEqual([false, true])
  }
})
