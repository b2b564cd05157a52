// Single active consumer: of the consumers with the same name on a stream, one at a time gets
// messages. This decides which one, and makes sure that the old one has stopped before the new one
// starts.

/** A consumer in a group, whether it uses AMQP or the stream protocol. */
export interface GroupMember {
  /** It is the active consumer from now on. */
  activate(): void
  /** It has to stop, and calls `done` when it has. */
  deactivate(done: () => void): void
}

/**
 * The members of one group, in the order in which they came. For a stream that belongs to a super
 * stream, `partition` is its index there: consumer number `partition mod n` is the active one,
 * which spreads the partitions over the consumers. For all others it is -1, and the first consumer
 * stays active until it leaves.
 */
export class ActiveGroup {
  readonly members: GroupMember[]
  active: GroupMember | undefined
  private readonly partition: number
  private readonly onEmpty: () => void
  /** When each member came to an earlier leader of a cluster; `Infinity` if it is new. */
  private readonly firstCame: WeakMap<GroupMember, number> = new WeakMap()
  /** The active consumer was told to stop, and has not answered yet. */
  private changing: boolean
  private isHeld = false

  constructor(partition: number, onEmpty: () => void = () => {}) {
    this.onEmpty = onEmpty
    this.members = []
    this.active = undefined
    this.partition = partition
    this.changing = false
  }

  /** With `since`, it gets its old place among the members, so that partitions are spread as before. */
  add(member: GroupMember, since: number = Number.POSITIVE_INFINITY): void {
    const { firstCame, members } = this
    firstCame.set(member, since)
    const before = members.findLastIndex((other) => (firstCame.get(other) as number) <= since)
    members.splice(before + 1, 0, member)
    this.choose()
  }

  /** The member has left, even if it was told to stop and has not answered. */
  remove(member: GroupMember): void {
    const at = this.members.indexOf(member)
    if (at < 0) return
    this.members.splice(at, 1)
    if (this.members.length === 0) this.onEmpty()
    if (this.active === member) {
      this.active = undefined
      this.changing = false
    }
    this.choose()
  }

  /** While a cluster changes its leader, members come and go one by one, and that must not move the turn. */
  hold(): void {
    this.isHeld = true
  }

  release(): void {
    this.isHeld = false
    this.choose()
  }

  /** The member was the active one under the last leader, and stays so unless another one was first. */
  keepActive(member: GroupMember): void {
    if (this.active !== undefined) return
    this.active = member
    member.activate()
  }

  /** The last leader has told the member to stop. The next one must not begin before it has. */
  keepStopping(member: GroupMember): void {
    if (this.active !== undefined) return
    this.active = member
    this.stop(member)
  }

  private choose(): void {
    if (this.changing || this.isHeld) return
    const index = this.partition < 0 ? 0 : this.partition % Math.max(1, this.members.length)
    const next = this.members[index]
    const { active } = this
    if (next === active) return
    if (active === undefined || next === undefined) {
      this.active = next
      next?.activate()
      return
    }
    if (this.partition >= 0) this.stop(active)
  }

  private stop(active: GroupMember): void {
    this.changing = true
    active.deactivate(() => {
      // If it has left meanwhile, `remove` has chosen another one already.
      if (!this.changing || this.active !== active) return
      this.changing = false
      this.active = undefined
      this.choose()
    })
  }
}
