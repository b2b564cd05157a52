// What the API tells of a migration.

export interface Client {
  readonly name: string
  readonly user: string
  readonly host: string
  readonly protocol: string
  readonly vhost: string
}

export interface Clients {
  readonly count: number
  readonly items: readonly Client[]
}

export interface Counts {
  readonly vhost: string
  readonly fetched: number
  readonly sent: number
  readonly there: number | null
  readonly here: number
  readonly waiting: number
}

export interface Migration {
  readonly phase: string
  readonly description: string
  readonly next_step: string
  readonly from: string
  readonly product: string
  readonly started_at: number
  readonly ended_at?: number
  readonly abandoned: boolean
  readonly counts: readonly Counts[]
  readonly waits_for: readonly string[]
  readonly problems: readonly string[]
  /** Null: the old broker does not answer. */
  readonly clients_there?: Clients | null
  readonly clients_here?: Clients
}

export interface PlannedVhost {
  readonly vhost: string
  readonly users: number
  readonly queues: number
  readonly messages: number
  readonly bytes: number
  readonly also: readonly string[]
}

export interface Plan {
  readonly from: string
  readonly product: string
  readonly vhosts: readonly PlannedVhost[]
  readonly estimate: string
  readonly clients: Readonly<Record<string, number>>
  readonly differences: readonly string[]
  readonly cannot_move: readonly string[]
  readonly obstacles: readonly string[]
}
