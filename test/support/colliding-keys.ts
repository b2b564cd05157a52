// Keys that have the same hash, as a client who has read our code can make them.

/**
 * 2 to the power of `blocks` keys that a hash cannot tell apart if it begins with `start`, and `advance` takes it
 * over a block of eight letters. For each block, two texts are searched that lead to the same state.
 */
export function collidingKeys(
  blocks: number,
  start: number,
  advance: (hash: number, block: Buffer) => number,
): string[] {
  let keys = ['']
  let hash = start
  const block = Buffer.alloc(8)
  const spell = (number: number): Buffer => {
    const bits = Math.imul(number, 0x2545f491)
    for (let i = 0; i < 8; i++) block[i] = 0x61 + ((bits >>> (4 * i)) & 15)
    return block
  }
  while (keys.length < 2 ** blocks) {
    const seen = new Map<number, number>()
    let next = advance(hash, spell(0)) | 0
    while (!seen.has(next)) next = advance(hash, spell(seen.set(next, seen.size).size)) | 0
    const pair = [seen.get(next) as number, seen.size].map((number) => spell(number).toString())
    keys = keys.flatMap((key) => pair.map((text) => key + text))
    hash = next
  }
  return keys
}
