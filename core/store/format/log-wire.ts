// The records that a shard and its log thread exchange in rings, as Int32 words (see
// shared/bus/ring.ts). In the comments, [1] is the second word of a record; the first has its type
// and length. The types below `enqueue` are ops of wal-format.ts and go to disk as they are.

export const LogRecord = {
  settle: 3,
  settleBits: 4,
  queueDeleted: 5,
  segment: 7,
  segmentDropped: 8,
  delivered: 9,
  mark: 10,
  annotate: 12,
  tracking: 13,
  /** [1] flags [2] queue [3..4] position [5..11] entry, extents (see shared/bus/wire.ts) */
  enqueue: 16,
  /**
   * The message of the enqueue record before it goes to another queue too. [1] queue [2..3]
   * position
   */
  target: 17,
  /**
   * Recovery is done: start to write. [1] file [2..3] sequence [4] generation [5..6] first sequence
   */
  open: 18,
  /** What follows belongs to a new generation. [1] generation */
  roll: 19,
  /**
   * The checkpoint after generation [1] is complete: this generation and older ones may be retired.
   */
  retire: 20,
  /** The records between these two go into one block if they fit (see `Log.beginAtomic`). */
  beginAtomic: 21,
  endAtomic: 22,
  /** As `enqueue`, with two more words at the end: when the message expires (see wal-format.ts). */
  enqueueTimed: 24,
  /** As `target`. [4..5] when the message expires */
  targetTimed: 25,
} as const

/** Further records of that ring, about streams. `stream` is the id of a stream's queue. */
export const StreamRecord = {
  /** [1] stream [2] flags [3..9] entry, extents */
  entry: 32,
  /**
   * [1] stream [2] body bytes left out [3] entries [4] messages [5] writer (see StreamLog.appendBatch)
   * [6..7] sequence [8..14] entry (see Record.streamPublish)
   */
  batch: 33,
  /** The stream was opened, or has new settings. [1] stream, then `streamSettingWords` words */
  open: 34,
  /** [1] stream [2] number of the writer [3] bytes of its reference, and these */
  writer: 35,
  /** [1] stream [2..3] offset [4] bytes of the name, and these */
  offset: 36,
  /** [1] stream */
  deleted: 37,
  /** [1] stream [2] bytes of the name, and these */
  offsetRemoved: 38,
  /** [1] stream [2..3] last publishing id [4] bytes of the reference, and these */
  sequence: 39,
} as const

/**
 * Words of a stream's settings: limit in bytes (2 words, both -1 if there is none), age limit in ms
 * (2, likewise), size of segments (2), size of filters (1), initial offset (2).
 */
export const streamSettingWords = 9
export const streamEntryAt = 3
export const streamBatchEntryAt = 8

/** Log thread -> shard, in a ring of its own. */
export const StreamReply = {
  /**
   * Synced up to here. [1] stream [2..3] next [4..5] last chunk [6..7] segment [8..9] position
   * [10..11] first [12..13] bytes of all segments
   */
  advanced: 1,
} as const

export const streamAdvancedWords = 14
/** Words of that ring: room for some 1100 streams that advance in one commit. */
export const streamReplyRingWords: number = 16 * 1024

/**
 * Requests of the shard to its log thread, in a second ring. They are answered even while the disk
 * refuses to write the log.
 */
export const LogRequest = {
  /**
   * [1] request [2] generation [3] number of the segment [4..5] offset [6] slab [7] at [8] bytes
   */
  read: 1,
  /**
   * The segment is not needed any more. [1] generation [2] number [3] a SegmentDrop
   */
  drop: 2,
  /**
   * Little in the segment is alive: it may be rewritten without the rest. [1] generation [2] number
   */
  compact: 3,
  /** [1..] a copy of a StreamRecord `open` or `deleted`, which is behind a commit that fails */
  streamRecord: 4,
} as const

export const SegmentDrop = {
  remove: 0,
  /** It is damaged, so it is kept in another folder. */
  aside: 1,
  /** The log still says that it is needed, so a mark takes its place (see early-removals.ts). */
  early: 2,
  /** The log no longer needs a segment that was removed early, so its mark can go too. */
  withMark: 3,
} as const

/** Log thread -> shard. */
export const LogReply = {
  /** [1] request [2] bytes read, or a ReadFailure */
  read: 1,
  /** A segment was made. [1] generation [2] number [3..4] bytes */
  segment: 2,
  /** What the segment announced last holds of one queue: a run op of wal-format.ts. */
  run: 3,
  /** Generations up to [1] are retired: what is still needed of them is in segments. */
  retired: 4,
  /**
   * The segments and runs that follow, until `compacted`, replace this segment. [1] generation [2]
   * number
   */
  compacting: 5,
  /** [1] 1: replaced, 0: this has failed, and the old segment stays */
  compacted: 6,
} as const

export const readRequestWords = 9
/**
 * Why a read has failed, in place of the number of bytes: the disk refused it, or the file is
 * missing.
 */
export const ReadFailure = { refused: -1, missing: -2 } as const

export const dropRequestWords = 4
export const compactRequestWords = 3
export const readReplyWords = 3
export const segmentReplyWords = 5
export const retiredReplyWords = 2
export const compactingReplyWords = 3
export const compactedReplyWords = 2

/** Words of the rings of requests and replies. */
export const requestRingWords: number = 16 * 1024

export const enqueueEntryAt = 5
export const targetRecordWords = 4
export const expiryWords = 2
export const openWords = 7
export const rollWords = 2
export const retireWords = 2

/**
 * Words of the ring to a log thread: 1 MiB, what 20 000 small messages need while a sync takes 20
 * ms.
 */
export const logRingWords: number = 256 * 1024

/** A batch names its publisher by the number of one of the last so many `writer` records of its stream. */
export const streamWritersMax = 1024
