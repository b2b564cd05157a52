// One run of a link, from opening its ends until it fails or is stopped. It owns all that was opened for it.

import type { LinkHost } from '../../host/link-host.ts'
import type { Destination, Source } from './ends.ts'
import type { ForwardOptions } from './forwarder.ts'
import { Forwarder } from './forwarder.ts'

/** `stopped`: the link will run again, here or elsewhere. `removed`: it is no longer defined. */
export type Ending = 'failed' | 'finished' | 'stopped' | 'removed'

/** What moves the messages of a link in one direction. */
export type Traffic = Pick<
  Forwarder,
  'forwarded' | 'rejected' | 'pending' | 'unconfirmed' | 'flow' | 'drain' | 'stop'
> &
  Partial<Pick<Forwarder, 'holdsWornMessage'>>

type CleanUp = () => unknown

/** How long confirms, and then each step of the clean-up, are waited for. */
const closeTimeoutMs = 2000
/** A warning can come with every message, but is logged only so often. */
const warningIntervalMs = 60_000

/** A failure after which the link waits for an operator, since trying again would do harm. */
export class FinalError extends Error {
  override readonly name = 'FinalError'

  constructor(reason: string) {
    super(
      `${reason}. The link has stopped until it is restarted or changed, and its messages wait at the source`,
    )
  }
}

export class Attempt {
  readonly host: LinkHost
  /** The title of the link. Other brokers show it as the name of the connection. */
  readonly title: string
  readonly forwarders: Traffic[] = []
  readonly ended: Promise<void>
  /** Undefined while it goes on. */
  ending: Ending | undefined
  /** Why it has failed. */
  reason = ''
  isFinal = false
  /** Why the destination does not take messages, although the attempt goes on. */
  warning: { readonly text: string; readonly since: number } | undefined
  private warnedAt: number = Number.NEGATIVE_INFINITY
  private readonly cleanUps: CleanUp[] = []
  private onEnded: () => void = () => undefined

  constructor(host: LinkHost, title: string) {
    this.host = host
    this.title = title
    this.ended = new Promise((resolve) => {
      this.onEnded = resolve
    })
  }

  /** Does a piece of work beside the runs of a link, and closes what it has opened. A failure is logged. */
  static async once(
    host: LinkHost,
    title: string,
    work: (attempt: Attempt) => Promise<void>,
  ): Promise<void> {
    const attempt = new Attempt(host, title)
    work(attempt).then(
      () => attempt.finish(),
      (error: unknown) => attempt.fail(error),
    )
    await attempt.ended
    if (attempt.ending === 'failed') attempt.warn(attempt.reason)
    await attempt.close()
  }

  /** Begins to move messages. A link may do so for several pairs of ends. */
  forward(source: Source, destination: Destination, options: ForwardOptions): void {
    if (this.ending !== undefined) return
    const forwarder = new Forwarder(this, source, destination, options)
    this.forwarders.push(forwarder)
    destination.start(forwarder)
    source.start(forwarder)
  }

  /**
   * Registers what to do at the end, the latest first; it may return a promise. If the attempt has ended
   * already, it is done at once and this throws, so that nothing more is opened.
   */
  defer(cleanUp: CleanUp): void {
    if (this.ending === undefined) this.cleanUps.push(cleanUp)
    else {
      void this.bounded(cleanUp)
      throw new Error('the link was stopped')
    }
  }

  /** Ends the attempt. The text or the error's message is shown to operators, so it has no password. */
  fail(error: unknown): void {
    if (this.ending === undefined) this.explain(error)
    this.end('failed')
    for (const forwarder of this.forwarders) forwarder.stop()
  }

  /** Sets `reason` and `isFinal`. */
  explain(error: unknown): void {
    this.reason = messageOf(error)
    this.isFinal = error instanceof FinalError
  }

  /** Sets `warning`, which the status shows. */
  warn(text: string): void {
    const now = this.host.now()
    this.warning = { text, since: this.warning?.since ?? this.host.wall() }
    if (now - this.warnedAt < warningIntervalMs) return
    this.warnedAt = now
    this.host.log.warn(`${this.title}: ${text}`)
  }

  /** The link has moved all that it was meant to. */
  finish(): void {
    this.end('finished')
  }

  end(ending: Ending): void {
    this.ending ??= ending
    this.onEnded()
  }

  async close(): Promise<void> {
    await this.bounded(() => Promise.all(this.forwarders.map((each) => each.drain())))
    for (const forwarder of this.forwarders) forwarder.stop()
    for (const cleanUp of this.cleanUps.splice(0).reverse()) await this.bounded(cleanUp)
  }

  private async bounded(step: CleanUp): Promise<void> {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise((resolve) => {
      timer = setTimeout(resolve, closeTimeoutMs)
    })
    try {
      this.host.flushSoon()
      await Promise.race([step(), timeout])
    } catch (error) {
      this.host.log.warn(`${this.title} could not clean up: ${messageOf(error)}`)
    } finally {
      clearTimeout(timer)
    }
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
