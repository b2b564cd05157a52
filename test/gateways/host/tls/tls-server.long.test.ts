// Listeners as the configuration makes them, over real sockets.

import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextRound } from 'node:timers/promises'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { connect as connectTls } from 'node:tls'
import type { MockInstance } from 'vitest'
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { writeSelfSigned } from '../../../../core/cli/self-signed.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import type { Listener, OnTransport } from '../../../../gateways/host/admission/acceptor.ts'
import { openHttpListeners, openListeners } from '../../../../gateways/host/admission/acceptor.ts'
import type { Pace } from '../../../../gateways/host/admission/admission.ts'
import type { ListenerPlan } from '../../../../gateways/host/listener-plan.ts'
import { planListeners } from '../../../../gateways/host/listener-plan.ts'
import {
  handshakesPerRound,
  keyUpdatesMax,
  recordsPerRound,
} from '../../../../gateways/host/tls/tls-limits.ts'
import type { AuditEntry } from '../../../../shared/audit.ts'
import { ticketKeyMs } from '../../../../shared/config/gateway-threads.ts'
import type { Log } from '../../../../shared/log.ts'
import { createLog } from '../../../../shared/log.ts'
import { makeCertificates } from '../../../support/certificates.ts'
import {
  clientHello,
  keyUpdates,
  lastFlight,
  tinyRecords,
} from '../../../support/held-handshake.ts'
import { eventually } from '../../../support/wait.ts'

const certificates = makeCertificates('kim')
const dir = mkdtempSync(join(tmpdir(), 'warren-tls-'))
writeSelfSigned(['*.shop.example'], { dir, days: '1' })
const ca = [certificates.ca, readFileSync(join(dir, 'ca.pem'))]
const kim = { cert: certificates.clientCert, key: certificates.clientKey }
const plain = ['listeners.tcp.a=127.0.0.1:0']
const tls = [
  'listeners.tcp=none',
  'listeners.ssl.a=127.0.0.1:0',
  `ssl_options.certfile=${certificates.serverCertFile}`,
  `ssl_options.keyfile=${certificates.serverKeyFile}`,
  `ssl_options.cacertfile=${certificates.caFile}`,
  `ssl_options.sni_hosts.shop.certfile=${dir}/server.pem`,
  `ssl_options.sni_hosts.shop.keyfile=${dir}/server.key`,
]
const mixed = [...tls, 'ssl_options.allow_plain_ports.1=0']

let lines: string[] = []
/** The fields of those lines. */
let logged: unknown[] = []
let audited: AuditEntry[] = []
/** Writes to the lines of this test only. Sockets that it leaves behind time out during a later one. */
function newLog(): Log {
  const [own, ownFields] = [lines, logged]
  return createLog((_, msg, fields) => {
    own.push(`${msg} ${fields?.['reason']}`)
    ownFields.push(fields)
  })
}
const sockets: Socket[] = []
/** While there is such a list, the steps of handshakes wait in it. */
let steps: { readonly kind: string; readonly step: () => void }[] | undefined
const pace: Pace = (kind, step) =>
  steps && kind !== 'accept' ? steps.push({ kind, step }) : step()
let served = 0
let received = 0
/** The user that clients log in as, if they do. */
let user: string | undefined
let listener: Listener

afterEach(() => {
  listener.close()
  for (const socket of sockets.splice(0)) socket.destroy()
  lines = []
  logged = []
  audited = []
  steps = undefined
  served = 0
  received = 0
  user = undefined
})

afterAll(() => {
  certificates.remove()
  rmSync(dir, { recursive: true })
})

function planOf(set: readonly string[]): ListenerPlan {
  return planListeners(loadConfig({ env: {}, set }).config, 'amqp', [], false)[0] as ListenerPlan
}

