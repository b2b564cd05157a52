// The frames of all five protocols, with the shard and its files behind them.

import type { FuzzTarget } from '../input.ts'
import { Player } from '../player.ts'
import { seeds, variedSeeds } from '../seeds.ts'

export const protocols: FuzzTarget = {
  seeds,
  start: () => Player.create(),
  *variants() {
    yield* variedSeeds('fields')
    yield* variedSeeds('bytes')
  },
}
