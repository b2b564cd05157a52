// What JetStream says of a stream, and what follows from it for its servers.

export interface StreamInfo {
  readonly config?: { readonly num_replicas: number; readonly placement?: Placement }
  readonly state?: { readonly bytes: number; readonly first_seq: number }
  readonly cluster?: {
    readonly leader?: string
    readonly replicas?: readonly ReplicaInfo[]
    /** It is there while the stream moves or changes its size. */
    readonly desired?: { readonly replicas?: readonly Pick<ReplicaInfo, 'name' | 'offline'>[] }
  }
}

export interface Placement {
  readonly tags: readonly string[]
}

interface ReplicaInfo {
  readonly name: string
  /** Nanoseconds since the leader has heard from it; 0 if it never has. */
  readonly active: number
  readonly current?: boolean
  readonly lag?: number
  readonly offline?: boolean
}

/** `silent`: the stream has no leader that hears the server. */
export type ServerState = 'current' | 'behind' | 'silent'

const silentMs = 3000

export function serversOf({ cluster }: StreamInfo): string[] {
  return [
    ...(cluster?.leader ? [cluster.leader] : []),
    ...(cluster?.replicas ?? []).map(({ name }) => name),
  ]
}

/** The server is known to run for `upMs`. What was heard before may be from an earlier process. */
export function stateIn({ cluster }: StreamInfo, server: string, upMs: number): ServerState {
  if (cluster?.leader === server) return 'current'
  const { active = 0, lag = 0 } = cluster?.replicas?.find(({ name }) => name === server) ?? {}
  if (!cluster?.leader || active === 0 || active / 1e6 > Math.min(silentMs, upMs)) return 'silent'
  // Under load, a healthy replica is a few records behind most of the time.
  return lag < 100 ? 'current' : 'behind'
}

/** A server that is catching up misses that it was handed the lead, and the stream then waits for an election. */
export function canTakeLead({ cluster }: StreamInfo, server: string): boolean {
  const replica = cluster?.replicas?.find(({ name }) => name === server)
  return replica?.current === true && replica.active / 1e6 < silentMs
}

export function worstState(states: readonly ServerState[]): ServerState {
  return (['silent', 'behind'] as const).find((state) => states.includes(state)) ?? 'current'
}
