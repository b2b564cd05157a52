// What one gateway asks all others: which clients they have. The registry's shard passes the question on,
// and gives the answers back together, since gateways have no links to each other.

import type { OpOf, RequestId } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { GatewayEnd } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

interface OpenQuestion {
  readonly asker: GatewayEnd
  readonly request: RequestId<'askGateways'>
  /** The gateways that have not answered. */
  readonly missing: Set<GatewayEnd>
  readonly answers: Replies['askGateways']['answers'][number][]
}

export class GatewayQuestions {
  private readonly state: Pick<ShardState, 'ends' | 'event' | 'reply'>
  private readonly open: Map<number, OpenQuestion>
  private lastId: number

  constructor(state: Pick<ShardState, 'ends' | 'event' | 'reply'>) {
    this.state = state
    this.open = new Map()
    this.lastId = 0
  }

  ask(
    asker: GatewayEnd,
    request: RequestId<'askGateways'>,
    { gateway, question }: OpOf<'askGateways'>,
  ): void {
    const asked = this.state.ends.filter(({ id, name }) => [undefined, id, name].includes(gateway))
    this.lastId++
    const id = this.lastId
    this.open.set(id, { asker, request, missing: new Set(asked), answers: [] })
    for (const end of asked) this.state.event(end, { event: 'question', id, question })
    this.finish(id)
  }

  onAnswer(end: GatewayEnd, { answer, question }: OpOf<'answerQuestion'>): void {
    const open = this.open.get(question)
    if (open?.missing.delete(end) !== true) return
    open.answers.push({ gateway: end.id, answer })
    this.finish(question)
  }

  /** The gateway has ended. Nobody waits for its answers. */
  onLost(end: GatewayEnd): void {
    for (const [id, open] of this.open) {
      if (open.asker === end) this.open.delete(id)
      else if (open.missing.delete(end)) this.finish(id)
    }
  }

  private finish(id: number): void {
    const open = this.open.get(id)
    if (open === undefined || open.missing.size > 0) return
    this.open.delete(id)
    this.state.reply(open.asker, open.request, { answers: open.answers })
  }
}
