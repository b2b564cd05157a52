// How the sender of a message learns whether it is safe.

/** Gets the answers of targets that could not tell at once whether a message is safe. */
export interface AnswerListener {
  /**
   * One more target has the message safe, or refuses it. `sequence` is what `Receipt.placed` has
   * returned for the message.
   */
  answered(sequence: number, refused: boolean): void
  /** Names a target that has refused the message: after `Receipt.placed`, or before `answered`. */
  refusedBy?(sequence: number, target: number): void
}

/**
 * A sender that has to know when a message is safe, or that it was refused, gives this along with
 * it.
 */
export interface Receipt extends AnswerListener {
  /**
   * The targets on this shard have taken the message, or one has refused it. It is safe here once
   * the shard's log is committed up to `position`. As many `answers` of other targets will follow,
   * each with the number that this returns. `isFirm`: see ConfirmTracker.
   */
  placed(answers: number, position: number, refused: boolean, isFirm: boolean): number
  /**
   * Returns who gets the answers of these targets (ids), for a sender that must know which of them
   * has answered.
   */
  partFor?(targets: readonly number[]): AnswerListener
}
