// Follows a message that nobody gets, leg by leg: through exchanges, their delays, and the dead-letter exchanges of
// the queues that it comes to. The shard's own router finds each leg, and the shards that own queues say which are full.

import type { CommandAnswer } from '../../../../shared/bus/commands.ts'
import type { TriedDeath, TriedHead } from '../../../../shared/bus/route-commands.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import type { Refusal } from '../../../../shared/errors.ts'
import { decodeProperties } from '../../../../shared/message/properties.ts'
import type { ExchangeRecord, QueueRecord } from '../../../../shared/topology/records.ts'
import { writeWithServedDelay } from '../../../model/delay/delay-header.ts'
import { DeathEntry } from '../../../model/message/death-entry.ts'
import { deadLettersRefused, keepsDeadLetters } from '../../../model/queue/death.ts'
import type { ShardState } from '../../state/shard-state.ts'
import type { Leg, Stop } from './leg.ts'
import { exchangeStop, stopsOf, whenAfter } from './leg.ts'
import type { TriedMessage } from './route-search.ts'
import { RouteSearch } from './route-search.ts'

/** Asks which of the queues with these ids would refuse the message. */
export type FullQueueFinder = (
  ids: readonly number[],
  done: (answer: CommandAnswer<'findFullQueues'>) => void,
) => void

/** Is told why a shard has not answered, if one has not. */
type Ended = (error: Refusal | undefined) => void

/** So many steps are told, and followed into further legs. */
export const stepsMax = 1000
/** No further leg is searched after so many of the router's steps: some hundredths of a second. */
const costMax = 1_000_000

interface SearchedLeg extends Leg {
  readonly stops: readonly Stop[]
}

export class DryRun {
  /** Each comes after the one that leads to it. */
  readonly stops: Stop[] = []
  /** A leg was left out. */
  isCut = false
  private readonly state: ShardState
  private readonly findFull: FullQueueFinder
  private readonly seesSubscribers: boolean
  private cost = 0

  constructor(state: ShardState, findFull: FullQueueFinder, seesSubscribers: boolean) {
    this.state = state
    this.findFull = findFull
    this.seesSubscribers = seesSubscribers
  }

  fromPublish(exchange: ExchangeRecord, head: TriedHead, done: Ended): void {
    const start = exchangeStop(firstWay, exchange.name, exchange)
    this.stops.push(start)
    if (exchange.internal) start.result = 'internal'
    const message = { head, hasKeys: true, hasContent: true }
    this.follow(exchange.internal ? [] : [{ start, message, ...firstLeg }], done)
  }

  fromDeath(queue: QueueRecord, done: Ended): void {
    const start: Stop = {
      ...firstWay,
      kind: 'queue',
      name: queue.name,
      targets: [queue],
      result: 'taken',
    }
    this.stops.push(start)
    const message = { head: headWith(''), hasKeys: false, hasContent: false }
    this.follow(this.legsAfter(start, { start, message, ...firstLeg }), done)
  }

  /** Searches these legs, and then those that follow from them. */
  private follow(legs: readonly Leg[], done: Ended): void {
    if (legs.length === 0) return done(undefined)
    const searched = legs.map((leg) => ({ ...leg, stops: this.search(leg) }))
    const limited = searched.flatMap(({ stops }) => stops.filter(mayRefuse))
    this.findFull([...new Set(limited.map(idOf))], (answer) => {
      if (answer.error !== undefined) return done(answer.error)
      const full = new Set(answer.ids)
      for (const stop of limited) if (full.has(idOf(stop))) stop.result = 'full'
      for (const leg of searched) noteLoss(leg)
      const next = searched.flatMap((leg) =>
        [...(leg.isReleased ? [] : [leg.start]), ...leg.stops].flatMap((stop) =>
          this.legsAfter(stop, leg),
        ),
      )
      this.follow(next, done)
    })
  }

  private search(leg: Leg): readonly Stop[] {
    const [exchange] = leg.start.targets
    if (exchange?.kind !== 'exchange') return []
    const origin = { exchange, isReleased: leg.isReleased }
    if (this.cost > costMax) {
      this.isCut = true
      return []
    }
    const search = new RouteSearch(this.state.router, origin, leg.message, this.seesSubscribers)
    this.cost += search.cost
    const stops = stopsOf(leg, search)
    for (const stop of stops) this.stops.push(stop)
    return stops
  }

