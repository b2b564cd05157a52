// One page of messages that wait for their time, in the order in which they are due. A request looks at a bounded
// number of them, also if few are wanted, and tells where it has stopped.

import type {
  DelayedMessage,
  DelayedPage,
  DelayListOptions,
} from '../../../shared/bus/delay-commands.ts'
import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { DuePlace } from '../../model/delay/due-heap.ts'
import { readContent } from '../../model/message/entry-content.ts'
import type { ShardState } from '../state/shard-state.ts'
import { MessageSearch } from './message-search.ts'
import { PageBudget } from './page-budget.ts'

const limitPreset = 100
const limitMax = 10_000
const bodyBytesPreset = 1024
const bodyBytesMax: number = 64 * 1024
/** So many are looked at if not all are wanted. */
const candidatesPerStep = 1000
/** Of messages that have to be read from disk. */
const bytesPerStep: number = 8 * 1024 * 1024

export interface Candidate extends DuePlace {
  readonly size: number
  /** -1 if the message is on disk only. */
  readonly row: number
}

/** The messages of one part (see DelayPlace). */
export interface DelaySource {
  /** What keeps the messages. */
  readonly owner: object
  readonly count: number
  inOrder(after: DuePlace | undefined): Iterable<Candidate>
  /** Writes the entry words of the message to `words`. False if it has no valid ones. */
  writeEntry(row: number, words: Int32Array): boolean
  factsOf(row: number, position: number): Partial<DelayedMessage>
  /** Whether the message is wanted. It may add to `cost.steps`. Without it, all are. */
  readonly admits?: ((row: number, words: Int32Array, cost: Cost) => boolean) | undefined
  /** Reads messages from disk. Their rows are valid only during the call of `onRow`. */
  readonly read?: (
    positions: readonly number[],
    onRow: (row: number, position: number) => void,
    onEnd: () => void,
  ) => void
}

export interface Cost {
  steps: number
}

/** Steps of routing for one page: some milliseconds. */
const routeStepsMax = 200_000

const partNames = new WeakMap<object, string>()

/** Positions begin again after a restart or with a new exchange of the same name, so an id has this name too. */
export function partNameOf({ random }: ShardState, owner: object): string {
  return partNames.getOrInsertComputed(owner, () =>
    [random(), random()].map((word) => word.toString(16).padStart(8, '0')).join(''),
  )
}

export function readDelayPage(
  state: ShardState,
  source: DelaySource,
  options: DelayListOptions,
  done: (page: DelayedPage) => void,
): void {
  const page = new DelayPage(state, source, options)
  const onDisk: number[] = []
  for (const { position, row } of page.candidates) {
    if (row < 0) onDisk.push(position)
    else page.look(row, position)
  }
  if (onDisk.length === 0 || source.read === undefined) return done(page.finish())
  source.read(
    onDisk,
    (row, position) => page.look(row, position),
    () => done(page.finish()),
  )
}

class DelayPage {
  readonly candidates: Candidate[] = []
  private readonly state: ShardState
  private readonly source: DelaySource
  private readonly part: string
  private readonly limit: number
  private readonly bodyBytes: number
  private readonly search: MessageSearch | undefined
  private readonly isFiltered: boolean
  private readonly budget: PageBudget = new PageBudget()
  private readonly cost: Cost = { steps: 0 }
  private readonly words: Int32Array = new Int32Array(entryWords + extentsMax * extentWords)
  /** What is known of the wanted messages, by position. */
  private readonly found: Map<number, Partial<DelayedMessage>> = new Map()
  /** The page ends before the first of these, for which nothing was left of the budget. */
  private readonly passed: Set<number> = new Set()
  private hasMore = false

  constructor(state: ShardState, source: DelaySource, options: DelayListOptions) {
    this.state = state
    this.source = source
    this.part = partNameOf(state, source.owner)
    this.limit = Math.min(options.limit ?? limitPreset, limitMax)
    this.bodyBytes = Math.max(0, Math.min(options.bytes ?? bodyBytesPreset, bodyBytesMax))
    this.search = options.search ? new MessageSearch(state, options.search) : undefined
    this.isFiltered = this.search !== undefined || source.admits !== undefined
    if (this.limit > 0) this.choose(options.after?.find(({ part }) => part === this.part))
  }

  private choose(after: DuePlace | undefined): void {
    const countMax = this.isFiltered ? Math.max(this.limit, candidatesPerStep) : this.limit
    let bytes = 0
    for (const candidate of this.source.inOrder(after)) {
      this.hasMore = this.candidates.length >= countMax || bytes >= bytesPerStep
      if (this.hasMore) return
      this.candidates.push(candidate)
      if (candidate.row < 0) bytes += candidate.size
    }
  }

  look(row: number, position: number): void {
    const { budget, cost, source, state, words } = this
    // Messages come from disk in any order, and the first is always looked at so that the next page begins further on.
    if (
      (budget.isSpent || cost.steps > routeStepsMax) &&
      position !== this.candidates[0]?.position
    ) {
      this.passed.add(position)
      return
    }
    if (!source.writeEntry(row, words)) return
    budget.charge(words[4] as number, 0)
    if (source.admits?.(row, words, cost) === false) return
    if (this.search?.matchesEntry(words, 0, budget) === false) return
    const content = readContent(state.arena, words, 0, this.bodyBytes)
    budget.charge(0, content.body.length)
    this.found.set(position, { content, ...source.factsOf(row, position) })
  }

  finish(): DelayedPage {
    const { candidates, part, source, state } = this
    const items: DelayedMessage[] = []
    let last: Required<Pick<DelayedMessage, 'dueAt' | 'place'>> | undefined
    for (const { due, position, row } of candidates) {
      if (items.length >= this.limit || this.passed.has(position)) {
        this.hasMore = true
        break
      }
      const dueAt = state.clock.toWall(Math.max(due, state.clock.now))
      last = { dueAt, place: { part, due, position } }
      const facts = this.found.get(position)
      if (facts === undefined && this.isFiltered) continue
      items.push({ id: `${part}-${position}`, ...last, isOnDisk: row < 0, ...facts })
    }
    const stops = last === undefined ? [] : [{ ...last, hasMore: this.hasMore }]
    return { count: source.count, items, stops }
  }
}
