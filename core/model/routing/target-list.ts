// The list of targets that an exchange has found for a message. It is used again for each message. An
// array whose `length` is set to 0 gives its memory back and has to grow again, so this list keeps a count
// instead.

import type { RouteTarget } from '../../../shared/topology/records.ts'

export class TargetList {
  /** Only the first `count` items are valid. The others are left from earlier messages. */
  readonly items: RouteTarget[] = []
  count = 0

  push(target: RouteTarget): void {
    this.items[this.count++] = target
  }

  clear(): void {
    this.count = 0
  }
}
