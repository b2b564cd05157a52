// Finds the stored wills that no connection looks after: those whose delay is over, and those whose connection has
// gone with its gateway or node, or was closed for a change of the leader.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { forAll } from '../../../shared/countdown.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { Clock } from '../../host/protocol.ts'
import type { Retries } from './retries.ts'
import type { StoredWill, WillKey } from './will-rows.ts'
import type { Wills } from './wills.ts'

/** Takes the client id and settles the will. `done` is told if another connection has the id. */
type Settle = (stored: StoredWill, done: (isIdInUse: boolean) => void) => void

interface SearchContext {
  readonly port: GatewayPort
  readonly clock: Clock
  readonly retries: Retries
}

/** Whoever has the client id may go without settling the will, as a refused client does. */
const lookAgainMs = 1000

export class WillSearch {
  /** When the next search begins, on the clock of the host. */
  nextAt = 0
  private readonly context: SearchContext
  private readonly wills: Wills
  private readonly settle: Settle
  /** The number of the latest search. An earlier one gives way to it. */
  private search = 0

  constructor(context: SearchContext, wills: Wills, settle: Settle) {
    this.context = context
    this.wills = wills
    this.settle = settle
  }

  /** A gateway that comes back within `graceMs` keeps its connections. */
  onGatewayLost(graceMs: number): void {
    const { clock } = this.context
    this.wills.lostAt = clock.wall()
    this.nextAt = clock.now() + graceMs
  }

  begin(): void {
    this.nextAt = Number.POSITIVE_INFINITY
    this.wills.lostAt ??= this.context.clock.wall()
    this.searchFrom(++this.search, null)
  }

  /** Looks at the will of one client. */
  check(key: WillKey, done: () => void = () => undefined): void {
    this.wills.rows.load(key, (stored) => this.visit(stored === undefined ? [] : [stored], done))
  }

  private searchFrom(search: number, after: Uint8Array | null): void {
    this.wills.rows.scan(after, (page, next) =>
      this.visit(page, () => {
        if (search !== this.search) return
        if (next !== null) this.searchFrom(search, next)
        else if (this.nextAt === Number.POSITIVE_INFINITY) this.wills.lostAt = undefined
      }),
    )
  }

  private visit(page: readonly StoredWill[], done: () => void): void {
    const due = page.filter((stored) => stored.dueAt > 0 && this.wills.isDue(stored))
    const connected = page.filter(({ dueAt }) => dueAt === 0)
    this.findLost(connected, (lost) =>
      forAll([...due, ...lost], (stored, settled) => this.settleOrRetry(stored, settled), done),
    )
  }

  private findLost(
    wills: readonly StoredWill[],
    done: (lost: readonly StoredWill[]) => void,
  ): void {
    if (wills.length === 0) return done([])
    const clients = wills.map(({ connectionName, session, vhostId }) => ({
      vhostId,
      clientId: session,
      connectionName,
    }))
    this.context.port.request<'findClients'>(
      registryShard,
      { op: 'findClients', clients },
      {
        onReply: (reply) =>
          done(reply.error === undefined ? wills.filter((_, i) => !reply.isOpen[i]) : []),
      },
    )
  }

  private settleOrRetry(stored: StoredWill, done: () => void): void {
    const { clock, retries } = this.context
    this.settle(stored, (isIdInUse) => {
      const at = clock.now() + lookAgainMs
      if (isIdInUse)
        retries.when(
          () => clock.now() >= at,
          () => this.check(stored),
        )
      done()
    })
  }
}
