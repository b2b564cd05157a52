// Which shard owns a queue. It follows from the queue's name, so gateways and shards agree without
// asking; bus/queue-places.ts has the exception. The hash must stay as it is: messages on disk lie in
// the folder of the shard that it gave.

/** The shard where everything is declared. */
export const registryShard = 0
/** Its group in a cluster (see groupOfShard). */
export const registryGroup = 0

const FNV_OFFSET = 0x811c9dc5
const FNV_PRIME = 0x01000193

/**
 * The FNV-1a hash (32 bits, unsigned) of the UTF-8 bytes of `text`. To go on after other text, give
 * its hash.
 */
export function hashText(text: string, hash: number = FNV_OFFSET): number {
  let h = hash
  for (let i = 0; i < text.length; i++) {
    const c = text.codePointAt(i) as number
    if (c < 0x80) {
      h = Math.imul(h ^ c, FNV_PRIME)
    } else if (c < 0x800) {
      h = Math.imul(h ^ (0xc0 | (c >> 6)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | (c & 0x3f)), FNV_PRIME)
    } else if (c < 0x10000) {
      h = Math.imul(h ^ (0xe0 | (c >> 12)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | ((c >> 6) & 0x3f)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | (c & 0x3f)), FNV_PRIME)
    } else {
      i++ // the low half of the surrogate pair
      h = Math.imul(h ^ (0xf0 | (c >> 18)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | ((c >> 12) & 0x3f)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | ((c >> 6) & 0x3f)), FNV_PRIME)
      h = Math.imul(h ^ (0x80 | (c & 0x3f)), FNV_PRIME)
    }
  }
  return h >>> 0
}

/** The same hash of `bytes[start, end)`: for the UTF-8 bytes of a text, what `hashText` gives. */
export function hashBytes(
  bytes: Uint8Array,
  start: number,
  end: number,
  hash: number = FNV_OFFSET,
): number {
  let h = hash
  for (let i = start; i < end; i++) h = Math.imul(h ^ (bytes[i] as number), FNV_PRIME)
  return h >>> 0
}

/** Mixes the bits of a hash, so that `% n` spreads names evenly even if they are nearly the same. */
export function mixHash(hash: number): number {
  let h = hash
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}

/** The shard, 0 to `shards` - 1, that owns queue `name` of `vhost`. */
export function placeQueue(vhost: string, name: string, shards: number): number {
  if (shards === 1) return 0
  // This step hashes a zero byte between the two names, so that 'a' and 'bc' differ from 'ab' and 'c'.
  const afterVhost = Math.imul(hashText(vhost), FNV_PRIME)
  return mixHash(hashText(name, afterVhost)) % shards
}

/** In a cluster, the shards of a group have one leader and one replication log. */
export function groupOfShard(shard: number, groups: number): number {
  return shard % groups
}

export function shardsOfGroup(group: number, groups: number, shards: number): number[] {
  const all = Array.from({ length: shards }, (_, shard) => shard)
  return all.filter((shard) => groupOfShard(shard, groups) === group)
}
