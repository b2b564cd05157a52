// What the real connections of a gateway need around them, without sockets and with the clock of a test.

import { BlockPool } from '../../gateways/host/block-pool.ts'
import type { ConnectionOwner } from '../../gateways/host/connection.ts'
import { Connection } from '../../gateways/host/connection.ts'
import type {
  BackgroundWork,
  Clock,
  GatewayHost,
  Peer,
  Protocol,
} from '../../gateways/host/protocol.ts'
import { BusyPoll } from '../../gateways/host/scheduling/busy-poll.ts'
import { logFiles } from '../../gateways/host/stream-files.ts'
import type { Transport } from '../../gateways/host/transport.ts'
import { TurnLoop } from '../../gateways/host/turn-loop.ts'
import { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { GatewayStart } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Log } from '../../shared/log.ts'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'

const peer: Peer = {
  name: '127.0.0.1:1 -> 127.0.0.1:2',
  address: '127.0.0.1',
  port: 1,
  localAddress: '127.0.0.1',
  localPort: 2,
  loopback: true,
  tls: false,
  certificateUser: undefined,
}
const ignore = (): void => {}

export class SteppedGateway implements ConnectionOwner {
  readonly busyPoll: BusyPoll = new BusyPoll(performance, 0, ignore)
  readonly loop: TurnLoop
  readonly pool: BlockPool = new BlockPool()
  readonly log: Log
  readonly settings: Config
  readonly files: LogFiles
  readonly host: GatewayHost
  readonly connections: Set<Connection> = new Set()
  /** While this is set, the thread divides its work into steps, as it does for a client that waits for each answer. */
  hasInteractiveClient = false
  /** The steps that a real thread leaves to the event loop, by their kind. Those of one kind keep their order. */
  private readonly deferred = new Map<string, (() => void)[]>()
  private readonly background: BackgroundWork[] = []
  private readonly timers = new Set<{ readonly at: number; call(): void }>()

  constructor(start: GatewayStart, clock: Clock, log: Log, files: LogFiles = logFiles) {
    const port = new GatewayPort(start)
    const callAt = (at: number, call: () => void): void => void this.timers.add({ at, call })
    const time = { now: () => clock.now(), wall: () => clock.wall(), callAt }
    this.log = log
    this.files = files
    this.settings = start.settings as Config
    this.loop = new TurnLoop(port, time)
    this.replaceEventLoop()
    this.host = {
      ...time,
      port,
      log,
      settings: this.settings,
      stopped: new AbortController().signal,
      paceLogin: (step: () => void) => step(),
      flushSoon: ignore,
    }
  }

  /** Starts what a protocol does for clients that are gone. */
  startBackground(protocol: Protocol): void {
    const work = protocol.startBackground?.(this.host.port, this.log, this.settings, this.host)
    if (work !== undefined) this.background.push(work)
  }

  accept(
    protocol: Protocol,
    socket: Pick<Transport, 'write' | 'end' | 'destroyed'> & Partial<Transport>,
  ): Connection {
    const transport: Transport = {
      reusesBuffer: true,
      queued: () => 0,
      describe: () => ({ bytesReceived: 0, bytesSent: 0, tls: undefined }),
      destroy: socket.end,
      start: ignore,
      pause: ignore,
      resume: ignore,
      onTick: ignore,
      ...socket,
    }
    const connection = new Connection(transport, peer, protocol, this)
    this.connections.add(connection)
    return connection
  }

  onGone(connection: Connection): void {
    this.connections.delete(connection)
  }

  /** Runs one deferred step, and returns false if there is none. `choose` picks its kind among `count` kinds. */
  runDeferred(choose: (count: number) => number = () => 0): boolean {
    if (this.deferred.size === 0) return false
    const [kind, steps] = [...this.deferred][choose(this.deferred.size)] as [string, (() => void)[]]
    const step = steps.shift()
    // This moves the kind to the end, so that the kinds take turns.
    this.deferred.delete(kind)
    if (steps.length > 0) this.deferred.set(kind, steps)
    step?.()
    return true
  }

  /** Does what is due, now that time has passed. */
  tick(): void {
    const now = this.host.now()
    for (const timer of [...this.timers])
      if (timer.at <= now && this.timers.delete(timer)) timer.call()
    this.loop.begin()
    for (const connection of this.connections) connection.onTick(now, 500)
    for (const work of this.background) if (work.deadline() <= now) work.onDeadline(now)
    this.loop.end()
  }

  private replaceEventLoop(): void {
    const { deferred, loop } = this
    const defer = (kind: string, step: () => void): void => {
      deferred.set(kind, [...(deferred.get(kind) ?? []), step])
    }
    loop.slices.add = defer
    loop.yieldToOthers = (member) => defer('yield', () => member.onOthersServed())
    loop.slices.isSlicing = () => this.hasInteractiveClient
    loop.slices.hadInteractiveClient = () => this.hasInteractiveClient
    loop.slices.admitsHandshake = () => !this.hasInteractiveClient
  }
}
