// What lies between a socket and its session: the PROXY header, the choice between TLS and plain, the
// server name of TLS, the upgrade to a WebSocket and its frames, and the choice of a protocol. An input is
// one connection, and each step one write. The first control byte chooses the listener.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeSelfSigned } from '../../../core/cli/self-signed.ts'
import { configOf } from '../../../core/embedded/settings.ts'
import { planServices } from '../../../gateways/services.ts'
import { basicAuth, upgradeRequest } from '../../attack/requests.ts'
import type { Dialect, FuzzTarget } from '../input.ts'
import { decodeSteps, encodeSteps, user } from '../input.ts'
import { amqp091 } from '../seeds/amqp091.ts'
import { mqtt } from '../seeds/mqtt.ts'
import { stomp } from '../seeds/stomp.ts'
import { steps } from '../seeds.ts'
import { SocketNode } from '../socket-node.ts'
import { byteVariants } from '../variants.ts'

/** All but the last expect a PROXY header, and serve both TLS and plain. */
const names = ['amqp/ssl', 'https/web-stomp', 'http/web-mqtt']
const hex = (text: string): Buffer => Buffer.from(text, 'hex')
const proxyHeaders = [
  Buffer.from('PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n'),
  Buffer.from('PROXY TCP6 fe80::1%eth0 ::ffff:192.0.2.2 1 2\r\n'),
  hex('0d0a0d0a000d0a515549540a2111000fc0000201c000020200010002040000'),
  hex(`0d0a0d0a000d0a515549540a21210024${'20010db8'.repeat(8)}00010002`),
]
/** TLS 1.2, with the server name `localhost`, and the extensions that an ECDSA certificate needs. */
const clientHello = hex(
  `1603010051 0100004d 0303${'00'.repeat(33)} 0002c02b 0100 0022 0000000e000c0000096c6f63616c686f7374 000a000400020017 000d000400020403`.replaceAll(
    ' ',
    '',
  ),
)

/** Its mask is zero, so the fuzzer sees the payload as it is. */
function frame(first: number, payload: Buffer): Buffer {
  const { length } = payload
  const size = length < 126 ? [128 + length] : [254, length >> 8, length & 255]
  return Buffer.concat([Buffer.of(first, ...size, 0, 0, 0, 0), payload])
}

function overWebSocket({ login, consume, publish }: Dialect, ...headers: string[]): Buffer[] {
  const whole = Buffer.concat(login)
  return [
    Buffer.from(upgradeRequest('/ws', 'Origin: http://a', ...headers)),
    frame(0x02, whole.subarray(0, 3)),
    frame(0x89, Buffer.from('ping')),
    frame(0x80, whole.subarray(3)),
    Buffer.concat([...consume, ...publish].slice(0, 3).map((each) => frame(0x81, each))),
    frame(0x88, hex('03e8')),
  ]
}

function conversations(): (readonly [listener: number, writes: Buffer[]])[] {
  const proxy = proxyHeaders[0] as Buffer
  return [
    ...proxyHeaders.map((header): [number, Buffer[]] => [0, [header, ...amqp091.login]]),
    [0, [proxy, clientHello]],
    [1, [proxy, clientHello]],
    [1, [proxy, ...overWebSocket(stomp, 'Sec-WebSocket-Protocol: x, v12.stomp', basicAuth())]],
    [1, [proxy, ...overWebSocket(amqp091)]],
    [2, overWebSocket(mqtt(5), 'Sec-WebSocket-Protocol: mqtt')],
  ]
}

export const listeners: FuzzTarget = {
  seeds: () =>
    new Map(
      conversations().flatMap(([listener, writes], i) => [
        [`${i}`, encodeSteps(steps(listener, writes))],
        [`${i}-joined`, encodeSteps(steps(listener, [Buffer.concat(writes)]))],
      ]),
    ),

  *variants() {
    for (const [listener, writes] of conversations()) {
      for (const [index, write] of writes.entries()) {
        for (const variant of byteVariants(write))
          yield encodeSteps(steps(listener, writes.with(index, variant)))
      }
    }
  },

  async start() {
    // Otherwise the first clients would be gone before their protocol is loaded.
    for (const { load } of planServices(['amqp', 'mqtt', 'stomp'], configOf({}))) await load()
    const dir = mkdtempSync(join(tmpdir(), 'warren-fuzz-'))
    writeSelfSigned([], { dir, days: '365' })
    const broker = await SocketNode.start({
      default_user: user,
      'listeners.ssl.local': '127.0.0.1:0',
      'web_stomp.ssl.local': '127.0.0.1:0',
      'ssl_options.certfile': `${dir}/server.pem`,
      'ssl_options.keyfile': `${dir}/server.key`,
      'ssl_options.sni_hosts.a.certfile': `${dir}/server.pem`,
      'ssl_options.sni_hosts.a.keyfile': `${dir}/server.key`,
      'ssl_options.allow_plain_ports.1': '0',
      proxy_protocol: 'true',
      'web_stomp.proxy_protocol': 'true',
      'web_stomp.use_http_auth': 'true',
      max_connections_per_address: '1000',
      'login_throttle.enabled': 'false',
    })
    return {
      play: (input) => play(broker, input),
      close: () => broker.close().finally(() => rmSync(dir, { recursive: true })),
    }
  },
}

async function play(broker: SocketNode, input: Buffer): Promise<string[]> {
  const writes = [...decodeSteps(input)]
  const received: string[] = []
  const name = names[(writes[0]?.control ?? 0) % names.length] as string
  const socket = broker.dial(name, (text) => received.push(text))
  await broker.until('the client connects', () => !socket.connecting)
  for (const { bytes } of writes) {
    if (!socket.writable) break
    socket.write(bytes)
    await broker.until('the node has read', (round) => round === 5)
  }
  // A client that is gone leaves no socket in TIME_WAIT this way, so the ports do not run out.
  if (socket.writable) socket.resetAndDestroy()
  await broker.until('the socket closes', () => socket.closed)
  return received
}
