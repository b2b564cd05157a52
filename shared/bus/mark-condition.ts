// Ties the deletion of a queue to what an operator has seen of it (core/shard/state/queue-marks.ts).

export interface MarkCondition {
  readonly mark: string
  /** Whether messages that have come after the mark may be lost too. If not, they stop the deletion. */
  readonly withLater: boolean
}
