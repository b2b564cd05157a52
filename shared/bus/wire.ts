// The frequent records between gateways and shards, field by field. Rare requests are in
// control.ts. Each record is a few 32-bit words; the first one is length << 8 | type (see ring.ts).
//
// An *entry* is a message's bytes in a slab, one part behind the other:
// exchange and routing key, extra, props, body.
//   exchange and routing key   two shortstrs (length byte, then bytes), as on the 0-9-1 wire
//   extra  nothing, or: count byte, then that many shortstrs (from CC and BCC), then the native part
//          of a protocol that has one (message/native-part.ts)
//   props  property flags and property list of a 0-9-1 content header, whatever protocol published it
// Every record that carries an entry has the same seven words, at an offset that differs by record:
//   +0 slab  +1 offset  +2 size of exchange and routing key (what `deliver` copies to clients)
//   +3 extra size  +4 props size  +5 body size  +6 further extents
// followed by three words (slab, offset, size) per further extent of the body. The first extent
// holds exchange and key, extra keys and props whole, and what of the body fits behind them.

export const Record = {
  /** Gateway -> shard. [1] channel [2] flags [3..9] entry, extents */
  publish: 1,
  /** Gateway -> shard: no more publishes will refer to this slab. [1] slab */
  seal: 2,
  /** Gateway -> shard. [1] channel [2] delivery id [3] outcome [4] 1: all up to and with the id */
  settle: 3,
  /** Gateway -> shard: the socket has taken so many bytes of deliveries. [1] connection [2] bytes */
  credit: 4,
  /**
   * Gateway -> shard: a channel whose consumers share one prefetch limit may get so many messages from
   * this shard (tokens). [1] channel [2] count
   */
  grant: 5,
  /**
   * Shard -> gateway. [1] consumer [2] delivery id [3] flags [4..10] entry, extents, then for a
   * consumer that asked for positions: its message's place in the queue, low and high word
   */
  deliver: 6,
  /**
   * Shard -> gateway: the answer to `get`. [1] request id [2] delivery id [3] flags [4..10] entry
   * [last] how many messages are left that wait
   */
  got: 7,
  /**
   * Shard -> gateway: the next `count` publishes of the channel are confirmed. [1] channel [2] count
   * [3] 0 ack, 1 nack
   */
  confirm: 8,
  /**
   * Shard -> gateway. [1] channel [2] reply code [3] how many publishes of the channel that are to be
   * confirmed came before it (wrapping int32) [4..10] entry, extents
   */
  returned: 9,
  /** Shard -> gateway: there are messages for the channel, but it has given no token. [1] channel */
  want: 10,
  /** Shard -> gateway: gives tokens back, since there is no message for them. [1] channel [2] count */
  unused: 11,
  /**
   * Both ways: a rare request or event, as msgpack. [1] request id, 0 if no answer is wanted [2]
   * bytes in this part [3] 1 if more parts follow; then the bytes
   */
  control: 12,
  /** Both ways: the answer to a control record, in the same form. */
  reply: 13,
  /**
   * Shard -> shard: a message for queues of the other shard. [1] 1 if `forwarded` is to follow
   * [2] flags [3] when the message came (see stampOf) [4..10] entry, extents, then count and queue ids
   */
  forward: 14,
  /**
   * Shard -> shard: the next messages that were forwarded with a 1 are as safe as their queues
   * promise, or were refused. [1] count [2] 0 ack; for a nack 1, plus the id of the queue if known
   */
  forwarded: 15,
  /**
   * Gateway -> shard: a receiver of AMQP 1.0 gives credit, so many more messages may be delivered
   * to it. All terms are those of the standard. [1] consumer [2] delivery-count of the receiver
   * (serial number) [3] credit, at most 2^31 - 1 [4] LinkFlag bits
   */
  linkCredit: 16,
  /**
   * Shard -> gateway: how much credit a receiver of AMQP 1.0 has left, since it asked (drain or
   * echo). It comes behind the deliveries that it counts. [1] consumer [2] delivery-count of the
   * sender [3] credit left [4] messages that wait [5] LinkFlag.drain: what credit was left has been
   * used up. LinkFlag.active or inactive: see there
   */
  linkState: 17,
  /**
   * Gateway -> shard: entries for a stream, as the stream protocol has them. [1] channel [2] entries
   * [3] messages [4..10] entry, extents. The entry has no keys. Its props are nothing, or: bytes of
   * publishing ids u32, publishing ids u64 (for deduplication, one per entry, rising), then filter
   * values, u16 size and bytes each (empty: a message has none). Its body is the entries.
   */
  streamPublish: 18,
  /**
   * Shard -> gateway: a stream is committed so far (see WireStreamEnd). [1] stream [2..3] next
   * [4..5] last chunk [6..7] base [8..9] position; low word first
   */
  streamAdvanced: 19,
  /**
   * Shard -> gateway: as `confirm`, but the gateway may send it only when the shard's log has reached
   * the position (see CommitProgress). [4] position
   */
  confirmAt: 20,
  /**
   * Shard -> shard: has an exchange seen this message? [1] number of the question [2] exchange [3..9]
   * entry, without its body
   */
  ask: 21,
  /** Shard -> shard: the answer, and later maybe another. [1] number of the question [2] Judged */
  judged: 22,
  /**
   * Shard -> shard: the message that the exchange had not seen is safe, or refused. [1] number of the
   * question [2] FirstOutcome
   */
  firstEnded: 23,
  /** Gateway -> shard: the publishes that follow came at this time. [1] time (see stampOf) */
  arrived: 24,
  /** Gateway -> shard: so many publishers' messages were confirmed lately. [1] after so many microseconds [2] count */
  confirmTimes: 25,
} as const

