// Sees every publish and delivery of the shard: records the publishes, and applies the faults that are about
// single messages.

import type { EmbeddedGateways } from '../../shared/bus/embedded-gateway.ts'
import { EntryFlag, Record } from '../../shared/bus/wire.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import { readContent } from '../model/message/entry-content.ts'
import type { Consumer } from '../model/queue/consumer.ts'
import type { InterceptedPublish, MessageInterceptor } from '../shard/dispatch/message-taps.ts'
import type { ShardChannel } from '../shard/state/connections.ts'
import type { ShardState } from '../shard/state/shard-state.ts'
import type { Publish } from './history.ts'
import { History } from './history.ts'

export interface ConfirmFault {
  readonly action: 'refuse' | 'drop'
  matches(publish: Publish): boolean
  /** Whether the next match is affected. */
  isArmed(): boolean
  /** Counts a match. */
  count(): void
}

export type DeliveryListener = (queue: QueueRecord, consumer: Consumer) => void

interface InterceptedNode {
  readonly state: ShardState
  readonly gateways: EmbeddedGateways
}

export class Interceptor implements MessageInterceptor {
  readonly history: History = new History()
  readonly confirmFaults: Set<ConfirmFault> = new Set()
  readonly deliveryListeners: Set<DeliveryListener> = new Set()
  private readonly node: InterceptedNode
  /** While an alarm is raised: the publishes whose confirms wait for its end. */
  private withheld: (readonly [ShardChannel, number])[] | undefined

  constructor(node: InterceptedNode) {
    this.node = node
  }

  /**
   * A gateway blocks a connection after its first message. The confirm of that one waits too, so that a test
   * with a single message sees the alarm.
   */
  onAlarm(isRaised: boolean): void {
    const { withheld = [] } = this
    this.withheld = isRaised ? withheld : undefined
    if (!isRaised) for (const [channel, sequence] of withheld) channel.answered(sequence, false)
  }

  publish(message: InterceptedPublish, dispatch: () => boolean): boolean {
    const { channel, e, flags, isRouted, queues, words } = message
    const content = readContent(this.node.state.arena, words, e)
    const publish = { ...content, vhost: channel.connection.vhost.name, queues, isRouted }
    const wantsConfirm = (flags & EntryFlag.confirm) !== 0
    const matching = [...this.confirmFaults].filter(
      (fault) => wantsConfirm && fault.matches(publish),
    )
    const armed = matching.find((fault) => fault.isArmed())
    const sequence = channel.confirms.nextSequence()
    if (armed?.action === 'refuse') channel.placed(0, 0, true, false)
    // A message that finds no room comes here again, so nothing is counted before.
    else if (!dispatch()) return false
    if (armed?.action === 'drop') this.dropConfirm(message, sequence)
    if (wantsConfirm && this.withheld !== undefined) {
      channel.confirms.hold(sequence)
      this.withheld.push([channel, sequence])
    }
    for (const fault of matching) if (fault === armed || !fault.isArmed()) fault.count()
    this.history.add(armed?.action === 'refuse' ? { ...publish, queues: [] } : publish)
    return true
  }

  delivered(queue: QueueRecord, channel: ShardChannel, words: Int32Array, i: number): void {
    // The answer to a `basic.get` has no consumer.
    if (((words[i] as number) & 255) !== Record.deliver) return
    const consumer = channel.outlet.consumers[words[i + 1] as number]
    if (consumer !== undefined)
      for (const listener of this.deliveryListeners) listener(queue, consumer)
  }

  /** AMQP 0-9-1 can leave out a single confirm. Otherwise the later ones of the channel wait behind it. */
  private dropConfirm({ channel, flags }: InterceptedPublish, sequence: number): void {
    const { connection, number } = channel
    const isTransacted = (flags & EntryFlag.transactional) !== 0
    if (connection.protocol !== 'amqp091' || number === undefined || isTransacted)
      channel.confirms.hold(sequence)
    else this.node.gateways.dropConfirm(connection.name, number, sequence + 1)
  }
}
