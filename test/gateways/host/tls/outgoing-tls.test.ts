import { once } from 'node:events'
import { get } from 'node:https'
import type { AddressInfo, Server, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls'
import { createServer as createTlsServer, rootCertificates } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { connectTls, createTlsAgent } from '../../../../gateways/host/tls/outgoing-tls.ts'
import { clientTls } from '../../../../gateways/login/client-tls.ts'
import { DirectoryConnection } from '../../../../gateways/login/ldap/directory-connection.ts'
import { WebClient } from '../../../../gateways/login/web-client.ts'
import { makeChain } from '../../../support/made-up-chains.ts'
import { PATIENCE_MS } from '../../../support/wait.ts'

const names = Array.from({ length: 1000 }, (_, i) => `DNS:customer-${i}.shop.example`)
const usual = keyPair('RSA')
const manyNames = keyPair('ED25519', `subjectAltName=${names}`)
const ownCurve = keyPair('EC ec_paramgen_curve:P-256 ec_param_enc:explicit')
const costly = { ...usual, cert: usual.cert + ownCurve.cert }

function keyPair(type: string, ...extensions: string[]): { key: string; cert: string } {
  const { key, certificates } = makeChain(type, 1, extensions)
  return { key, cert: certificates.join('') }
}

async function listen(server: Server) {
  server.on('connection', (socket) => socket.on('error', () => {}))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return {
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    rejectUnauthorized: false,
  }
}

const serve = (options: TlsOptions, answer = 'hi') =>
  listen(
    createTlsServer(options, (socket) =>
      socket
        .on('error', () => {})
        .resume()
        .end(answer),
    ),
  )
const read = (options: ConnectionOptions): Promise<string> => text(connectTls(options))

describe.skipIf(process.platform === 'win32').each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a server of %s',
  (maxVersion) => {
    test('may have a thousand names, and list all public authorities', async () => {
      const to = await serve({
        ...manyNames,
        maxVersion,
        requestCert: true,
        ca: [...rootCertificates, usual.cert],
      })
      const trust = {
        ca: manyNames.cert,
        servername: 'customer-999.shop.example',
        rejectUnauthorized: true,
      }
      expect(await read({ ...to, ...usual, ...trust })).toBe('hi')
    })

    test('may not have a handshake of any size', async () => {
      const to = await serve({ ...manyNames, maxVersion, cert: manyNames.cert.repeat(3) })
      await expect(read(to)).rejects.toThrow('longer than 65536 bytes')
    })

    test.each(['X25519', 'P-384'])('has its chain checked with the group %s', async (ecdhCurve) => {
      expect(await read(await serve({ ...usual, maxVersion, ecdhCurve }))).toBe('hi')
      await expect(read(await serve({ ...costly, maxVersion, ecdhCurve }))).rejects.toThrow(
        'not allowed',
      )
    })

    test('has its chain checked at its second address, and after StartTLS', async () => {
      const to = await serve({ ...costly, maxVersion })
      const addresses = [
        { address: '::1', family: 6 },
        { address: to.host, family: 4 },
      ]
      await expect(
        read({
          ...to,
          host: 'shop.example',
          lookup: (_name, _options, done) => setImmediate(() => done(null, addresses)),
        }),
      ).rejects.toThrow('not allowed')
      const socket = connect(to)
      await once(socket, 'connect')
      await expect(read({ ...to, socket })).rejects.toThrow('not allowed')
    })

    test('can resume the session of an agent, and loses nothing of its answer', async () => {
      const body = 'x'.repeat(300_000)
      const to = await serve({ ...usual, maxVersion }, `HTTP/1.0 200 OK\r\n\r\n${body}`)
      const agent = createTlsAgent({})
      for (const isResumed of [false, true]) {
        const [response] = await once(get({ ...to, agent }), 'response')
        expect(response.socket.isSessionReused()).toBe(isResumed)
        expect(await text(response)).toBe(body)
      }
    })
  },
)

test.skipIf(process.platform === 'win32')(
  'the servers of login backends have their chains checked',
  async () => {
    const { host, port } = await serve(costly)
    const url = new URL(`https://${host}:${port}`)
    await expect(new WebClient(() => ({}), PATIENCE_MS).send(url)).rejects.toThrow('not allowed')
    const directory = new DirectoryConnection({ host, port, security: 'tls', tls: () => ({}) })
    await expect(directory.bind({ dn: 'cn=ann', password: 'p' })).rejects.toThrow('not allowed')
  },
)

test.each<TlsOptions>([
  { maxVersion: 'TLSv1.2', ciphers: 'DHE-RSA-AES128-GCM-SHA256', dhparam: 'auto' },
  { minVersion: 'TLSv1.3', ecdhCurve: 'ffdhe2048' },
])('a server cannot choose a finite field: %o', async (options) => {
  await expect(read(await serve({ ...usual, ...options }))).rejects.toThrow('handshake failure')
})

describe.each(['auth_http', 'auth_ldap'] as const)('the ciphers of %s', (backend) => {
  const tlsWith = (...ciphers: string[]) => {
    const prefix = `${backend}.ssl_options` as const
    const set = ciphers.map((name, i) => `${prefix}.ciphers.${i + 1}=${name}`)
    const { config } = loadConfig({ env: {}, set: [...set, `${prefix}.verify=verify_none`] })
    return clientTls(config, prefix, expect.unreachable)
  }
  const dhe = 'DHE-RSA-AES128-GCM-SHA256'
  const ecdhe = 'ECDHE-RSA-CHACHA20-POLY1305'

  test.each([
    ['TLSv1.3', ['TLS_CHACHA20_POLY1305_SHA256']],
    ['TLSv1.2', [dhe, ecdhe]],
  ] as const)('are the only ones offered, without DHE: %s, %j', async (maxVersion, ciphers) => {
    const options = { ...usual, maxVersion, dhparam: 'auto', honorCipherOrder: false }
    const server = createTlsServer(options, (socket) => socket.on('error', () => {}).destroy())
    const chosen = new Promise((resolve) =>
      server.prependListener('secureConnection', (socket) => resolve(socket.getCipher().name)),
    )
    const { host, port } = await listen(server)
    const tls = tlsWith(...ciphers)
    const asked =
      backend === 'auth_http'
        ? new WebClient(tls, PATIENCE_MS).send(new URL(`https://${host}:${port}`))
        : new DirectoryConnection({ host, port, security: 'tls', tls }).bind({
            dn: 'cn=a',
            password: 'p',
          })
    await expect(asked).rejects.toThrow()
    expect(await chosen).toBe(ciphers.at(-1))
  })

  test.each([dhe, 'misspelt'])('cannot be %s alone', (name) => {
    expect(() => tlsWith(name)).toThrow('no cipher match')
  })
})

test('a server cannot renegotiate', async () => {
  const server = createTlsServer({ ...usual, maxVersion: 'TLSv1.2' })
  const client = connectTls(await listen(server)).on('error', () => {})
  onTestFinished(() => void client.destroy())
  const [socket] = (await once(server, 'secureConnection')) as [TLSSocket]
  socket.renegotiate({}, () => {})
  await expect(once(socket, 'keylog')).rejects.toThrow('no renegotiation')
})

test.skipIf(process.platform === 'win32').each([
  ['does not speak TLS', (socket: Socket) => socket.write('HTTP/1.1 400 Bad Request')],
  ['closed during the TLS handshake', (socket: Socket) => socket.end()],
])('a failure says: %s', async (reason, answer) => {
  const to = await listen(createServer((socket) => answer(socket.resume())))
  await expect(read(to)).rejects.toThrow(reason)
})