/** What has become of the first message with an id. */
export const FirstOutcome = {
  safe: 0,
  refused: 1,
  /**
   * Its queues have it, but its sender may still be refused. Duplicates that wait find that out by
   * themselves, and the id is forgotten.
   */
  unsure: 2,
} as const

/** The answers about a message that one shard gives to another in `Record.judged`. */
export const Judged = {
  /**
   * The message may pass, and its outcome need not be reported: it has no id, or the exchange was
   * deleted.
   */
  passes: 0,
  /** The message may pass. It is the first with its id, so its outcome must be reported. */
  first: 1,
  /** The message is a duplicate of one that is safe. */
  duplicate: 2,
  /**
   * The message is a duplicate of one that is still being dispatched. One of the next two answers
   * follows when the outcome of that one is known.
   */
  openDuplicate: 3,
  firstIsSafe: 4,
  firstIsRefused: 5,
} as const

/** Flags of linkCredit and linkState. */
export const LinkFlag = {
  /** Credit for which there is no message now is used up. */
  drain: 1,
  /** The receiver wants to know how its link stands: a linkState follows. */
  echo: 2,
  /** In a linkState that nobody has asked for: the receiver of a quorum queue is served from now on. */
  active: 4,
  /** The same: it waits behind the single active consumer. */
  inactive: 8,
} as const

/** Flags of publish, deliver, got and forward. */
export const EntryFlag = {
  mandatory: 1,
  persistent: 2,
  /** The channel is in confirm mode: this publish must be answered. */
  confirm: 4,
  redelivered: 8,
  /** The message is part of an open transaction, and goes to no queue before the commit. */
  transactional: 16,
  /** The props contain a header table. */
  headers: 32,
  /** In `got`: the queue was empty, so there is no entry. */
  empty: 64,
  /**
   * In messages that are kept, forwarded or delivered: the broker has written the header x-death, not a client. It
   * is the same bit as `empty`, which such messages do not need.
   */
  died: 64,
  /** In `deliver` and `got`: the delivery needs no acknowledgement, and has no delivery id. */
  settled: 128,
  /** The props contain an expiration. */
  expiration: 256,
  /** In `publish`: if the message is refused, the channel stays open (event publishRefused). */
  lenient: 512,
  /**
   * In `publish`: the message goes only to durable queues of this shard. It is published again after a
   * crash, and all others had it before.
   */
  here: 1024,
  /** In `publish`, in a cluster: the message must not be sent to the next leader again, since it could arrive twice. */
  once: 2048,
  /** Within and between shards: an operator moves the message, so it is never dropped as a duplicate. */
  moved: 4096,
  /**
   * Within and between shards: the queue that the message comes from keeps it if it is refused. So
   * `reject-publish-dlx` must not dead-letter it, or each attempt would leave one more copy.
   */
  staysIfRefused: 8192,
  /** In `publish` and `forward`: the props contain the priority 0, which a quorum queue tells from none. */
  zeroPriority: 0x100_0000,
  /** In `publish` and `forward`: the props contain the header `x-opt-delivery-time`. */
  deliveryTime: 0x200_0000,
} as const

