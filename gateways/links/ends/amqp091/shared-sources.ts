// Sources that share their connections, each on a channel of its own. It is for thousands of queues that have few
// messages. None of them can pause its socket, so only its prefetch limits what it holds.

import type { LinkHost } from '../../../host/link-host.ts'
import { Attempt } from '../../runtime/attempt.ts'
import type { Source } from '../../runtime/ends.ts'
import type { ConsumeOptions } from '../broker-client.ts'
import type { Amqp091Connection } from './connection.ts'
import { declarationChannel } from './connection.ts'
import { Amqp091Source } from './source.ts'

interface Line {
  readonly attempt: Attempt
  readonly connection: Promise<Amqp091Connection>
  /** The attempts of its sources, by their channels. */
  readonly guests: Map<number, Attempt>
}

type Connect = (attempt: Attempt) => Promise<Amqp091Connection>

export class SharedSources {
  private readonly host: LinkHost
  private readonly title: string
  private readonly connect: Connect
  private readonly lines: Set<Line> = new Set()
  /** The broker may allow fewer, which is known when the first connection is open. */
  private channelMax = 250

  constructor(host: LinkHost, title: string, connect: Connect) {
    this.host = host
    this.title = title
    this.connect = connect
  }

  async open(attempt: Attempt, options: ConsumeOptions): Promise<Source> {
    const hasRoom = (each: Line): boolean =>
      each.attempt.ending === undefined && each.guests.size < this.channelMax - declarationChannel
    const line = this.lines.values().find(hasRoom) ?? this.addLine()
    const { guests } = line
    let channel = declarationChannel + 1
    while (guests.has(channel)) channel++
    guests.set(channel, attempt)
    let opened: Amqp091Connection | undefined
    attempt.defer(async () => {
      await Promise.race([opened?.closeChannel(channel), line.attempt.ended]).catch(() => undefined)
      guests.delete(channel)
      if (guests.size === 0) line.attempt.finish()
    })
    const connection = await line.connection
    this.channelMax = Math.min(this.channelMax, connection.channelMax)
    if (channel > this.channelMax) throw new Error('the connection has no free channel')
    if (attempt.ending !== undefined) throw new Error('the link was stopped')
    opened = connection
    return Amqp091Source.open(connection, options, { attempt, channel })
  }

  private addLine(): Line {
    const attempt = new Attempt(this.host, this.title)
    const line: Line = { attempt, connection: this.connect(attempt), guests: new Map() }
    this.lines.add(line)
    line.connection.catch((error: unknown) => attempt.fail(error))
    void attempt.ended.then(() => {
      this.lines.delete(line)
      for (const guest of line.guests.values()) guest.fail(attempt.reason)
      return attempt.close()
    })
    return line
  }
}