/** Opens a listener that answers each chunk with the chunk and with whether it came by TLS. */
async function listen(...set: string[]): Promise<void> {
  const ignore = (): void => {}
  const serve: OnTransport = (transport, peer) => {
    served++
    transport.start({
      onData: (chunk) => {
        received += chunk.length
        transport.write([Buffer.from(`${chunk} ${peer.tls ? 'tls' : 'plain'}`)], ignore)
      },
      onEnd: () => transport.end(),
      nextReadSize: () => 65536,
      onDataEnd: ignore,
      onError: ignore,
      onClose: ignore,
    })
    if (user !== undefined) setImmediate((name) => transport.onLoggedIn?.(name), user)
  }
  const opened = await openListeners(planOf(set), newLog(), serve, pace, (entry) =>
    audited.push(entry),
  )
  listener = opened[0] as Listener
}

function pretendDaysLater(days: number): MockInstance {
  const later = Date.now() + days * 86_400_000
  const clock = vi.spyOn(Date, 'now').mockReturnValue(later)
  onTestFinished(() => clock.mockRestore())
  return clock
}

const dial = (): Socket => connect(listener.port, '127.0.0.1')
const dialTls = (options: ConnectionOptions = {}): TLSSocket =>
  connectTls({ port: listener.port, host: '127.0.0.1', ca, ...options })

function ask(socket: Socket, text = 'hi'): Promise<string> {
  sockets.push(socket)
  socket.on('error', () => {}).write(text)
  return new Promise((resolve) => {
    socket.once('data', (chunk) => resolve(String(chunk))).once('close', () => resolve('closed'))
  })
}

describe.skipIf(process.platform === 'win32').each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a handshake of %s with a client certificate',
  (maxVersion) => {
    const mutual = [...tls, 'ssl_options.verify=verify_peer']
    const withChain = (length: number): ConnectionOptions => ({
      ...kim,
      maxVersion,
      cert: kim.cert + String(certificates.ca).repeat(length - 1),
    })
    const suites =
      maxVersion === 'TLSv1.2'
        ? ['ECDHE-ECDSA-AES128-GCM-SHA256']
        : [
            'AES_128_GCM_SHA256',
            'AES_256_GCM_SHA384',
            'CHACHA20_POLY1305_SHA256',
            'AES_128_CCM_SHA256',
          ].map((name) => `TLS_${name}`)

    test('is limited in size', async () => {
      await listen(...mutual, 'ssl_options.max_handshake_size=4000')
      expect(await ask(dialTls(withChain(12)))).toBe('closed')
      expect(lines).toEqual([expect.stringContaining('longer than ssl_options.max_handshake_size')])
    })

    test.each(suites)('has its chain checked with %s', async (ciphers) => {
      await listen(...mutual, `ssl_options.ciphers.1=${ciphers}`)
      expect(await ask(dialTls({ ...withChain(12), ciphers }))).toBe('hi tls')
      expect(await ask(dialTls({ ...withChain(13), ciphers }))).toBe('closed')
      expect(lines).toEqual([expect.stringContaining('more than 12 certificates')])
    })

    test('has its chain checked in small records, by SNI, and if the client has guessed the wrong group', async () => {
      await listen(...mutual, 'ssl_options.supported_groups.1=P-256')
      for (const [length, answer] of [
        [12, 'hi tls'],
        [13, 'closed'],
      ] as const) {
        const socket = dialTls({
          ...withChain(length),
          ecdhCurve: 'X25519:P-256',
          servername: 'a.shop.example',
        })
        socket.setMaxSendFragment(512)
        expect(await ask(socket)).toBe(answer)
      }
    })

    test('loses nothing of what follows it at once, also if it is resumed', async () => {
      await listen(...mutual)
      const text = 'x'.repeat(300_000)
      const first = dialTls(withChain(1))
      const [[session]] = await Promise.all([once(first, 'session'), ask(first, text)])
      const second = dialTls({ ...withChain(1), session })
      await ask(second, text)
      expect(second.isSessionReused()).toBe(true)
      await eventually('all has arrived', () => received === 2 * text.length)
    })

    test.each(['end', 'resetAndDestroy'] as const)(
      'ends when the client calls %s',
      async (leave) => {
        await listen(...mutual)
        const socket = dial()
        await lastFlight(socket, maxVersion)
        socket[leave]()
        await expect.poll(() => lines).toEqual(['TLS handshake failed ECONNRESET'])
      },
    )

    test('ends at its timeout', async () => {
      await listen(...mutual, 'ssl_handshake_timeout=300')
      const hello = await clientHello({ maxVersion })
      const socket = dial()
        .resume()
        .on('error', () => {})
      await new Promise((done) => socket.on('close', done).write(hello))
      expect(lines).toEqual(['TLS handshake failed ERR_TLS_HANDSHAKE_TIMEOUT'])
    })
  },
)

