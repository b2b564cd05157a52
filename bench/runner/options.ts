/** Command line of `npm run bench`. */

import { parseArgs } from 'node:util'

export type RunnerOptions = {
  /** Parts of scenario names; empty: those of the page. */
  readonly only: readonly string[]
  readonly quick: boolean
  readonly rounds: number
  readonly seconds: number
  readonly warmup: number
  readonly peer: PeerChoice
  /** Settings for Warren, as arguments of `warren start`. */
  readonly warrenArgs: readonly string[]
  /** A Warren that runs already (under a profiler, say), instead of starting one. */
  readonly attach: Address | undefined
  /** Folder for the page and its chart; undefined: print only. */
  readonly out: string | undefined
  readonly list: boolean
}

export type Address = { readonly host: string; readonly port: number }

/** `auto` takes those of LavinMQ and RabbitMQ that are installed. */
export type PeerChoice =
  | { readonly kind: 'auto' | 'none' | 'lavinmq' | 'rabbitmq' }
  | ({ readonly kind: 'attach' } & Address)
  | { readonly kind: 'self'; readonly args: readonly string[] }
  | { readonly kind: 'build'; readonly folder: string }

export const runnerHelp = `npm run bench -- [options]

Without --only, it measures what docs/reference/benchmarks.md shows, and writes that page.

  --only PATTERN     scenarios whose name matches this regular expression; may be given many times
  --list             names and titles of all scenarios
  --quick            a smoke run: each scenario for a moment, no peer unless one is named
  --rounds N         times each broker runs each scenario, in turns (3)
  --seconds S        measured time of a run (1.5), after --warmup S (1)
  --peer HOST:PORT   a running AMQP broker with guest/guest as the peer
  --peer lavinmq     only LavinMQ, from the PATH or WARREN_BENCH_LAVINMQ
  --peer rabbitmq    only RabbitMQ, from the PATH or WARREN_BENCH_RABBITMQ_ROOT (see bench/peers/rabbitmq.ts)
  --peer none        Warren alone
  --against-self=ARGS  a second Warren with these arguments as the peer, e.g. "--set shards=3"
  --against-build DIR  the Warren that was built in another checkout as the peer, in every protocol;
                     WARREN_BENCH_OTHER_NODE may name another program node for it
  --warren=ARGS      arguments for the Warren under test
  --attach HOST:PORT use a Warren that runs already (under a profiler, say)
  --out DIR          where the page and its chart go (docs/reference/, after a full run)
  --no-out           write no files

Without --peer the runner starts those of LavinMQ and RabbitMQ that it finds.
`

/** Reads the command line; throws with a readable message. `defaultOut` is used by full runs. */
export function parseRunnerOptions(args: readonly string[], defaultOut: string): RunnerOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', multiple: true },
      list: { type: 'boolean' },
      quick: { type: 'boolean' },
      rounds: { type: 'string' },
      seconds: { type: 'string' },
      warmup: { type: 'string' },
      peer: { type: 'string' },
      'against-self': { type: 'string' },
      'against-build': { type: 'string' },
      warren: { type: 'string' },
      attach: { type: 'string' },
      out: { type: 'string' },
      'no-out': { type: 'boolean' },
    },
  })
  const quick = values.quick === true
  const only = values.only ?? []
  const peer = peerOf(values, quick)
  const complete = !quick && only.length === 0 && peer.kind === 'auto' && values['no-out'] !== true
  return {
    only,
    quick,
    rounds: positive('rounds', values.rounds, quick ? 1 : 3),
    seconds: positive('seconds', values.seconds, quick ? 0.25 : 1.5),
    warmup: positive('warmup', values.warmup, quick ? 0.1 : 1),
    peer,
    warrenArgs: words(values.warren ?? ''),
    attach: values.attach === undefined ? undefined : addressOf('attach', values.attach),
    out: values.out ?? (complete ? defaultOut : undefined),
    list: values.list === true,
  }
}

function peerOf(
  values: {
    readonly peer?: string
    readonly 'against-self'?: string
    readonly 'against-build'?: string
  },
  quick: boolean,
): PeerChoice {
  const { peer, 'against-self': self, 'against-build': build } = values
  if ([peer, self, build].filter((value) => value !== undefined).length > 1)
    throw new Error('--peer, --against-self and --against-build exclude each other')
  if (build !== undefined) return { kind: 'build', folder: build }
  if (self !== undefined) return { kind: 'self', args: words(self) }
  if (peer === undefined) return { kind: quick ? 'none' : 'auto' }
  if (peer === 'none' || peer === 'auto' || peer === 'lavinmq' || peer === 'rabbitmq')
    return { kind: peer }
  return { kind: 'attach', ...addressOf('peer', peer) }
}

function addressOf(name: string, text: string): Address {
  const parts = /^(.+):(\d+)$/.exec(text)
  if (parts === null) throw new Error(`--${name} wants HOST:PORT, not '${text}'`)
  return { host: parts[1] ?? '', port: Number(parts[2]) }
}

function positive(name: string, text: string | undefined, fallback: number): number {
  const value = text === undefined ? fallback : Number(text)
  if (!(value > 0)) throw new Error(`--${name} wants a number above 0, not '${text}'`)
  return value
}

function words(text: string): string[] {
  return text.split(/\s+/).filter((word) => word !== '')
}
