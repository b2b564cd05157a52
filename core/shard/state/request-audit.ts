// Tells the audit log what clients change and what they are refused. Only a node with an audit log has this.

import type { Audit, AuditEntry } from '../../../shared/audit.ts'
import { detailsOf } from '../../../shared/audit.ts'
import type { ControlOp, ShardEvent } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { Reason, Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import type { GatewayEnd, ShardConnection } from './connections.ts'

const lackOfRights: readonly Reason[] = [
  'access',
  'vhostAccess',
  'noVhost',
  'limit',
  'reservedName',
  'defaultExchange',
  'systemExchange',
  'internalExchange',
]
const toldFields = ['queue', 'stream', 'exchange', 'source', 'destination', 'routingKey', 'type']

type Client = Pick<AuditEntry, 'user' | 'address' | 'protocol' | 'vhost'>

interface OpenRequest {
  readonly client: Client
  readonly op: ControlOp
  /** A declaration of what exists changes nothing, and is left out. */
  changes: boolean
}

export class RequestAudit {
  private readonly audit: Audit
  /** By the number that their gateway has given them. It uses the same few numbers again and again. */
  private readonly open = new WeakMap<GatewayEnd, (OpenRequest | undefined)[]>()

  constructor(audit: Audit) {
    this.audit = audit
  }

  onRequest(end: GatewayEnd, request: number, op: ControlOp): void {
    const client = op.op === 'openConnection' ? clientOf(op, op.vhost) : ownerOf(end, op)
    this.requestsOf(end)[request] = client && { client, op, changes: op.op === 'queuePurge' }
  }

  onChange(end: GatewayEnd, request: number): void {
    const open = this.requestsOf(end)[request]
    if (open !== undefined) open.changes = true
  }

  onReply(
    end: GatewayEnd,
    request: number,
    answer: { readonly error?: Refusal | undefined },
  ): void {
    const open = this.requestsOf(end)[request]
    if (open === undefined) return
    this.requestsOf(end)[request] = undefined
    const { client, op, changes } = open
    if (answer.error !== undefined) this.refuse(client, op.op, answer.error)
    else if (op.op === 'checkAccess') {
      for (const [i, refusal] of (answer as Replies['checkAccess']).refused.entries()) {
        // That question only chooses how a gateway subscribes.
        if (refusal && op.questions[i]?.kind !== 'every topic') this.refuse(client, op.op, refusal)
      }
    } else if (changes) {
      const details = detailsOf({ ...op, ...answer }, toldFields)
      this.audit({ event: 'request', outcome: 'ok', ...client, action: op.op, details })
    }
  }

  onEvent(end: GatewayEnd, event: ShardEvent): void {
    if (event.event !== 'channelError' && event.event !== 'publishRefused') return
    const client = ownerOf(end, event)
    if (client !== undefined) this.refuse(client, 'publish', event.error)
  }

  private refuse(client: Client, action: string, refusal: Refusal): void {
    if (!lackOfRights.includes(refusal.reason)) return
    this.audit({
      event: 'request',
      outcome: 'refused',
      ...client,
      action,
      reason: explanationOf(refusal),
    })
  }

  private requestsOf(end: GatewayEnd): (OpenRequest | undefined)[] {
    const requests = this.open.get(end) ?? []
    this.open.set(end, requests)
    return requests
  }
}

function ownerOf(end: GatewayEnd, record: object): Client | undefined {
  const { channel = 0, connection = 0 } = record as { channel?: number; connection?: number }
  const found = end.connections[connection] ?? end.channels[channel]?.connection
  return found && clientOf(found, found.vhost.name)
}

/** Undefined for a connection without a socket. The HTTP API has those, and tells of its requests itself. */
function clientOf(
  {
    owner,
    user,
    protocol = 'amqp091',
  }: Pick<ShardConnection, 'owner' | 'user'> & { readonly protocol?: string | undefined },
  vhost: string,
): Client | undefined {
  const [, address] = /^(\S+):\d+ -> /.exec(owner) ?? []
  return address === undefined ? undefined : { user, address, protocol, vhost }
}