/**
 * The native part of an entry has what a protocol says about a message beyond the properties of
 * 0-9-1. It begins with one of these as a byte; the bytes behind it are read by gateways of that
 * protocol only.
 */
export const EntryForm = {
  amqp10: 1,
  mqtt: 2,
} as const

/** In the flags of publish and forward, bits 16-23 are the message's priority; 0 if it has none. */
export const priorityShift = 16

/** The flags of a publish that tell a priority; -1 stands for none. */
export function priorityFlagsOf(priority: number): number {
  if (priority < 0) return 0
  return priority === 0 ? EntryFlag.zeroPriority : priority << priorityShift
}

/** The priority in flags of a publish. */
export function priorityOf(flags: number): number {
  return (flags >>> priorityShift) & 255
}

/**
 * Quorum queues count how often a message was delivered in vain, and say so in the flags of deliver and
 * got: bits 12-21 are the deliveries that failed, bits 22-31 all that came back. Counts stop at 1023. Classic
 * queues tell the former, and only to receivers of AMQP 1.0.
 */
export const failedShift = 12
export const acquiredShift = 22
export const deliveredCountMax = 1023

/** What becomes of a delivery that is settled. */
export const Outcome = {
  /** The consumer is done with the message, and it is forgotten. */
  complete: 0,
  /** It goes back to its place in the queue, through no fault of its own: it was only looked at, say. */
  requeue: 1,
  /** It goes to the dead-letter exchange, if there is one. */
  discard: 2,
  /** As requeue, and the delivery counts as a failed one. */
  requeueFailed: 3,
  /** As requeue, because a consumer hands it back: by a nack, or by `released` in AMQP 1.0. */
  handBack: 4,
} as const

/** Whether the message goes back to its queue. */
export function isRequeue(outcome: number): boolean {
  return outcome !== Outcome.complete && outcome !== Outcome.discard
}

export const publishEntryAt = 3
export const deliverEntryAt = 4
export const streamPublishEntryAt = 4
export const forwardEntryAt = 4
export const askEntryAt = 3
export const entryWords = 7
export const extentWords = 3
/** Further extents that the largest message (512 MiB in 2 MiB slabs) can have, and a few spare. */
export const extentsMax = 260
export const publishWords: number = publishEntryAt + entryWords
export const deliverWords: number = deliverEntryAt + entryWords
export const settleWords = 5
export const linkCreditWords = 5
export const confirmWords = 4
export const confirmAtWords = 5
export const controlHeaderWords = 4

/**
 * How much a delivery takes of the connection's window (see connectionWindow). The shard takes it away
 * and the gateway gives it back, so both count in this way.
 */
export function deliveryCost(
  exchangeAndKeySize: number,
  propsSize: number,
  bodySize: number,
): number {
  // 64: frame headers, consumer tag and delivery tag, roughly.
  return 64 + exchangeAndKeySize + propsSize + bodySize
}

/**
 * The window: how many bytes a shard sends for a connection before its socket has taken some. This is
 * enough to keep a socket busy for 4 ms at 250 MB/s, the time that a thread may have to wait for its
 * processor. And it bounds what 10,000 clients cost that have stopped reading.
 */
export const connectionWindow: number = 1024 * 1024
