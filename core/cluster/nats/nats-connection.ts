// A client's connection to the nats-server of this node, which is opened again whenever it ends. Every message
// of a cluster passes it on each node, and the official client would copy each of them three times.

import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { NatsMessage } from './nats-reader.ts'
import { NatsReader } from './nats-reader.ts'

export interface NatsLogin {
  readonly host: string
  readonly port: number
  readonly user: string
  /** Undefined unless the port is known to belong to the server. Any user of the machine could listen there. */
  readonly password: () => string | undefined
}

interface Subscription {
  readonly subject: string
  readonly onMessage: (message: NatsMessage) => void
}

/** Milliseconds until a server that is away is tried again. */
const reconnectMs = 50
const pingMs = 1000
/** A server that leaves so many pings unanswered is connected anew. */
const unansweredMax = 10

export class NatsConnection {
  /** Since when the server has accepted the login. Undefined while there is no connection. */
  openSince: number | undefined
  /** Why the last connection has ended, or could not be opened. */
  private failure = 'it has not answered yet'
  private readonly login: NatsLogin
  private readonly subscriptions: Subscription[] = []
  private readonly timer: NodeJS.Timeout = setInterval(() => this.ping(), pingMs)
  private socket: Socket | undefined
  private unanswered = 0
  private isClosed = false

  constructor(login: NatsLogin) {
    this.login = login
    this.open()
  }

  /** Returns the reason if the server has not accepted the login after `ms`. */
  async awaitOpen(ms: number): Promise<string | undefined> {
    const deadline = performance.now() + ms
    while (this.openSince === undefined) {
      if (performance.now() > deadline) return `nats-server cannot be reached: ${this.failure}`
      await delay(5)
    }
    return undefined
  }

  /** It gets what other clients publish, but not what this one does. */
  subscribe(subject: string, onMessage: Subscription['onMessage']): void {
    const number = this.subscriptions.push({ subject, onMessage }) - 1
    this.write(`SUB ${subject} ${number}\r\n`)
  }

  /** Without a connection, the message is dropped. `data` is not copied, so it must stay as it is. */
  publish(subject: string, data: Uint8Array | string, reply = '', headerLine = ''): void {
    if (this.openSince === undefined) return
    const header = headerLine && `NATS/1.0\r\n${headerLine}\r\n\r\n`
    const size = header.length + Buffer.byteLength(data)
    const sizes = header ? `${header.length} ${size}` : size
    this.write(`${header ? 'HPUB' : 'PUB'} ${subject} ${reply} ${sizes}\r\n${header}`)
    this.write(data)
    this.write('\r\n')
  }

  close(): void {
    this.isClosed = true
    clearInterval(this.timer)
    this.socket?.destroy()
  }

  /** All that is written in one tick leaves in one system call. */
  private write(bytes: Uint8Array | string): void {
    const { socket } = this
    if (!socket?.writable || socket.connecting) return
    if (socket.writableCorked === 0) {
      socket.cork()
      process.nextTick(() => socket.uncork())
    }
    socket.write(bytes)
  }

  private open(): void {
    if (this.isClosed) return
    const { host, port } = this.login
    const password = this.login.password()
    if (password === undefined) {
      this.failure = 'it does not listen yet'
      setTimeout(() => this.open(), reconnectMs)
      return
    }
    const reader = new NatsReader({
      onMessage: (number, message) => this.subscriptions[number]?.onMessage(message),
      onLine: (line) => this.onLine(line),
    })
    const callback = (size: number): boolean => {
      if (!reader.onRead(size)) socket.destroy(new Error('it does not speak the protocol of NATS'))
      return true
    }
    const onread = { buffer: () => reader.room(), callback }
    const socket = connect({ host, port, noDelay: true, onread })
    socket.on('error', ({ message }) => {
      this.failure = message
    })
    socket.once('close', () => {
      this.openSince = undefined
      setTimeout(() => this.open(), reconnectMs)
    })
    socket.once('connect', () => {
      // If the same server has had the port before and after, it is the one that has answered.
      if (this.login.password() === password) this.logIn(password)
      else socket.destroy(new Error('it has ended'))
    })
    this.socket = socket
    this.unanswered = 1
  }

  private logIn(password: string): void {
    const { user } = this.login
    // The server answers a request at once with the status 503 if nobody has subscribed to it.
    const wishes = { verbose: false, echo: false, headers: true, no_responders: true }
    const subscriptions = this.subscriptions.map(({ subject }, n) => `SUB ${subject} ${n}\r\n`)
    const hello = JSON.stringify({ user, pass: password, ...wishes })
    this.write(`CONNECT ${hello}\r\n${subscriptions.join('')}PING\r\n`)
  }

  private onLine(line: string): void {
    if (line === 'PING') this.write('PONG\r\n')
    else if (line === 'PONG') {
      this.unanswered = 0
      this.openSince ??= performance.now()
    } else if (line.startsWith('-ERR')) this.socket?.destroy(new Error(`it says ${line.slice(5)}`))
  }

  private ping(): void {
    if (this.unanswered++ < unansweredMax) this.write('PING\r\n')
    else this.socket?.destroy(new Error('it does not answer'))
  }
}
