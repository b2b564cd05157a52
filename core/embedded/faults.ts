// The faults that a test can ask for.

import { Alarm } from '../../shared/bus/link.ts'
import type { Consumer } from '../model/queue/consumer.ts'
import { Block } from '../model/queue/consumer.ts'
import type { Queue } from '../model/queue/queue.ts'
import type {
  CutOptions,
  Fault,
  Faults,
  MessageFilter,
  Repetition,
  SlowConsumerOptions,
} from './api.ts'
import { checkChoice, checkCount, checkOptions, durationMs } from './arguments.ts'
import { filterKeys, matches } from './history.ts'
import type { ConfirmFault, DeliveryListener } from './interceptor.ts'
import type { EmbeddedNode } from './node.ts'

export class BrokerFaults implements Faults {
  private readonly node: () => EmbeddedNode
  private readonly active = new Set<Fault>()

  /** `node` returns the current one, which a reset replaces. */
  constructor(node: () => EmbeddedNode) {
    this.node = node
  }

  refuseConfirms(options: MessageFilter & Repetition = {}): Fault {
    return this.onConfirms('refuse', options)
  }

  dropConfirms(options: MessageFilter & Repetition = {}): Fault {
    return this.onConfirms('drop', options)
  }

  cutConnection(options: CutOptions): Fault {
    checkOptions(options, ['before', 'after', 'from', 'skip', 'times'])
    const { after, before, from, skip, times = 1 } = options
    checkChoice('from', from, ['client', 'broker'])
    const frame = before ?? after
    if (frame === undefined || (before !== undefined && after !== undefined)) {
      throw new RangeError('cutConnection needs the name of a frame as either `before` or `after`')
    }
    const edge = before === undefined ? 'after' : 'before'
    return new ActiveFault(this.active, { skip, times }, (fault) =>
      this.node().gateways.addCutPoint({ edge, frame, from, reached: () => fault.count() }),
    )
  }

  cutAllConnections(): void {
    const node = this.node()
    node.gateways.cutAll()
    node.run()
  }

  blockPublishers(): Fault {
    return new ActiveFault(this.active, {}, () => this.node().raise(Alarm.memory))
  }

  fillDisk(): Fault {
    return new ActiveFault(this.active, {}, () => this.node().raise(Alarm.disk))
  }

  slowConsumer(options: SlowConsumerOptions): Fault {
    checkOptions(options, ['interval', 'queue', 'consumerTag'])
    return new ActiveFault(this.active, {}, (fault) => slowDown(this.node(), options, fault))
  }

  clear(): void {
    for (const fault of this.active) fault.end()
  }

  private onConfirms(action: ConfirmFault['action'], options: MessageFilter & Repetition): Fault {
    checkOptions(options, [...filterKeys, 'skip', 'times'])
    const { confirmFaults } = this.node().interceptor
    return new ActiveFault(this.active, options, (fault) => {
      const added: ConfirmFault = {
        action,
        matches: (publish) => matches(options, publish),
        isArmed: () => fault.skip === 0,
        count: () => fault.count(),
      }
      confirmFaults.add(added)
      return () => confirmFaults.delete(added)
    })
  }
}

class ActiveFault implements Fault {
  hits = 0
  /** How many matches are still to pass unharmed. */
  skip: number
  private readonly times: number | undefined
  private readonly active: Set<Fault>
  private readonly undo: () => void

  /** `begin` puts the fault into effect, and returns the function that undoes this. */
  constructor(
    active: Set<Fault>,
    { skip = 0, times }: Repetition,
    begin: (fault: ActiveFault) => () => void,
  ) {
    checkCount('skip', skip, 0)
    checkCount('times', times, 1)
    this.skip = skip
    this.times = times
    this.active = active
    this.undo = begin(this)
    active.add(this)
  }

  /** Counts a match, and returns whether it is affected. */
  count(): boolean {
    if (this.skip > 0) {
      this.skip--
      return false
    }
    if (++this.hits === this.times) this.end()
    return true
  }

  end(): void {
    if (this.active.delete(this)) this.undo()
  }

  [Symbol.dispose](): void {
    this.end()
  }
}

/** Blocks consumers for a while after each delivery. Returns the function that ends this. */
function slowDown(
  node: EmbeddedNode,
  options: SlowConsumerOptions,
  fault: ActiveFault,
): () => void {
  const intervalMs = durationMs(options.interval)
  const { clock, timers } = node.state
  /** The consumers that are blocked, with the handles of their timers. */
  const blocked = new Map<Consumer, number>()
  const release = (consumer: Consumer): number => {
    blocked.delete(consumer)
    queueOf(consumer).unblock(consumer, Block.slowed)
    return 1
  }
  const listener: DeliveryListener = ({ name }, consumer) => {
    const { queue = name, consumerTag = consumer.tag } = options
    if (queue !== name || consumerTag !== consumer.tag || (consumer.blocked & Block.slowed) !== 0)
      return
    fault.count()
    queueOf(consumer).consumers.block(consumer, Block.slowed)
    blocked.set(
      consumer,
      timers.add(clock.now + intervalMs, { onTimer: () => release(consumer) }, 0),
    )
  }
  node.interceptor.deliveryListeners.add(listener)
  return () => {
    node.interceptor.deliveryListeners.delete(listener)
    for (const [consumer, timer] of blocked) {
      timers.cancel(timer)
      release(consumer)
    }
    node.run()
  }
}

function queueOf(consumer: Consumer): Queue {
  return consumer.queue as Queue
}
