// The protocols that a gateway can serve. No other file knows them all. The code of each is loaded
// when it is needed.

import { countGateways } from '../shared/config/gateway-threads.ts'
import type { Config } from '../shared/config/schema.ts'
import type { ProtocolName } from '../shared/config/services.ts'
import type { Service } from './host/gateway.ts'
import { planListeners } from './host/listener-plan.ts'
import type { Protocol } from './host/protocol.ts'
import { chooseByHead } from './host/protocol-choice.ts'
import { shareLimitsAmong } from './host/thread-share.ts'

type Load = () => Promise<Protocol>

interface ServiceRow {
  readonly load: Load
  /**
   * The protocols of its WebSocket listeners, by sub-protocol. The entry `''` is for clients that
   * ask for none. Without such an entry they get the protocol of the service.
   */
  readonly web: Readonly<Record<string, Load>>
}

/**
 * All versions of AMQP share one port. The first eight bytes of a client say which one it speaks.
 */
const amqp: Load = async () => {
  const { amqp091 } = await import('./amqp091/index.ts')
  const { amqp10 } = await import('./amqp10/index.ts')
  const choose = (head: Uint8Array): Protocol | undefined => {
    if (head.length < amqp10Head.length) return undefined
    // The code for AMQP 0-9-1 also answers clients that speak neither of the two.
    return amqp10Head.every((byte, i) => byte === head[i]) ? amqp10 : amqp091
  }
  return chooseByHead('amqp', choose, (settings) => Number(settings['handshake_timeout']))
}

/** `AMQP 3 1 0 0`: clients of AMQP 1.0 begin with its SASL layer. */
const amqp10Head: readonly number[] = [0x41, 0x4d, 0x51, 0x50, 3, 1, 0, 0]

const stomp: Load = async () => (await import('./stomp/index.ts')).stomp

/**
 * For WebSockets without a sub-protocol. AMQP libraries ask for none, and their first bytes differ
 * from every STOMP frame.
 */
const stompOrAmqp: Load = async () => {
  const [stompLoaded, amqpLoaded] = await Promise.all([stomp(), amqp()])
  return chooseByHead(
    'stomp or amqp',
    (head) => {
      const start = Buffer.from(head).toString('latin1', 0, 4)
      if (start === 'AMQP') return amqpLoaded
      return 'AMQP'.startsWith(start) ? undefined : stompLoaded
    },
    (settings) => Number(settings['stomp.login_timeout']),
  )
}

const mqtt: Load = async () => (await import('./mqtt/index.ts')).mqtt

const rows: Readonly<Partial<Record<string, ServiceRow>>> = {
  amqp: { load: amqp, web: {} },
  mqtt: { load: mqtt, web: { mqtt, 'mqttv3.1': mqtt } },
  stomp: {
    load: stomp,
    web: {
      'v12.stomp': stomp,
      'v11.stomp': stomp,
      'v10.stomp': stomp,
      amqp,
      '': stompOrAmqp,
    },
  },
  stream: { load: async () => (await import('./stream/index.ts')).stream, web: {} },
}

/**
 * The services with these names, and their listeners by `config`. Names without a protocol are
 * ignored. The code of a protocol is loaded when it is first needed.
 */
export function planServices(names: readonly string[], config: Config): Service[] {
  const known = names.filter((name): name is ProtocolName => name in rows)
  shareLimitsAmong(Math.max(1, ...known.map((name) => countGateways(config, name))))
  return names
    .map((name) => planService(name as ProtocolName, config))
    .filter((service) => service !== undefined)
}

function planService(name: ProtocolName, config: Config): Service | undefined {
  const row = rows[name]
  if (row === undefined) return undefined
  const shared = countGateways(config, name) > 1
  const subprotocols = Object.keys(row.web).filter(Boolean)
  const load = once(row.load)
  return {
    load,
    listeners: planListeners(config, name, subprotocols, shared),
    loadWeb: (subprotocol) => row.web[subprotocol]?.() ?? load(),
  }
}

function once(load: Load): Load {
  let loaded: Promise<Protocol> | undefined
  return () => {
    loaded ??= load()
    return loaded
  }
}