describe('a TLS listener', () => {
  test('chooses the certificate by the name that the client asks for', async () => {
    await listen(...tls)
    expect(await ask(dialTls({ servername: 'eu.shop.example' }))).toBe('hi tls')
    expect(await ask(dialTls({ servername: 'localhost' }))).toBe('hi tls')
    expect(await ask(dialTls({ servername: '.\n*', rejectUnauthorized: false }))).toBe('hi tls')
  })

  test.each([true, false])(
    'refuses a revoked certificate, also by SNI or a resumed session (required: %s)',
    async (isRequired) => {
      await listen(
        ...tls,
        'ssl_options.verify=verify_peer',
        `ssl_options.fail_if_no_peer_cert=${isRequired}`,
        `ssl_options.crlfile=${certificates.writeRevocations(false)}`,
      )
      const first = dialTls(kim)
      const [session] = await once(first, 'session')
      const ways = [kim, { ...kim, servername: 'eu.shop.example' }, { ...kim, session }]
      for (const way of ways) expect(await ask(dialTls(way))).toBe('hi tls')
      expect((sockets.at(-1) as TLSSocket).isSessionReused()).toBe(true)
      const open = [first, ...sockets]
      const anonymous = isRequired ? undefined : dialTls()
      if (anonymous) await ask(anonymous)
      certificates.writeRevocations(false)
      listener.reloadTls()
      expect(await ask(first)).toBe('hi tls')
      certificates.writeRevocations(true)
      listener.reloadTls()
      await expect.poll(() => open.filter((each) => !each.destroyed).length).toBe(0)
      if (anonymous) expect(await ask(anonymous)).toBe('hi tls')
      for (const way of ways) expect(await ask(dialTls(way))).toBe('closed')
      await eventually('the reason is logged', () => lines.join().includes('CERT_REVOKED'))
    },
  )

  test.each([true, false])(
    'tells whose certificate it has refused, also behind a proxy (required: %s)',
    async (isRequired) => {
      await listen(
        ...tls,
        'proxy_protocol=true',
        'ssl_options.verify=verify_peer',
        `ssl_options.fail_if_no_peer_cert=${isRequired}`,
        `ssl_options.crlfile=${certificates.writeRevocations(true)}`,
      )
      const [address, subject, reason] = ['192.0.2.1', 'CN=kim,O=test', 'CERT_REVOKED']
      const socket = dial()
      await new Promise((resolve) =>
        socket.write(`PROXY TCP4 ${address} 192.0.2.2 1 2\r\n`, resolve),
      )
      expect(await ask(dialTls({ ...kim, socket }))).toBe('closed')
      await expect.poll(() => logged).toEqual([{ peer: address, subject, reason }])
      expect(audited).toMatchObject([
        { event: 'login', outcome: 'refused', address, details: { subject, error: reason } },
      ])
    },
  )

  test('refuses a revoked certificate over HTTPS, though none is required', async () => {
    const plan = planOf([
      ...tls,
      'ssl_options.verify=verify_peer',
      'ssl_options.fail_if_no_peer_cert=false',
      `ssl_options.crlfile=${certificates.writeRevocations(true)}`,
    ])
    const opened = await openHttpListeners(plan, newLog(), (_, response) => response.end())
    listener = opened[0] as Listener
    const request = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'
    expect(await ask(dialTls(), request)).toContain('200 OK')
    expect(await ask(dialTls(kim), request)).toBe('closed')
    expect(lines).toEqual(['client certificate refused CERT_REVOKED'])
  })

  test('changes the key of its session tickets', async () => {
    vi.useFakeTimers({ toFake: ['setInterval'] })
    onTestFinished(() => void vi.useRealTimers())
    await listen(...tls)
    const first = dialTls()
    const [[session]] = await Promise.all([once(first, 'session'), ask(first)])
    const isResumed = async (): Promise<boolean> => {
      const socket = dialTls({ session })
      await ask(socket)
      return socket.isSessionReused()
    }
    expect(await isResumed()).toBe(true)
    vi.advanceTimersByTime(ticketKeyMs)
    expect(await isResumed()).toBe(false)
  })

  test('refuses to resume the session of a certificate that has expired', async () => {
    await listen(...tls, 'ssl_options.verify=verify_peer')
    const first = dialTls(kim)
    const [[session]] = await Promise.all([once(first, 'session'), ask(first)])
    const later = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2500, 0))
    onTestFinished(() => later.mockRestore())
    expect(await ask(dialTls({ ...kim, session }))).toBe('closed')
    expect(lines).toEqual([expect.stringContaining('CERT_HAS_EXPIRED')])
  })

  test('ends its HTTPS connections after a revocation, but not after any reload', async () => {
    const crl = `ssl_options.crlfile=${certificates.writeRevocations(false)}`
    const plan = planOf([...tls, 'ssl_options.verify=verify_peer', crl])
    const opened = await openHttpListeners(plan, newLog(), ({ url }, response) =>
      url === '/events' ? response.flushHeaders() : response.end(),
    )
    listener = opened[0] as Listener
    const get = (socket: Socket, path = '/'): Promise<string> =>
      ask(socket, `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`)
    const [busy, endless] = [dialTls(kim), dialTls(kim)]
    await Promise.all([get(busy), get(endless, '/events')])
    listener.reloadTls()
    expect(await get(busy)).toContain('Connection: keep-alive')
    certificates.writeRevocations(true)
    listener.reloadTls()
    expect(await get(busy)).toContain('Connection: close')
    await expect.poll(() => endless.destroyed).toBe(true)
  })

  const ocspFile = join(dir, 'ocsp.der')
  const stapled = async (servername = 'localhost'): Promise<unknown> => {
    const socket = dialTls({ servername, requestOCSP: true })
    return (await Promise.all([once(socket, 'OCSPResponse'), ask(socket)]))[0][0]
  }

  test('staples the OCSP response to its own certificate alone, and until its next update', async () => {
    const response = certificates.ocspResponse('server')
    writeFileSync(ocspFile, response)
    await listen(...tls, `ssl_options.ocsp_staple_file=${ocspFile}`)
    expect(await stapled()).toEqual(response)
    expect(await stapled('eu.shop.example')).toBeNull()
    pretendDaysLater(1.1)
    expect([await stapled(), await stapled()]).toEqual([null, null])
    expect(lines).toEqual(['the OCSP response is not stapled it is past its next update'])
  })

  test.each([
    ['garbage', () => Buffer.from('garbage'), 'no successful'],
    ['the status "try later"', () => Buffer.from('30030a0103', 'hex'), 'no successful'],
    ['the response for another certificate', () => certificates.ocspResponse('client'), 'another'],
  ])('does not staple %s', async (_, response, reason) => {
    writeFileSync(ocspFile, response())
    await listen(...tls, `ssl_options.ocsp_staple_file=${ocspFile}`)
    expect(await stapled()).toBeNull()
    expect(lines).toEqual([expect.stringContaining(reason)])
  })

  test('keeps a valid certificate in place of an expired one, and until a new one is valid', async () => {
    const own = join(dir, 'renewed')
    const set = [`ssl_options.certfile=${own}/server.pem`, `ssl_options.keyfile=${own}/server.key`]
    const renew = (daysLater: number, host: string): void => {
      const clock = pretendDaysLater(daysLater)
      writeSelfSigned([host], { dir: own, days: '5', force: true })
      clock.mockRestore()
    }
    const shownNames = async (): Promise<unknown> => {
      const socket = dialTls({ rejectUnauthorized: false })
      await ask(socket)
      return socket.getPeerX509Certificate()?.subjectAltName
    }
    renew(0, 'first.example')
    await listen(...tls, ...set)
    for (const [daysLater, reason] of [
      [-6, 'expired at'],
      [1, 'is not valid before'],
    ] as const) {
      renew(daysLater, 'second.example')
      listener.reloadTls()
      expect(lines.at(-1)).toContain(reason)
      expect(await shownNames()).toContain('first.example')
    }
    pretendDaysLater(1)
    await expect.poll(shownNames).toContain('second.example')
  })

  test('keeps its certificate if the new files are unusable', async () => {
    const keyFile = join(dir, 'changing.key')
    writeFileSync(keyFile, readFileSync(certificates.serverKeyFile))
    await listen(...tls, `ssl_options.keyfile=${keyFile}`)
    writeFileSync(keyFile, certificates.clientKey)
    listener.reloadTls()
    expect(lines.join()).toContain(`${keyFile} is not the key of`)
    expect(await ask(dialTls())).toBe('hi tls')
  })

  test('offers only the configured versions and ciphers', async () => {
    await listen(
      ...tls,
      'ssl_options.versions.1=tlsv1.3',
      'ssl_options.ciphers.1=TLS_AES_128_GCM_SHA256',
    )
    expect(await ask(dialTls())).toBe('hi tls')
    expect(await ask(dialTls({ maxVersion: 'TLSv1.2' }))).toBe('closed')
    expect(await ask(dialTls({ ciphers: 'TLS_AES_256_GCM_SHA384' }))).toBe('closed')
  })

  test.each(['localhost', 'a.shop.example'])(
    'exchanges keys only by elliptic curves for %s',
    async (servername) => {
      await listen(...tls)
      for (const ecdhCurve of ['X25519', 'P-256', 'P-384', 'P-521'])
        expect(await ask(dialTls({ ecdhCurve, servername }))).toBe('hi tls')
      expect(await ask(dialTls({ ecdhCurve: 'ffdhe2048', servername }))).toBe('closed')
    },
  )

  test('offers only the configured groups, and does not start with an unknown one', async () => {
    await listen(...tls, 'ssl_options.supported_groups.1=P-384')
    expect(await ask(dialTls())).toBe('hi tls')
    expect(await ask(dialTls({ ecdhCurve: 'X25519' }))).toBe('closed')
    await expect(listen(...tls, 'ssl_options.supported_groups.1=P-1')).rejects.toThrow(
      "ssl_options.supported_groups has 'P-1'",
    )
  })

  test('serves plain clients only where it is told to', async () => {
    await listen(...tls)
    expect(await ask(dial(), 'hello there')).not.toContain('hello')
    listener.close()
    await listen(...mixed)
    expect([await ask(dial()), await ask(dialTls())]).toEqual(['hi plain', 'hi tls'])
  })

  test('serves both behind a proxy', async () => {
    await listen(...mixed, 'proxy_protocol=true')
    const header = 'PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n'
    expect(await ask(dial(), `${header}hi`)).toBe('hi plain')
    const socket = dial()
    await new Promise((resolve) => socket.write(header, resolve))
    expect(await ask(dialTls({ socket }))).toBe('hi tls')
  })

  test('serves HTTP and HTTPS on one port, and closes requests that stall', async () => {
    const plan = planOf([...mixed, 'management.tcp.request_timeout=100'])
    const opened = await openHttpListeners(plan, newLog(), (_, response) => response.end())
    listener = opened[0] as Listener
    for (const open of [dial, dialTls]) {
      await eventually('an answer', async () =>
        (await ask(open(), 'GET / HTTP/1.0\r\n\r\n')).includes('200 OK'),
      )
      expect(await ask(open(), 'GET / HT')).toContain('408')
    }
  })
})

