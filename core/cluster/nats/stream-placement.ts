// Puts the streams of a feed on chosen nats-servers. JetStream does the move itself: it adds a replica, lets it catch
// up, and only then removes another. It takes no list of servers, so all others are excluded by their tags.

import { isDeepStrictEqual } from 'node:util'
import { clusterSize } from '../../../shared/cluster.ts'
import { registryGroup } from '../../../shared/placement.ts'
import type { ListedNode } from '../rules/member-list.ts'
import type { NatsRequests } from './nats-requests.ts'
import { jsonOf } from './nats-requests.ts'
import type { Placement, StreamInfo } from './server-state.ts'
import { serversOf } from './server-state.ts'

const adminMs = 1000

export function feedName(group: number): string {
  return group === registryGroup ? 'warren' : `warren-${group}`
}

export function streamNames(feed: string): string[] {
  return ['a', 'b'].map((letter) => `${feed}-${letter}`)
}

/** `number` is that of the server's node. */
export function serverTag(number: number): string {
  return `node:${number}`
}

export async function streamInfo(requests: NatsRequests, stream: string): Promise<StreamInfo> {
  const answer = await requests.send(`$JS.API.STREAM.INFO.${stream}`, '', { ms: adminMs })
  return answer === undefined ? {} : jsonOf(answer)
}

/** Returns the reason if that did not work. */
export function createStream(
  requests: NatsRequests,
  stream: string,
  numbers: readonly number[],
): Promise<string | undefined> {
  return ask(requests, 'CREATE', stream, configOf(stream, numbers.length, onlyOn(numbers)))
}

/** Takes a step towards one replica on each of `servers`. Returns what is missing, if anything. */
export async function placeFeed(
  requests: NatsRequests,
  feed: string,
  servers: readonly ListedNode[],
): Promise<string | undefined> {
  // With two servers, the third replica is left open for the next node that joins.
  if (servers.length < clusterSize.min) return undefined
  // One stream moves at a time, so that the other takes appends while its leader changes.
  for (const stream of streamNames(feed)) {
    const missing = await placeStream(requests, stream, servers)
    if (missing !== undefined) return missing
  }
  return undefined
}

async function placeStream(
  requests: NatsRequests,
  stream: string,
  servers: readonly ListedNode[],
): Promise<string | undefined> {
  const info = await streamInfo(requests, stream)
  const { config, cluster } = info
  if (config === undefined || !cluster?.leader) return 'a stream has no leader'
  const names = serversOf(info)
  const state = `a stream is on ${names.join(', ')}`
  const wanted = new Set(servers.map(({ name }) => name))
  if (cluster.desired !== undefined) {
    // A move to a server that has died would never end.
    const isInVain = cluster.desired.replicas?.some(
      ({ name, offline }) => offline && !wanted.has(name),
    )
    return (isInVain ? await ask(requests, 'CANCEL_MOVE', stream) : undefined) ?? state
  }
  const isSized = config.num_replicas === wanted.size
  if (isSized && isDeepStrictEqual(new Set(names), wanted)) return undefined
  // JetStream moves a stream when it gets another placement, and refuses that together with another size.
  const placement = onlyOn(servers.map(({ number }) => number))
  const moves = isSized && !isDeepStrictEqual(config.placement, placement)
  const next = configOf(stream, wanted.size, moves ? placement : undefined)
  return (await ask(requests, 'UPDATE', stream, next)) ?? state
}

function onlyOn(numbers: readonly number[]): Placement {
  const all = Array.from({ length: clusterSize.max }, (_, index) => index + 1)
  return {
    tags: all.filter((each) => !numbers.includes(each)).map((each) => `!${serverTag(each)}`),
  }
}

function configOf(name: string, replicas: number, placement: Placement | undefined): object {
  return {
    name,
    subjects: [name],
    storage: 'file',
    retention: 'limits',
    discard: 'new',
    num_replicas: replicas,
    placement,
    allow_direct: true,
  }
}

async function ask(
  requests: NatsRequests,
  verb: 'CREATE' | 'UPDATE' | 'CANCEL_MOVE',
  stream: string,
  body?: object,
): Promise<string | undefined> {
  const text = body === undefined ? '' : JSON.stringify(body)
  const answer = await requests.send(`$JS.API.STREAM.${verb}.${stream}`, text, { ms: adminMs })
  if (answer === undefined) return 'the nats-servers have no leader'
  return jsonOf<{ error?: { description?: string } }>(answer).error?.description
}
