// The offsets that consumers have stored in a stream. Any reader may make up names, so their number is limited.

import { forgetOutdatedOffsets } from '../log/stream-log.ts'

export class StoredOffsets {
  readonly byName: Map<string, number> = new Map()
  private readonly namesMax: number
  /** The first offset of the stream when outdated offsets were last removed. */
  private sweptAt = 0

  constructor(namesMax: number) {
    this.namesMax = namesMax
  }

  /**
   * Whether an offset can be stored under `name`. If there is no room, offsets before `first` give way, whose
   * messages are deleted. No other consumer loses its place to a new one.
   */
  makeRoom(name: string, first: number): boolean {
    const { byName, namesMax } = this
    if (byName.size < namesMax || byName.has(name)) return true
    if (this.sweptAt !== first) forgetOutdatedOffsets(byName, first)
    this.sweptAt = first
    return byName.size < namesMax
  }
}
