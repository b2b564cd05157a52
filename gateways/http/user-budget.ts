// How much of something the requests of one user may have at a time. Further requests wait in the order in which they
// came, and those of other users do not wait for them.

interface Claim {
  readonly amount: number
  readonly onGranted: () => void
}

interface Account {
  used: number
  readonly waiting: Set<Claim>
}

export class UserBudget {
  private readonly limit: number
  private readonly accounts: Map<string, Account> = new Map()

  /** The claim that reaches `limit` may exceed it, so none is too large. */
  constructor(limit: number) {
    this.limit = limit
  }

  isSpent(user: string): boolean {
    return (this.accounts.get(user)?.used ?? 0) >= this.limit
  }

  /** Calls `onGranted` now or later. The result has to be called once: it ends the wait, or gives the amount back. */
  claim(user: string, amount: number, onGranted: () => void): () => void {
    const account = this.accounts.get(user) ?? { used: 0, waiting: new Set() }
    const claim = { amount, onGranted }
    this.accounts.set(user, account)
    account.waiting.add(claim)
    this.grant(account)
    return () => {
      if (account.waiting.delete(claim)) return
      account.used -= amount
      this.grant(account)
      if (account.used === 0) this.accounts.delete(user)
    }
  }

  private grant(account: Account): void {
    for (const claim of account.waiting) {
      if (account.used >= this.limit) return
      account.waiting.delete(claim)
      account.used += claim.amount
      claim.onGranted()
    }
  }
}