describe('the handshakes of a TLS listener', () => {
  const record = (bytes: Buffer): Buffer =>
    Buffer.concat([Buffer.of(0x16, 3, 1, bytes.length >> 8, bytes.length & 255), bytes])

  test.each([1, 3, 100, 16_000])(
    'begin when the thread has time and the hello is complete, in records of %i bytes',
    async (size) => {
      await listen(...tls)
      steps = []
      const message = (await clientHello()).subarray(5)
      const records: Buffer[] = []
      for (let at = 0; at < message.length; at += size)
        records.push(record(message.subarray(at, at + size)))
      const bytes = Buffer.concat(records)
      const socket = dial().setNoDelay()
      sockets.push(socket)
      for (const part of [bytes.subarray(0, 2), bytes.subarray(2, 7), bytes.subarray(7, -1)]) {
        await new Promise((resolve) => socket.write(part, resolve))
        await nextRound()
      }
      expect(steps).toEqual([])
      socket.write(bytes.subarray(-1))
      const { kind, step } = await eventually('the hello waits', () => steps?.[0])
      expect([kind, socket.bytesRead]).toEqual(['hello', 0])
      step()
      const [answer] = await once(socket, 'data')
      const serverHello = 2
      expect([answer[0], answer[5]]).toEqual([0x16, serverHello])
    },
  )

  test.each([
    ['414d515000000901', 'the client does not speak TLS'],
    ['1603010000', 'the ClientHello is malformed or too large'],
    ['160301000101 15030100020100', 'the ClientHello is malformed or too large'],
    ['160301000401ffffff', 'the ClientHello is malformed or too large'],
    ['1603010004010001', 'ECONNRESET'],
  ])('do not begin after %s, and the log says: %s', async (digits, reason) => {
    await listen(...tls)
    steps = []
    await once(dial().end(digits.replace(' ', ''), 'hex').resume(), 'close')
    expect([lines, steps]).toEqual([[`TLS handshake failed ${reason}`], []])
  })

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'end a few at a time if many clients of %s send their last step at once',
    async (version) => {
      await listen(...tls, 'ssl_handshake_timeout=60000')
      const clients = Array.from({ length: 3 * handshakesPerRound }, () => dial().setNoDelay())
      sockets.push(...clients)
      const flights = await Promise.all(clients.map((socket) => lastFlight(socket, version)))
      await nextRound()
      steps = []
      for (const [i, socket] of clients.entries()) socket.write(flights[i] as Buffer)
      await eventually('the first are served', () => served > 0)
      expect(served).toBeLessThanOrEqual(handshakesPerRound)
      await eventually('all are served', () => {
        for (const { step } of steps?.splice(0) ?? []) step()
        return served === clients.length
      })
    },
  )

  test.skipIf(process.platform === 'win32')('count a second hello toward their size', async () => {
    await listen(...tls, 'ssl_options.supported_groups.1=P-256')
    const ecdhCurve = 'X25519:P-256'
    const ALPNProtocols = Array(40).fill('x'.repeat(250))
    expect(await ask(dialTls({ ecdhCurve }))).toBe('hi tls')
    expect(await ask(dialTls({ ecdhCurve: 'P-256', ALPNProtocols }))).toBe('hi tls')
    expect(await ask(dialTls({ ecdhCurve, ALPNProtocols }))).toBe('closed')
    expect(lines).toEqual([expect.stringContaining('longer than ssl_options.max_handshake_size')])
  })

  test('fail at once if they are replayed', async () => {
    await listen(...tls, 'ssl_handshake_timeout=600000')
    const replay = Buffer.concat([
      await clientHello(),
      Buffer.of(23, 3, 3, 0, 50),
      Buffer.alloc(50),
    ])
    await once(dial().end(replay).resume(), 'close')
    expect(lines).toEqual([expect.stringContaining('BAD_RECORD_MAC')])
  })

  test('leave all clients readable, also those that were held in their last step', async () => {
    await listen(...tls, 'ssl_handshake_timeout=60000')
    const clients = Array.from({ length: 3 * handshakesPerRound }, () => dialTls())
    steps = []
    const answers = Promise.all(clients.map((socket) => ask(socket)))
    await eventually('all hellos wait', () => steps?.length === clients.length)
    await eventually('all are served', () => {
      for (const { step } of steps?.splice(0) ?? []) step()
      return served === clients.length
    })
    expect(new Set(await answers)).toEqual(new Set(['hi tls']))
    expect(new Set(await Promise.all(clients.map((socket) => ask(socket, 'more'))))).toEqual(
      new Set(['more tls']),
    )
  })
})

