// Answers a standby, on a single node or on the leader of a group. It only ever reads what the broker has left for it
// in memory, so no write waits for a standby.

import { setTimeout as delay } from 'node:timers/promises'
import { wallNow } from '../../../../shared/bus/wall-clock.ts'
import { registryGroup } from '../../../../shared/placement.ts'
import type { LeftBehind, Replacement, StandbyStatus } from '../../../../shared/standby.ts'
import { describeReplacement, replacedParameter } from '../../../../shared/standby.ts'
import type { LinkedNode } from '../../../node/supervisor/standby-link.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'
import { isBefore } from '../../../store/format/feed-record.ts'
import type { Channel } from './channels.ts'
import { silenceMs } from './connection.ts'
import type { Block, Opening, Poll, PollEnd, PrimaryStatus, Promoted, Welcome } from './wire.ts'
import { standbyProtocol } from './wire.ts'

/** The latest changes of the groups that this node leads. */
export interface ChangeSource {
  welcome(): Welcome
  /** Nothing behind this block is confirmed yet. */
  head(group: number): BlockId
  /** The block that follows `after`, and ends at `head` at the latest. Undefined if it is no longer kept. */
  next(group: number, after: BlockId, head: BlockId): Block | undefined
}

const namedQueuesMax = 100
const logLookMs = 10

export class PrimaryEnd {
  private readonly node: LinkedNode
  private readonly source: ChangeSource
  private heard: { at: number; lagMs?: number | undefined; channel?: Channel | undefined } = {
    at: performance.now(),
  }

  constructor(node: LinkedNode, source: ChangeSource) {
    this.node = node
    this.source = source
  }

  /** In a cluster, the leader of the registry knows it. */
  status(): StandbyStatus {
    const { at, lagMs, channel } = this.heard
    const silentMs = performance.now() - at
    const isConnected = channel !== undefined && silentMs < silenceMs
    return { isConnected, silentMs, lagMs: lagMs === undefined ? undefined : lagMs + silentMs }
  }

  async describe(): Promise<PrimaryStatus> {
    return { standby: this.status(), replacement: await this.replacement() }
  }

  async serve(opening: Opening, channel: Channel): Promise<void> {
    if (opening.purpose === 'changes') await this.servePolls(opening.group, channel)
    else if (opening.purpose === 'status') await channel.send(await this.describe())
    else if (opening.purpose === 'replace')
      await channel.send(await this.giveWay(opening.dataId, opening.promoted))
    else if (opening.purpose === 'hello' && opening.protocol === standbyProtocol)
      await channel.send(this.source.welcome())
    else throw new Error('it has a version of Warren that cannot work with this one')
  }

  private async servePolls(group: number, channel: Channel): Promise<void> {
    try {
      for (;;) {
        const { after, lagMs } = await channel.receive<Poll>()
        const [time, head] = [wallNow(), this.source.head(group)]
        if (group === registryGroup) {
          if (this.heard.channel === undefined) this.node.log.info('the standby is connected')
          this.heard = { at: performance.now(), lagMs, channel }
        }
        const isGone = after !== undefined && !(await this.sendBlocks(group, after, head, channel))
        await channel.send({ isGone, time } satisfies PollEnd)
      }
    } finally {
      if (this.heard.channel === channel) {
        this.heard.channel = undefined
        this.node.log.warn('the standby is no longer connected')
      }
    }
  }

  private async sendBlocks(
    group: number,
    after: BlockId,
    head: BlockId,
    channel: Channel,
  ): Promise<boolean> {
    // A new copy would replace the only data that has these changes.
    if (isBefore(head, after))
      throw new Error('it has older data than this standby, as if its files were put back')
    for (let at = after; isBefore(at, head);) {
      const block = this.source.next(group, at, head)
      if (block === undefined) return false
      await channel.send(block)
      at = block.id
    }
    return true
  }

  async replacement(): Promise<Replacement | undefined> {
    const answer = await this.node.admin({ op: 'listGlobalParameters' })
    if (answer.error !== undefined) throw new Error(answer.error.text)
    return answer.items.find(({ name }) => name === replacedParameter)?.value as Replacement
  }

  /** Publishes are stopped first, so that no message comes after the count. */
  private async giveWay(dataId: string, promoted: Promoted | undefined): Promise<Replacement> {
    if (dataId !== this.source.welcome().dataId) throw new Error('it has other data')
    const stopped = (await this.replacement()) ?? (await this.store({ at: wallNow() }))
    if (promoted === undefined) await this.awaitLogs()
    if (promoted === undefined || stopped.left !== undefined) return stopped
    return this.store({ ...stopped, left: await this.count(promoted) })
  }

  /** Afterwards, a poll gets every message that was taken before publishes were stopped. */
  private async awaitLogs(): Promise<void> {
    for (let shard = 0, shards = 1; shard < shards; shard++) {
      for (let goal = Number.POSITIVE_INFINITY; ; await delay(logLookMs)) {
        const answer = await this.node.admin({ op: 'logProgress', shard })
        if (answer.error !== undefined) throw new Error(answer.error.text)
        shards = answer.shards
        // Consumers keep moving the barrier, and a new leader begins to count again.
        if (answer.barrier >= 0) goal = Math.min(goal, answer.barrier)
        if (answer.committed >= goal) break
      }
    }
  }

  private async count({ since, copied }: Promoted): Promise<LeftBehind> {
    const answer = await this.node.admin({ op: 'countUncopied', copied })
    if (answer.error !== undefined) throw new Error(answer.error.text)
    const queues = answer.items.toSorted((one, other) => other.messages - one.messages)
    const messages = queues.reduce((sum, each) => sum + each.messages, 0)
    return { since, messages, queueCount: queues.length, queues: queues.slice(0, namedQueuesMax) }
  }

  private async store(value: Replacement): Promise<Replacement> {
    const { log, admin } = this.node
    const { error } = await admin({ op: 'setGlobalParameter', name: replacedParameter, value })
    if (error !== undefined) throw new Error(error.text)
    log.error(describeReplacement(value), { code: 'replaced_by_standby' })
    return value
  }
}

/** Calls `serve` with the first value of a channel, and then closes it. An error is told to the other side. */
export async function serveChannel(
  channel: Channel,
  serve: (opening: Opening) => Promise<void>,
): Promise<void> {
  try {
    await serve(await channel.receive<Opening>())
    channel.close()
  } catch (error) {
    channel.close((error as Error).message)
  }
}
