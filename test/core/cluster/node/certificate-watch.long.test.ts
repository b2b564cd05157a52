import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CertificateWatch } from '../../../../core/cluster/node/certificate-watch.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { Authority } from '../../../../core/node/config/x509.ts'
import { checkTlsFiles } from '../../../../gateways/host/tls/tls-files.ts'
import { makeCertificates } from '../../../support/certificates.ts'

/** AMQP checks revocation lists, and HTTPS has a certificate of its own. */
async function startWatch() {
  const files = makeCertificates('kim')
  onTestFinished(files.remove)
  const [crlFile, pageFile] = [files.writeRevocations(false), `${files.caFile}.page`]
  writeFileSync(pageFile, Buffer.concat([files.clientCert, files.clientKey]))
  const set = [
    'listeners.ssl.a=5671',
    'ssl_options.verify=verify_peer',
    `ssl_options.cacertfile=${files.caFile}`,
    `ssl_options.certfile=${files.serverCertFile}`,
    `ssl_options.keyfile=${files.serverKeyFile}`,
    `ssl_options.crlfile=${crlFile}`,
    'management.ssl.port=15671',
    `management.ssl.certfile=${pageFile}`,
    `management.ssl.keyfile=${pageFile}`,
  ]
  const { config } = loadConfig({ env: {}, set })
  const watch = new CertificateWatch(config)
  await watch.look()
  expect(watch.problem).toBeUndefined()
  return { ...files, crlFile, pageFile, config, watch }
}

const damagedList = '-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n'
const damages: Record<string, (files: Awaited<ReturnType<typeof startWatch>>) => void> = {
  'all files are gone': ({ remove }) => remove(),
  'the key is another one': ({ serverKeyFile, clientKey }) =>
    writeFileSync(serverKeyFile, clientKey),
  'the chain is cut off': ({ serverCertFile, ca }) =>
    appendFileSync(serverCertFile, ca.subarray(0, 200)),
  'a revocation list is damaged': ({ crlFile }) => appendFileSync(crlFile, damagedList),
}

test.each(Object.entries(damages))(
  'listeners can use the kept files when %s',
  async (_, damage) => {
    const started = await startWatch()
    const { watch, config } = started
    damage(started)
    await watch.look()
    expect(watch.problem).toBeDefined()
    expect(() => checkTlsFiles(config)).toThrow()
    expect(() => checkTlsFiles(config, watch.kept)).not.toThrow()
    expect(watch.files?.map(({ expiries }) => expiries.length)).toEqual([1, 1, 1])
  },
)

test('a new revocation list is kept although the files of another listener are unusable', async () => {
  const { watch, pageFile, crlFile, writeRevocations } = await startWatch()
  rmSync(pageFile)
  writeRevocations(true)
  await watch.look()
  expect(watch.problem).toContain(pageFile)
  expect(watch.kept.ssl_options?.[crlFile]).toBe(readFileSync(crlFile, 'latin1'))
})

test('a node tells of a revocation list that expires soon', async () => {
  const { watch, crlFile, writeRevocations } = await startWatch()
  expect(watch.expiringLists).toEqual([])
  writeRevocations(false, [Date.now() - 86_400_000, Date.now() + 3_600_000])
  await watch.look()
  expect(watch.expiringLists).toMatchObject([{ file: crlFile }])
})

test('a valid certificate is kept in place of an expired one', async () => {
  const { watch, pageFile } = await startWatch()
  const { kept } = watch
  const earlier = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2020, 0))
  const { certificate, key } = Authority.forDevelopment(1).forServer(['localhost'])
  earlier.mockRestore()
  writeFileSync(pageFile, certificate + key)
  await watch.look()
  expect(watch.problem).toContain('expired at 2020')
  expect(watch.kept).toBe(kept)
})
