// Answers gateways that want a client id, or ask who has one.

import type { ControlOp, RequestId } from '../../../shared/bus/control.ts'
import { closed } from '../../model/topology/refusals.ts'
import type { GatewayEnd } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { ClientIds } from './client-ids.ts'
import type { Takeover } from './takeover.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

export class ClientIdRequests {
  private readonly state: ShardState
  private readonly clientIds: ClientIds
  private readonly takeover: Takeover

  constructor(state: ShardState, clientIds: ClientIds, takeover: Takeover) {
    this.state = state
    this.clientIds = clientIds
    this.takeover = takeover
  }

  /** During a takeover, the id of a client that is still connected to another node looks free. So these wait. */
  run(end: GatewayEnd, request: number, op: Op<'takeClientId' | 'findClients'>): void {
    if (op.op === 'takeClientId') return this.take(end, request, op)
    this.takeover.whenOver(() => {
      const isOpen = op.clients.map((each) => this.clientIds.isOpen(each))
      this.state.reply<'findClients'>(end, request, { isOpen })
    })
  }

  private take(end: GatewayEnd, request: RequestId<'takeClientId'>, op: Op<'takeClientId'>): void {
    const connection = end.connections[op.connection]
    const answer = (taken: boolean): void => this.state.reply(end, request, { taken })
    const take = (): void => {
      if (connection === undefined || end.connections[op.connection] !== connection)
        this.state.refuse(end, request, closed('connection'))
      else if (op.resumed === true) answer(this.clientIds.takeBack(connection, op.name))
      else if (op.ifFree === true) answer(this.clientIds.takeIfFree(connection, op.name))
      else if (op.ifSameUser === true && this.clientIds.belongsToOther(connection, op.name))
        answer(false)
      else this.clientIds.take(connection, op.name, answer)
    }
    if (op.resumed === true) take()
    else this.takeover.whenOver(take)
  }
}