describe('the records of a TLS listener', () => {
  const count = 16 * recordsPerRound

  /** Returns when the listener has read all that it reads without a step. */
  async function sendTinyRecords(clientCount: number): Promise<void> {
    const clients = Array.from({ length: clientCount }, () => dial().setNoDelay())
    sockets.push(...clients)
    const records = await Promise.all(clients.map((each) => tinyRecords(each, Buffer.alloc(count))))
    steps = []
    for (const [i, socket] of clients.entries()) socket.write(records[i] as Buffer)
    await eventually('the clients are held', () => steps?.length === 1)
  }

  const takeSteps = (bytes: number): Promise<unknown> =>
    eventually('all records arrive', () => {
      for (const { step } of steps?.splice(0) ?? []) step()
      return received === bytes
    })

  test('wait for their steps if strangers send many tiny ones at once', async () => {
    await listen(...tls)
    await sendTinyRecords(4)
    expect(received).toBeLessThan(count)
    await takeSteps(4 * count)
  })

  test('hold up only their own client once it has logged in', async () => {
    user = 'kim'
    await listen(...tls)
    const other = dialTls()
    await ask(other)
    await sendTinyRecords(1)
    expect(await ask(other)).toBe('hi tls')
    expect(received).toBeLessThan(count)
    await takeSteps(count + 'hihi'.length)
  })

  test('hold up all clients of a user who sends very many at once, and no other user', async () => {
    user = 'kim'
    await listen(...tls)
    const other = dialTls()
    await ask(other)
    user = 'mallory'
    const quiet = dialTls()
    await ask(quiet)
    const clientCount = 8
    await sendTinyRecords(clientCount)
    expect(await ask(other)).toBe('hi tls')
    // Those that were passed over go on first, or the busy ones could keep them waiting for ever.
    steps?.shift()?.step()
    expect(await ask(quiet)).toBe('hi tls')
    await takeSteps(clientCount * count + 4 * 'hi'.length)
  })

  test('are read from one socket in a round while each of them has many', async () => {
    user = 'mallory'
    await listen(...tls)
    const clientCount = 8
    await sendTinyRecords(clientCount)
    for (let round = 0; round < clientCount / 2; round++) {
      const before = received
      const { step } = await eventually('a step waits', () => steps?.shift())
      step()
      await eventually('the next step waits', () => steps?.length === 1)
      expect(received - before).toBeLessThanOrEqual(count)
    }
    await takeSteps(clientCount * count)
  })

  test('may change the key now and then, but a flood of that closes the connection', async () => {
    await listen(...tls)
    const [modest, flooding] = [dial(), dial()]
    sockets.push(modest, flooding)
    modest.end(await keyUpdates(modest, keyUpdatesMax))
    await once(modest, 'close')
    expect(lines).toEqual([])
    flooding.on('error', () => {}).write(await keyUpdates(flooding, 1000))
    await eventually('the connection is closed', () => flooding.destroyed)
    expect(lines).toEqual(['closing connection the client changes its TLS key too often'])
  })
})

describe('the limit per address', () => {
  test.each([
    ['plain', plain, dial],
    ['tls', tls, dialTls],
  ] as const)('counts %s sockets until they close', async (kind, settings, open) => {
    await listen(...settings, 'max_connections_per_address=1')
    const first = open()
    expect([await ask(first), await ask(open())]).toEqual([`hi ${kind}`, 'closed'])
    first.end()
    await eventually('there is room again', async () => (await ask(open())) !== 'closed')
  })

  test('counts the clients behind a proxy, and IPv6 by networks', async () => {
    await listen(...plain, 'proxy_protocol=true', 'max_connections_per_address=1')
    const from = (address: string) => ask(dial(), `PROXY TCP6 ${address} ::1 1 2\r\nhi`)
    expect(await from('2001:db8::1')).toBe('hi plain')
    expect(await from('2001:db8::2')).toBe('closed')
    expect(await from('2001:db8:0:1::2')).toBe('hi plain')
    expect(await from('127.example')).toBe('closed')
  })
})
