// The delayed messages of one exchange, on a store that is run by hand.

import { expect } from 'vitest'
import { DelayedMessages } from '../../../core/model/delay/delayed-messages.ts'
import { EntryCopier } from '../../../core/model/message/entry-copier.ts'
import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'
import type { StoreOptions } from './store-bench.ts'
import { StoreBench } from './store-bench.ts'

export class DelayedBench {
  readonly store: StoreBench
  delayed!: DelayedMessages

  constructor(folder: string, options: StoreOptions) {
    this.store = new StoreBench(folder, [], {
      ...options,
      prepare: ({ messages, arena, log, clock, timers, slabs }) => {
        this.delayed = new DelayedMessages(7, true, {
          ...{ messages, arena, log, clock, timers },
          copies: new EntryCopier(arena, slabs),
          memoryBudget: options.queueMemoryBudget ?? 1 << 30,
          wake: () => {},
          lost: () => expect.unreachable('nothing is lost'),
        })
      },
    })
  }

  /** Delays a message whose body is `name`, padded with spaces to `size`. */
  hold(delayMs: number, name: string, size = 0): void {
    const { slabs, arena, messages } = this.store.state
    const headers = [['x-delay', { type: 'l', value: delayMs }]] as const
    const props = encodeProperties({ headers, deliveryMode: 2 })
    const body = Buffer.from(name.padEnd(size))
    const bytes = Buffer.concat([Buffer.from([0, 1, 0x71]), props, body])
    if (!slabs.take(bytes.length)) throw new Error('no slab')
    const { slab, at } = slabs
    bytes.copy(arena.slab(slab), at)
    const words = new Int32Array(entryWords)
    words.set([slab, at, 3, 0, props.length, body.length, 0])
    const flags = EntryFlag.persistent | EntryFlag.headers
    const row = messages.add(words, 0, flags)
    slabs.close(slab)
    this.delayed.accept(words, 0, flags, row)
    messages.release(row)
  }

  /** The names of the messages that are due and in memory, which are let go. */
  takeDue(): string[] {
    const { delayed } = this
    const { messages, arena } = this.store.state
    const found: string[] = []
    for (let position = delayed.due(); position >= 0; position = delayed.due()) {
      const row = delayed.dueRow()
      const size = messages.bodySize[row] as number
      const at = (messages.at[row] as number) + messages.entrySize(row) - size
      const bytes = arena.slab(messages.slab[row] as number)
      found.push(bytes.toString('latin1', at, at + Math.min(size, 20)).trimEnd())
      delayed.take()
      delayed.end(row, position)
    }
    return found
  }

  /** Refuses the messages that are due and in memory. With `isCopied`, copies for one queue take their place. */
  refuseDue(isCopied: boolean): void {
    const { delayed } = this
    const words = new Int32Array(entryWords + extentsMax * extentWords)
    for (let position = delayed.due(); position >= 0; position = delayed.due()) {
      const row = delayed.dueRow()
      delayed.take()
      this.store.state.messages.writeEntry(row, words, 0)
      if (isCopied && delayed.keepCopy(row, words, 1)) delayed.end(row, position)
      else delayed.postpone(row, position, 0)
    }
  }

  /** As `takeDue`, for all that are due, also on disk. */
  drainDue(): string[] {
    const found: string[] = []
    for (let idle = 0; idle < 20; idle++) {
      if (found.length < found.push(...this.takeDue())) idle = 0
      this.store.commit()
    }
    return found
  }
}
