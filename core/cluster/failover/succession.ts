// What a leader tells each gateway about itself and about the leader before it.
//
// A leader frees the MQTT client ids of a gateway whose link it has lost, and only that leader knows which of them have
// been used since (core/shard/requests/recent-client-ids.ts). The gateway cannot tell such a loss from the leader's death.
// So each leader counts its lost links in a replicated file, and the next one passes the counts on.

export interface Succession {
  readonly epoch: number
  /** The epoch of the last leader before it that has committed anything. */
  readonly previous: number
  readonly stoppedCleanly: boolean
  /** How many links of this gateway the leader has lost so far, and how many the previous one has. */
  readonly lostLinks: { readonly own: number; readonly previous: number }
}

/** Whether a gateway that had all its client ids on the link `last` may have lost any without the leader `next` knowing. */
export function areClientIdsInDoubt(last: Succession, next: Succession): boolean {
  if (next.previous !== last.epoch) return next.previous > last.epoch
  return next.lostLinks.previous > last.lostLinks.own
}

export interface LostLinksFile {
  /** The text is empty if there is no file. */
  read(): string
  /** Replaces the start of the file. That is committed before all that the shards write later. */
  overwrite(text: string): void
}

export class LostLinks {
  private readonly succession: Omit<Succession, 'lostLinks'>
  private readonly file: LostLinksFile
  /** By the name of the gateway. */
  private readonly own: Map<string, number> = new Map()
  /** It is undefined if the file is damaged. */
  private readonly previous: ReadonlyMap<string, number> | undefined

  constructor(succession: Omit<Succession, 'lostLinks'>, file: LostLinksFile) {
    this.succession = succession
    this.file = file
    this.previous = countsOf(succession.previous, file.read())
  }

  /** To be called before the shards learn of the loss. */
  add(gateway: string): void {
    const { own, file, succession } = this
    own.set(gateway, (own.get(gateway) ?? 0) + 1)
    file.overwrite(`${JSON.stringify({ epoch: succession.epoch, counts: [...own] })}\n`)
  }

  successionFor(gateway: string): Succession {
    const own = this.own.get(gateway) ?? 0
    const previous =
      this.previous === undefined ? Number.MAX_SAFE_INTEGER : (this.previous.get(gateway) ?? 0)
    return { ...this.succession, lostLinks: { own, previous } }
  }
}

/** Only the first line counts, since the rest of a longer one may follow it. */
function countsOf(epoch: number, text: string): Map<string, number> | undefined {
  if (text === '') return new Map()
  try {
    const stored = JSON.parse(text.slice(0, text.indexOf('\n')))
    return new Map(stored.epoch === epoch ? stored.counts : [])
  } catch {
    return undefined
  }
}
