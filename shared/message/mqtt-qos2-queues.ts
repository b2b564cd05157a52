// The queues that an MQTT session has on each shard for QoS 2, and the packet ids of their messages. Both depend on
// the number of shards, so core has to know them when it changes that (core/store/reshard/mqtt-sessions.ts).

import { placeQueue } from '../placement.ts'

/** This many ids, from 1 on, are for messages of the session's own queue. */
export const idsOfOwnQueue = 49_152
/**
 * The next ones are for messages that shared subscriptions have given to the session. Each shard
 * has a queue for these, and an equal part of the ids.
 */
export const idsOfGivenQueues = 8192
/** How many names are tried until every shard has a queue. */
const suffixMax = 100_000

/**
 * The first of the queues that remember the QoS 2 messages which a client has published and not
 * released.
 */
export function receivedQueue(session: string): string {
  return `mqtt-subscription-${session}qos2`
}

/** The names of all these queues, by the shard that each is on. */
export function receivedQueues(vhost: string, session: string, shards: number): string[] {
  return namesByShard(vhost, receivedQueue(session), shards)
}

/**
 * The names of the queues for messages that shared subscriptions have given to a session, by the
 * shard that each is on.
 */
export function givenQueues(vhost: string, session: string, shards: number): string[] {
  return namesByShard(vhost, `mqtt-subscription-${session}given`, shards)
}

/** The name `first`, and others like it: one for each shard. */
function namesByShard(vhost: string, first: string, shards: number): string[] {
  const names: string[] = new Array<string>(shards).fill('')
  names[placeQueue(vhost, first, shards)] = first
  let left = shards - 1
  for (let i = 1; left > 0 && i < suffixMax; i++) {
    const name = `${first}-${i}`
    const shard = placeQueue(vhost, name, shards)
    if (names[shard] !== '') continue
    names[shard] = name
    left--
  }
  return names
}

/**
 * The packet id of a message by its position in a queue (from 1 on). `givenShard` is -1 for the
 * session's own queue, else the shard whose queue of given messages it is.
 */
export function idOfPosition(position: number, givenShard: number, shards: number): number {
  if (givenShard < 0) return ((position - 1) % idsOfOwnQueue) + 1
  const each = Math.floor(idsOfGivenQueues / shards)
  return idsOfOwnQueue + givenShard * each + ((position - 1) % each) + 1
}

/** The queue that a packet id belongs to, as `givenShard` of `idOfPosition`. */
export function givenShardOf(packetId: number, shards: number): number {
  if (packetId <= idsOfOwnQueue) return -1
  return Math.floor((packetId - idsOfOwnQueue - 1) / Math.floor(idsOfGivenQueues / shards))
}
