// A link's connection to a vhost of this node. It has no socket.

import type { Answered } from '../../../../shared/bus/answered.ts'
import type { ChannelEvents } from '../../../bus/bus-channel.ts'
import { BusChannel } from '../../../bus/bus-channel.ts'
import { BusConnection, Wait } from '../../../bus/bus-connection.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { BrokerError } from '../broker-client.ts'

const where = 'this node'

export class LocalConnection {
  readonly attempt: Attempt
  readonly bus: BusConnection
  /** Hears that `isHeld` is false again. */
  onReleased: (() => void) | undefined
  private isWatching = false

  constructor(attempt: Attempt) {
    this.attempt = attempt
    this.bus = new BusConnection(attempt.host, { onForced: ({ text }) => this.fail(text) })
    attempt.defer(() => this.close())
    // Acknowledgements that have found a ring full would be lost with the connection.
    attempt.defer(() => new Promise<void>((resolve) => this.bus.fence(resolve)))
  }

  fail(reason: string): void {
    this.attempt.fail(`${where}: ${reason}`)
  }

  /** Waits for the answer to the request that `send` makes. Rejects with BrokerError. */
  ask<R>(send: (done: (answer: Answered<R>) => void) => void): Promise<R> {
    return new Promise((resolve, reject) => {
      this.checkOpen()
      send((answer) => {
        if (answer.error === undefined) resolve(answer)
        else reject(new BrokerError(where, answer.error))
      })
      this.attempt.host.flushSoon()
    })
  }

  openChannel(events: Omit<ChannelEvents, 'onError'>): BusChannel {
    this.checkOpen()
    return new BusChannel(this.bus, { ...events, onError: ({ error }) => this.fail(error.text) })
  }

  // HOT: once per message
  /** Whether a full ring, an alarm or a rate limit holds the connection up. */
  isHeld(): boolean {
    return (this.bus.waits & (Wait.bus | Wait.alarm | Wait.rate)) !== 0
  }

  // HOT: once per message
  /** To be called after writing to the bus, so that what has found no room is sent later. */
  watch(): void {
    if (this.isWatching || !this.isHeld()) return
    this.isWatching = true
    this.attempt.host.whenMoved(this.proceed)
  }

  private readonly proceed = (): boolean => {
    this.bus.resume()
    if (!this.isHeld()) this.onReleased?.()
    this.isWatching = this.isHeld()
    return this.isWatching
  }

  private checkOpen(): void {
    if (this.bus.closed) throw new Error('the connection is closed')
  }

  private close(): Promise<void> {
    return new Promise((resolve) => this.bus.close(resolve))
  }
}
