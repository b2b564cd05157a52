// What a request does in a vhost in the name of its user: a connection to the bus that ends with it.

import type { OpOf } from '../../shared/bus/control.ts'
import type { Answer, Replies, RequestName } from '../../shared/bus/replies.ts'
import type { Refusal } from '../../shared/errors.ts'
import { registryShard } from '../../shared/placement.ts'
import { BusConnection, Wait } from '../bus/bus-connection.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import type { ApiUser } from './access.ts'
import type { ApiError } from './api-error.ts'
import { refusedError } from './api-error.ts'

/** An op without its `connection`, which the session adds. */
export type SessionOp<K extends RequestName> = Omit<OpOf<K>, 'connection'>

export class BusSession {
  readonly bus: BusConnection
  readonly host: HttpHost
  /** Those who wait for something that will not come if the connection is ended. */
  private readonly waiting: Set<(error: ApiError) => void>
  /** Why the connection was ended before its time. */
  private ended: ApiError | undefined
  private isRetrying: boolean

  private constructor(host: HttpHost) {
    this.host = host
    this.waiting = new Set()
    this.ended = undefined
    this.isRetrying = false
    this.bus = new BusConnection(
      { port: host.port, gateway: host, now: () => host.now(), wakeAt: () => undefined },
      { onForced: (error) => this.end(refusedError(error)) },
    )
  }

  /** Lets `work` have a connection of `user` to `vhost`. Throws an ApiError if that is refused. */
  static async use<T>(
    host: HttpHost,
    user: ApiUser,
    vhost: string,
    work: (session: BusSession) => Promise<T>,
  ): Promise<T> {
    const session = new BusSession(host)
    await session.open(user, vhost)
    try {
      return await work(session)
    } finally {
      session.bus.close(() => undefined)
      host.flushSoon()
    }
  }

  /** Asks the registry's shard, or `shard`. Throws an ApiError if it refuses. */
  async ask<K extends RequestName>(
    op: SessionOp<K>,
    shard: number = registryShard,
  ): Promise<Replies[K]> {
    const whole = { ...op, connection: this.bus.slot } as unknown as OpOf<K>
    return this.answered<Replies[K]>((done) =>
      this.bus.requestMeanwhile(shard, whole, done as (answer: Answer<K>) => void),
    )
  }

  /** Waits for an answer that `send` asks for. */
  answered<R>(
    send: (
      done: (answer: { readonly error: Refusal } | (R & { error?: undefined })) => void,
    ) => void,
  ): Promise<R> {
    return this.until((resolve, reject) =>
      send((answer) => {
        if (answer.error === undefined) resolve(answer)
        else reject(refusedError(answer.error))
      }),
    )
  }

  /** Waits for what `begin` sets off. Throws an ApiError if the connection ends before. */
  until<T>(
    begin: (resolve: (value: T) => void, reject: (error: ApiError) => void) => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.ended !== undefined) return reject(this.ended)
      const fail = (error: ApiError): void => {
        this.waiting.delete(fail)
        reject(error)
      }
      this.waiting.add(fail)
      begin((value) => {
        this.waiting.delete(fail)
        resolve(value)
      }, fail)
      this.flush()
    })
  }

  private async open(user: ApiUser, vhost: string): Promise<void> {
    this.bus.user = user.name
    this.bus.incarnation = user.incarnation
    this.bus.external = user.external
    await this.answered<object>((done) => this.bus.open({ vhost, name: 'HTTP API' }, done))
  }

  /** Sends what was written. What finds no room is sent when there is some. */
  private flush(): void {
    const { bus, host } = this
    host.flushSoon()
    if (this.isRetrying || (bus.waits & Wait.bus) === 0) return
    this.isRetrying = true
    host.whenMoved(() => {
      bus.resume()
      this.isRetrying = !bus.closed && (bus.waits & Wait.bus) !== 0
      return this.isRetrying
    })
  }

  private end(error: ApiError): void {
    this.ended = error
    for (const fail of this.waiting) fail(error)
    this.waiting.clear()
  }
}
