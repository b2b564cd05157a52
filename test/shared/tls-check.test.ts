import { createSecureContext } from 'node:tls'
import { expect, test } from 'vitest'
import { loadConfig } from '../../core/node/config/load.ts'
import { findTlsFileProblem } from '../../shared/tls-check.ts'
import { makeCertificates } from '../support/certificates.ts'

test('files that have passed the check are checked again when one of them changes', async () => {
  const { ca, clientCert, clientKey } = makeCertificates('kim')
  const set = ['listeners.ssl.a=5671', 'ssl_options.certfile=/cert', 'ssl_options.keyfile=/key']
  const { config } = loadConfig({ env: {}, set })
  const check = (cert: Buffer, key: Buffer) =>
    findTlsFileProblem(config, {
      readFile: async (file) => (file === '/cert' ? cert : key),
      createSecureContext,
    })
  for (let round = 0; round < 2; round++) {
    expect(await check(clientCert, clientKey)).toBeUndefined()
    expect(await check(ca, clientKey)).toBe('/key is not the key of /cert')
    expect(await check(clientCert, Buffer.alloc(0))).toContain('/key has no private key')
    const cutChain = Buffer.concat([clientCert, ca.subarray(0, 200)])
    expect(await check(cutChain, clientKey)).toContain('/cert cannot be used')
  }
})