  private legsAfter(stop: Stop, leg: Leg): Leg[] {
    const [target] = stop.targets
    if (stop.result === 'delayed')
      return [
        {
          ...leg,
          start: stop,
          message: afterDelay(leg.message, stop.delayMs ?? 0),
          isReleased: true,
          isKept: false,
        },
      ]
    if (target?.kind !== 'queue') return []
    const { deadLetterExchange: name, deadLetterRoutingKey: routingKey } = target.settings
    const isRefused = stop.result === 'full' && deadLettersRefused(target.settings) && !leg.isKept
    const mayDie = stop.result === 'taken' && !leg.deaths.some(({ queue }) => queue === target.name)
    if (name === undefined || !(isRefused || mayDie)) return []
    if (this.stops.length >= stepsMax || this.cost > costMax) {
      this.isCut = true
      return []
    }
    const reason = isRefused ? 'maxlen' : likelyDeath(target, leg.message)
    const way = {
      before: stop,
      by: 'dead_letter',
      when: isRefused ? whenAfter(stop) : 'if_dead',
      search: undefined,
    } as const
    const start = exchangeStop(way, name, target.vhost.exchanges.get(name))
    start.death = { reason, routingKey, loss: undefined }
    this.stops.push(start)
    const { head, hasContent, hasKeys } = leg.message
    const entry = new DeathEntry()
    const sizes = {
      exchangeAndKey: head.exchangeAndKeySize,
      extra: head.extraSize,
      props: head.propsSize,
    }
    const seconds = Math.floor(this.state.clock.wall / 1000)
    entry.build(
      head.bytes,
      0,
      sizes,
      { exchange: name, routingKey },
      target.name,
      reason,
      seconds,
      leg.deaths.length > 0,
    )
    this.cost += entry.propsSize
    const message = { head: entry, hasContent, hasKeys: hasKeys || routingKey !== undefined }
    return [
      {
        start,
        message,
        deaths: entry.deaths,
        isReleased: false,
        isKept: keepsDeadLetters(target.settings),
      },
    ]
  }
}

/** The head of a message that has nothing but a routing key. */
export function headWith(routingKey: string): TriedHead {
  const key = Buffer.from(routingKey)
  const bytes = Buffer.from([0, key.length, ...key, 0, 0])
  return { bytes, exchangeAndKeySize: 2 + key.length, extraSize: 0, propsSize: 2 }
}

const firstWay = { before: undefined, by: 'start', when: 'always', search: undefined } as const
const firstLeg = { deaths: [], isReleased: false, isKept: false } as const

function idOf({ targets }: Stop): number {
  return (targets[0] as QueueRecord).id
}

function mayRefuse({ result, targets: [target] }: Stop): boolean {
  return result === 'taken' && target?.kind === 'queue' && target.settings.overflow !== 'drop-head'
}

/** Says at the start of a dead letter's leg if nothing on it takes the message. */
function noteLoss({ isKept, isReleased, start, stops }: SearchedLeg): void {
  if (start.death === undefined || isReleased) return
  const goesOn = ({ doubt, name, result, targets: [target], when }: Stop): boolean =>
    result === 'taken' ||
    result === 'delayed' ||
    // A consumer may reject the message where it is taken to expire.
    (result === 'cycle' && when === 'if_dead') ||
    (result === 'full' && !isKept && deadLettersRefused((target as QueueRecord).settings)) ||
    (name === '' && doubt === 'key')
  const isSearched = stops.length > 0 || start.result !== 'passed'
  if (isSearched && !goesOn(start) && !stops.some(goesOn))
    start.death = { ...start.death, loss: isKept ? 'kept' : 'dropped' }
}

function likelyDeath({ settings }: QueueRecord, { head }: TriedMessage): TriedDeath['reason'] {
  const { expiration } = decodeProperties(
    head.bytes,
    head.exchangeAndKeySize + head.extraSize,
    head.propsSize,
  )
  return (settings.messageTtlMs ?? expiration) === undefined ? 'rejected' : 'expired'
}

function afterDelay(message: TriedMessage, delayMs: number): TriedMessage {
  const { bytes, exchangeAndKeySize, extraSize, propsSize } = message.head
  const propsAt = exchangeAndKeySize + extraSize
  const writer = new Writer()
  writeWithServedDelay(writer, bytes, propsAt, propsSize, delayMs)
  const props = writer.finish()
  const served = Buffer.concat([bytes.subarray(0, propsAt), props])
  return {
    ...message,
    head: { bytes: served, exchangeAndKeySize, extraSize, propsSize: props.length },
  }
}
