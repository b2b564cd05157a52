// Direct reply-to: each consumer of `amq.rabbitmq.reply-to` gets a queue that is not declared. The
// name of the queue contains its shard and id, so that a reply finds it from any shard without a
// table.

import type { QueueSettings } from '../../../shared/queue-settings.ts'
import { plainSettings } from '../../../shared/topology/effective-settings.ts'
import type { QueueEnd } from '../../model/queue/delivery-holder.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { QueueContext } from '../../model/queue/queue-context.ts'
import type { ShardChannel } from '../state/connections.ts'
import { replyIdMin } from '../state/queue-table.ts'

const pseudoName = 'amq.rabbitmq.reply-to'
/** Cached routes keep closed queues in memory, so they are dropped each time that so many were closed. */
const closedMax = 1024
/** Each queue takes memory, and a publisher can make up any number of names. */
const unclaimedMax = 10_000

interface ReplyQueue {
  readonly name: string
  readonly queue: Queue
}

/** See takeover.ts. */
interface TakeoverProgress {
  readonly isOver: boolean
  whenOver(work: () => void): void
}

/** The reply queues of one shard. Their ids are negative, unlike those of declared queues. */
export class ReplyQueues {
  readonly pseudoName: string = pseudoName
  private readonly shard: number
  private readonly queues: Map<number, Queue>
  private readonly context: QueueContext
  private readonly random: () => number
  /** The random part of each queue's name, by queue id. It prevents that a name can be guessed. */
  private readonly secrets: Map<number, string>
  private readonly channels: Map<ShardChannel, Set<number>>
  private readonly dropRoutes: () => void
  /** The ids of the queues that were opened for replies which have come before their consumer. */
  private readonly unclaimed: Set<number> = new Set()
  private last: number
  private closed = 0

  /** `queues` is the shard's table of queues by id. */
  constructor(
    shard: number,
    queues: Map<number, Queue>,
    context: QueueContext,
    random: () => number,
    dropRoutes: () => void,
  ) {
    this.dropRoutes = dropRoutes
    this.shard = shard
    this.queues = queues
    this.context = context
    this.random = random
    this.secrets = new Map()
    this.channels = new Map()
    this.last = 0
  }

  /** Opens a reply queue for a channel. `name` is the address that the client's requests carry. */
  open(channel: ShardChannel): ReplyQueue {
    // Ids begin at random, since the clients of a late node may still bring those of the last leader.
    if (this.last === 0) this.last = -(this.random() % -replyIdMin)
    do this.last = this.last > replyIdMin ? this.last - 1 : -1
    while (this.queues.has(this.last))
    const secret = `${this.random().toString(36)}${this.random().toString(36)}`
    this.create(this.last, Buffer.from(secret).toString('base64url'))
    return this.claim(channel, this.last)
  }

  /** Opens a queue under the name that an earlier leader of a cluster has given it, unless its id is taken. */
  reopen(channel: ShardChannel, name: string): ReplyQueue | undefined {
    const target = replyTarget(name)
    if (target === undefined) return undefined
    const { id, secret } = target
    const isUnclaimed = this.unclaimed.delete(id)
    if (!isUnclaimed && this.queues.has(id)) return undefined
    if (!this.isOpen(name)) this.create(id, secret)
    // A reply that came while the queue was away has left a route that leads nowhere.
    this.dropRoutes()
    return this.claim(channel, id)
  }

  /**
   * The queue with this id, if `key` is its name. Other leaders of a cluster send their replies to a new one before
   * the consumers are back. So while `takeover` lasts, a queue is opened for any name.
   */
  find(key: string, id: number, takeover: TakeoverProgress): Queue | undefined {
    if (!takeover.isOver && !this.queues.has(id)) this.openUnclaimed(key, id, takeover)
    return this.isOpen(key, id) ? this.queues.get(id) : undefined
  }

  private openUnclaimed(key: string, id: number, takeover: TakeoverProgress): void {
    const target = replyTarget(key)
    if (target?.shard !== this.shard || target.id !== id) return
    if (this.unclaimed.size >= unclaimedMax) return
    this.unclaimed.add(id)
    this.create(id, target.secret)
    takeover.whenOver(() => {
      if (this.unclaimed.delete(id)) this.forget(id)
    })
  }

  /** It replaces an unclaimed queue that has another secret. */
  private create(id: number, secret: string): void {
    this.queues.get(id)?.destroy()
    this.queues.set(id, new MessageQueue(id, false, replySettings, this.context))
    this.secrets.set(id, secret)
  }

  private claim(channel: ShardChannel, id: number): ReplyQueue {
    const own = this.channels.get(channel)
    if (own === undefined) this.channels.set(channel, new Set([id]))
    else own.add(id)
    const place = Buffer.from(`${this.shard}:${-id}`).toString('base64url')
    const name = `${pseudoName}.${place}.${this.secrets.get(id)}`
    return { name, queue: this.queues.get(id) as Queue }
  }

  /** Deletes the reply queues of a closed channel. Later replies to them are dropped. */
  close(channel: ShardChannel): void {
    for (const id of this.channels.get(channel) ?? []) this.forget(id)
    this.channels.delete(channel)
  }

  /** Deletes `queue` if it is a reply queue of the channel, whose consumer was cancelled. */
  closeQueue(channel: ShardChannel, queue: QueueEnd): void {
    const own = this.channels.get(channel)
    for (const id of own ?? []) {
      if (this.queues.get(id) !== queue) continue
      this.forget(id)
      own?.delete(id)
    }
  }

  private forget(id: number): void {
    this.queues.get(id)?.destroy()
    this.queues.delete(id)
    this.secrets.delete(id)
    if (++this.closed % closedMax === 0) this.dropRoutes()
  }

  /** The shard and id of the reply queue that a routing key names; undefined if there is none. */
  target(key: string): { readonly shard: number; readonly id: number } | undefined {
    const target = replyTarget(key)
    if (target === undefined || (target.shard === this.shard && !this.isOpen(key))) return undefined
    return target
  }

  /**
   * Whether `key` names an open reply queue of this shard, which must have the id `id` if that is
   * given.
   */
  isOpen(key: string, id?: number): boolean {
    const target = replyTarget(key)
    if (target === undefined || target.shard !== this.shard) return false
    if (id !== undefined && target.id !== id) return false
    return this.secrets.get(target.id) === target.secret
  }
}

/**
 * If a client does not read its replies, at most this many wait for it, and the oldest are dropped.
 */
const replySettings: QueueSettings = { ...plainSettings, lengthMax: 10_000 }

/** Whether a queue name is `amq.rabbitmq.reply-to` or that of a reply queue. */
export function isReplyName(name: string): boolean {
  return name === pseudoName || name.startsWith(`${pseudoName}.`)
}

/** The shard, id and secret in a reply-to name; undefined if it is not one. */
export function replyTarget(
  key: string,
): { readonly shard: number; readonly id: number; readonly secret: string } | undefined {
  if (!key.startsWith(`${pseudoName}.`)) return undefined
  const [place = '', secret, ...more] = key.slice(pseudoName.length + 1).split('.')
  const match = /^(\d{1,4}):(\d{1,10})$/.exec(Buffer.from(place, 'base64url').toString())
  if (match === null || secret === undefined || more.length > 0) return undefined
  // Other shards get the id as a 32-bit integer. There, 0 or a larger number would be the id of a
  // declared queue.
  const number = Number(match[2])
  if (number < 1 || number > 0x7fffffff) return undefined
  return { shard: Number(match[1]), id: -number, secret }
}
