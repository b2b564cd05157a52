// Short digests of queues with their bindings. They tell the registry what a shard on another node has already, so
// that a new link between them need not carry all that is declared.

import { hash } from 'node:crypto'
import type { QueueRecord } from './records.ts'
import type { Topology } from './topology.ts'

/** These are 132 bits in Base64. Clients choose the bindings, so they must not be able to forge a digest. */
const digestLength = 22
/** All bindings of a queue together may be too long for a string. */
const bindingsPerHash = 250

/** The registry needs the same digests for each of its links. */
const latest = new WeakMap<Topology, { version: number; ids: Map<string, number> }>()

export function queueDigests(topology: Topology): string[] {
  return Array.from(topology.queuesById.values(), digestOf)
}

/** The ids of the queues that have one of these digests. */
export function queuesWithDigests(topology: Topology, digests: readonly string[]): number[] {
  if (digests.length === 0) return []
  const ids = idsByDigest(topology)
  return digests.flatMap((digest) => ids.get(digest) ?? [])
}

function idsByDigest(topology: Topology): Map<string, number> {
  const { queuesById, version } = topology
  const last = latest.get(topology)
  if (last?.version === version) return last.ids
  const ids = new Map(Array.from(queuesById.values(), (queue) => [digestOf(queue), queue.id]))
  latest.set(topology, { version, ids })
  return ids
}

/** An id stands for its declaration, since it is never used again. A restart changes the order of bindings. */
function digestOf({ id, inbound }: QueueRecord): string {
  const bindings = Array.from(inbound, ({ source, identity }) => `${source.id} ${identity}`).sort()
  let digest = `${id}`
  for (let at = 0; at < bindings.length; at += bindingsPerHash)
    digest = hash(
      'sha256',
      digest + JSON.stringify(bindings.slice(at, at + bindingsPerHash)),
      'base64',
    )
  return digest.slice(0, digestLength)
}
